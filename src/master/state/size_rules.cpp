#include "master/state/size_rules.hpp"

#include "api/model/format.hpp"
#include "api/model/job.hpp"
#include "api/model/size_limits.hpp"
#include "base/metrics/metrics.hpp"

namespace cluster::registry {
namespace {

struct LimitedQuantity {
  const char* name;
  const char* description;
  std::int64_t ClusterSize::*size;
  std::uint32_t SizeLimitsRecord::*stored;
  std::uint32_t tested;

  std::int64_t limit(const ClusterState& state) const {
    const std::uint32_t value = documents::size_limits.find(state).or_empty().*stored;
    return value == 0 ? tested : value;
  }
};

constexpr LimitedQuantity limited_quantities[] = {
    {"agents", "registered agents", &ClusterSize::agents, &SizeLimitsRecord::agents, 10'000},
    {"services", "services", &ClusterSize::services, &SizeLimitsRecord::services, 10'000},
    {"instances", "service instances", &ClusterSize::instances, &SizeLimitsRecord::instances,
     150'000},
    {"jobs", "unfinished jobs", &ClusterSize::jobs, &SizeLimitsRecord::jobs, 50'000},
    {"tasks", "unfinished tasks", &ClusterSize::tasks, &SizeLimitsRecord::tasks, 1'000'000},
};

}  // namespace

Result<void> check_growth(const ClusterState& state, const ClusterSize& growth) {
  if (state.format() < format_of_size_limits) return {};  // Nobody could raise a limit yet.
  const ClusterSize size = size_of_cluster(state);
  for (const LimitedQuantity& one : limited_quantities) {
    const std::int64_t more = growth.*one.size;
    if (more <= 0 || size.*one.size + more <= one.limit(state)) continue;
    return Error{
        Errc::too_large,
        "the cluster's limit for " + std::string(one.description) + " is " +
            std::to_string(one.limit(state)) + ", and " + std::to_string(more) +
            " more would exceed it; remove some, or start the masters with a higher --max-" +
            one.name};
  }
  return {};
}

ClusterSize growth_by_job(const JobSpec& job) {
  ClusterSize growth{.jobs = 1};
  for (const StageSpec& stage : job.stages) growth.tasks += is_array(stage) ? 1 : stage.instances;
  if (job.kind == JobKind::service) growth.instances = growth.tasks;
  return growth;
}

ClusterSize growth_by_service(const ClusterState& state, const std::string& name,
                              std::uint32_t instances) {
  const auto known = documents::services.find(state, name);
  const std::int64_t more = std::int64_t{instances} - (known ? known->instances : 0);
  return {.services = known.exists() ? 0 : 1, .instances = more, .tasks = more};
}

Metrics size_metrics(const ClusterState& state) {
  const ClusterSize size = size_of_cluster(state);
  Metrics metrics;
  for (const LimitedQuantity& one : limited_quantities) {
    metrics.push_back(gauge(labelled("cluster_master_size", "kind", one.name),
                            "Objects that count towards a size limit.", size.*one.size));
  }
  for (const LimitedQuantity& one : limited_quantities) {
    metrics.push_back(gauge(labelled("cluster_master_size_limit", "kind", one.name),
                            "Further objects of this kind are refused.", one.limit(state)));
  }
  return metrics;
}

}  // namespace cluster::registry
