#include "api/model/group_size.hpp"

#include <algorithm>
#include <variant>

namespace cluster {
namespace {

// If members use one name for two kinds of resources, no agent can run both. The first one counts.
void raise_resources(Resources& resources, const Resources& least) {
  if (resources.compatible(least)) resources += least - resources;
}

}  // namespace

std::uint32_t simultaneous_tasks(const JobSpec& job, std::size_t stage, std::uint32_t tasks) {
  const bool takes_turns = job.kind == JobKind::batch && !job.stages[stage].settings.gang;
  return takes_turns ? std::min(tasks, 1u) : tasks;
}

void GroupSize::add(const JobSpec& job, std::size_t stage, std::uint32_t tasks) {
  const std::int64_t count = simultaneous_tasks(job, stage, tasks);
  if (count == 0) return;
  Resources sum = job.stages[stage].resources;
  for (const auto& [name, value] : job.stages[stage].resources.values()) {
    const auto* each = std::get_if<Scalar>(&value);
    if (each == nullptr) continue;
    const std::int64_t most = (Scalar::max() - services_.scalar(name)).in_thousandths() / count;
    sum.set(name, Scalar::thousandths(std::min(each->in_thousandths(), most) * count));
  }
  if (job.kind == JobKind::batch) {
    raise_resources(largest_batch_, sum);
  } else if (services_.compatible(sum)) {
    services_ += sum;
  }
}

Resources GroupSize::total(const Resources& at_least) const {
  Resources sum = services_;
  if (sum.compatible(largest_batch_)) sum += largest_batch_;
  raise_resources(sum, at_least);
  return sum;
}

}  // namespace cluster
