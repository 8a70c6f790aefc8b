#include "master/state/size_rules.hpp"

#include <algorithm>

#include "api/model/format.hpp"
#include "api/model/job.hpp"
#include "api/model/job_memory.hpp"
#include "api/model/size_limits.hpp"
#include "base/metrics/metrics.hpp"
#include "formats/state_rules.hpp"
#include "master/state/access_objects.hpp"

namespace cluster::registry {
namespace {

struct LimitedQuantity {
  SharedLimit limit;
  std::int64_t ClusterSize::*size;

  std::string name() const { return std::string(limit_row(limit).name); }
  std::string option() const {
    std::string text = "--max-" + name();
    std::ranges::replace(text, '_', '-');
    return text;
  }
  // Converts an amount to the unit of the limit, and rounds it up.
  std::int64_t in_units(std::int64_t amount) const {
    return (amount + limit_row(limit).unit() - 1) / limit_row(limit).unit();
  }
};

constexpr LimitedQuantity limited_quantities[] = {
    {SharedLimit::agents, &ClusterSize::agents},
    {SharedLimit::services, &ClusterSize::services},
    {SharedLimit::instances, &ClusterSize::instances},
    {SharedLimit::jobs, &ClusterSize::jobs},
    {SharedLimit::tasks, &ClusterSize::tasks},
    {SharedLimit::job_mib, &ClusterSize::job_bytes},
};

// An update counts only if it makes the service much larger, so that one is possible at the limit.
std::int64_t bytes_added_by_version(const ClusterState& state, const ServiceRecord* known,
                                    const JobSpec& version) {
  const std::int64_t bytes = memory_of_job(version);
  if (known == nullptr) return bytes;
  if (bytes < large_job_bytes) return 0;
  std::int64_t more = bytes;
  for (const ServiceVersion& earlier : known->versions) {
    if (const JobRecord* job = state.find(JobId(earlier.job)))
      more = std::min(more, bytes - memory_of_job(job->spec));
  }
  return more < large_job_bytes ? 0 : more;
}

}  // namespace

Result<void> check_growth(const ClusterState& state, const ClusterSize& growth) {
  ShareLedger empty;
  const auto held = hold_growth(state, growth, empty);
  return held ? Result<void>() : held.error();
}

Result<ShareHolds> hold_growth(const ClusterState& state, const ClusterSize& growth,
                               ShareLedger& ledger) {
  ShareHolds holds;
  if (state.format() < format_of_size_limits) return holds;  // Nobody could raise a limit yet.
  for (const LimitedQuantity& one : limited_quantities) {
    const std::int64_t more = growth.*one.size;
    if (more <= 0) continue;
    if (one.limit == SharedLimit::job_mib && state.format() < format_of_safe_defaults) continue;
    const std::int64_t limit = cluster_limit(state, one.limit);
    if (one.in_units(size_of_cluster(state).*one.size + more) > limit) {
      return Error{Errc::too_large,
                   "the cluster's limit for " + std::string(limit_row(one.limit).description) +
                       " is " + std::to_string(limit) + ", and " +
                       std::to_string(one.in_units(more)) +
                       " more would exceed it; remove some, or start the masters with a higher " +
                       one.option()};
    }
    const ShareOwner owner = share_owner(state, growth.object);
    if (!owner.needs_share()) continue;
    const auto held = ledger.take(state, {.limit = one.limit, .owner = owner, .amount = more});
    if (!held) return held.error();
    holds.push_back(*held);
  }
  return holds;
}

ClusterSize growth_by_job(const JobSpec& job) {
  ClusterSize growth{.jobs = 1, .job_bytes = memory_of_job(job), .object = object_of(job)};
  for (const StageSpec& stage : job.stages) growth.tasks += is_array(stage) ? 1 : stage.instances;
  if (job.kind == JobKind::service) growth.instances = growth.tasks;
  return growth;
}

ClusterSize growth_by_service(const ClusterState& state, const std::string& name,
                              std::uint32_t instances, const std::vector<JobSpec>& versions) {
  const auto known = documents::services.find(state, name);
  const std::int64_t more = std::int64_t{instances} - (known ? known->instances : 0);
  AccessObject object = known ? object_of(state.tables(), *known) : AccessObject{.job = name};
  if (!versions.empty()) object.role = role_of(versions.back());
  ClusterSize growth{
      .services = known.exists() ? 0 : 1, .instances = more, .tasks = more, .object = object};
  for (const JobSpec& version : versions)
    growth.job_bytes += bytes_added_by_version(state, known ? &*known : nullptr, version);
  return growth;
}

Metrics size_metrics(const ClusterState& state) {
  const ClusterSize size = size_of_cluster(state);
  Metrics metrics;
  for (const LimitedQuantity& one : limited_quantities) {
    metrics.push_back(gauge(labelled("cluster_master_size", "kind", one.name()),
                            "Objects that count towards a size limit.",
                            one.in_units(size.*one.size)));
  }
  for (const LimitedQuantity& one : limited_quantities) {
    metrics.push_back(gauge(labelled("cluster_master_size_limit", "kind", one.name()),
                            "Further objects of this kind are refused.",
                            cluster_limit(state, one.limit)));
  }
  return metrics;
}

}  // namespace cluster::registry
