#include "base/task/task_memory.hpp"

#include <algorithm>

#include "cluster/usage.hpp"

namespace cluster {

Scalar memory_request_of(const Resources& resources) {
  return resources.mem() + resources.scalar(revocable_mem);
}

Scalar memory_limit_of(const TaskSettings& settings, const Resources& resources) {
  if (settings.mem_burst && settings.mem_max <= 0) return {};
  return std::max(memory_request_of(resources), Scalar::from_double(settings.mem_max));
}

std::int64_t mebibytes_to_bytes(Scalar amount) {
  return std::min(amount, Scalar::from_double(mem_max_highest)).in_thousandths() * (1 << 20) / 1000;
}

void set_memory(StageSpec& stage, double request, double limit) {
  if (request <= 0 && limit <= 0) return;
  if (request <= 0 || (limit > 0 && request > limit)) request = limit;
  // An amount that is too small to be counted must not vanish.
  const Scalar reserved = std::max(Scalar::from_double(request), Scalar::thousandths(1));
  const Scalar most = Scalar::from_double(std::clamp(limit, 0.0, mem_max_highest));
  stage.resources.set("mem", reserved);
  stage.settings.mem_burst = limit <= 0;
  stage.settings.mem_max = most > reserved ? most.to_double() : 0;
}

std::string problem_of_memory(const TaskSettings& settings, const Resources& resources) {
  if (settings.mem_max <= 0) return {};
  const Scalar limit = Scalar::from_double(settings.mem_max);
  const Scalar request = memory_request_of(resources);
  if (limit >= request) return {};
  return "mem_max is " + limit.to_string() + " MiB, but mem reserves " + request.to_string() +
         " MiB; raise mem_max or lower mem";
}

}  // namespace cluster
