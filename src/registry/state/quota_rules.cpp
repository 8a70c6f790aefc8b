#include "registry/state/quota_rules.hpp"

#include "base/task/spec_rules.hpp"

namespace cluster::registry {
namespace {

std::string unlimited_request_text(const RoleRecord& role, const std::string& resource) {
  return "role " + role.name + " is limited to " + resource + ":" +
         role.limit.at(resource).to_string() + ", so its tasks must request " + resource +
         "; set " + resource + " to more than 0";
}

}  // namespace

std::string problem_of_quota(const ClusterState& state, std::string_view role,
                             const Resources& resources) {
  for (const char* resource : {"cpus", "mem"}) {
    if (resources.scalar(resource) > Scalar()) continue;
    for (std::string_view name = role; !name.empty(); name = rules::role_around(name)) {
      const RoleRecord* record = state.roles().get(std::string(name));
      if (record != nullptr && record->limit.contains(resource))
        return unlimited_request_text(*record, resource);
    }
  }
  return {};
}

std::string problem_of_quota(const ClusterState& state, const JobSpec& job) {
  for (const StageSpec& stage : job.stages) {
    if (!stage.settings.executor.empty()) continue;  // It runs within the limits of its executor.
    const std::string problem = problem_of_quota(state, role_of(stage), stage.resources);
    if (!problem.empty())
      return job.stages.size() == 1 ? problem : "stage " + stage.name + ": " + problem;
  }
  return {};
}

bool has_memory_limit(const ClusterState& state, std::string_view role) {
  Resources without_memory;
  without_memory.set("cpus", Scalar::whole(1));
  return !problem_of_quota(state, role, without_memory).empty();
}

}  // namespace cluster::registry
