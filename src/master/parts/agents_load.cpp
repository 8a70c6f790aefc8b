// Agents: the usage that they report, and the capacity that is reclaimed from it.
#include <utility>

#include "base/metrics/metrics.hpp"
#include "master/parts/activity.hpp"
#include "master/parts/agents.hpp"
#include "master/parts/offers.hpp"

namespace cluster::master {
namespace {

// Reports of all agents are added up, so they must not have values of other kinds.
Resources only_cpus_and_mem(const Resources& all) {
  Resources part;
  for (const char* name : {"cpus", "mem"}) part.set(name, all.scalar(name));
  return part;
}

}  // namespace

void Agents::on(Timestamp at, const AgentId& id, const wire::LoadReport& sent) {
  const Shared<wire::LoadReport> report(
      wire::LoadReport{.measured = only_cpus_and_mem(sent.measured),
                       .reserved = only_cpus_and_mem(sent.reserved),
                       .idle = only_cpus_and_mem(sent.idle)});
  const auto before = std::exchange(agents_.at(id).load, report);
  if (before.value_or(wire::LoadReport()) != report) parts_.activity.on_load(id);
  if (before && before->get().idle == report->idle && before->get().reserved == report->reserved)
    return;
  pass_estimate(id);
  parts_.offers.on_change(at);
}

// The state rejects launches that overcommit an agent with reservations for roles.
bool Agents::may_reclaim(const AgentId& id) const {
  const AgentRecord* record = parts_.state.find(id);
  return record != nullptr && record->reservations.empty();
}

void Agents::pass_estimate(const AgentId& id) {
  const auto link = agents_.find(id);
  if (link == agents_.end()) return;
  const auto& load = link->second.load;
  std::optional<IdleEstimate> estimate;
  // Until the agent reports to a new leader, its borrowers must not look worth preempting.
  if (parts_.allocator.has_best_effort()) estimate.emplace();
  if (load) estimate = IdleEstimate{load->get().reserved, load->get().idle};
  if (!may_reclaim(id)) estimate.reset();
  parts_.allocator.set_idle(id, estimate);
}

AgentUtilization Agents::utilization_of(const AgentId& id) const {
  const auto link = agents_.find(id);
  if (link == agents_.end()) return {};
  const auto& load = link->second.load;
  if (!load) return {};
  if (!may_reclaim(id)) return {.report = wire::LoadReport{.measured = load->get().measured}};
  if (!parts_.allocator.has_best_effort()) return {.report = *load};
  return {.report = *load, .reclaimed = parts_.allocator.reclaimed(id)};
}

Metrics Agents::utilization_metrics() const {
  ResourceUtilization sum;
  const bool has_borrowers = parts_.allocator.has_best_effort();
  for (const auto& [id, link] : agents_) {
    if (!link.load) continue;
    const wire::LoadReport& report = link.load->get();
    sum.measured += report.measured;
    if (!may_reclaim(id)) continue;
    sum.reclaimable += report.idle;
    if (has_borrowers) sum.reclaimed += parts_.allocator.reclaimed(id);
  }
  const auto cpus = [](const Resources& all) { return all.cpus().to_double(); };
  const auto bytes = [](const Resources& all) { return all.mem().to_double() * (1 << 20); };
  return {
      gauge("cluster_master_cpus_measured", "CPUs that tasks really use.", cpus(sum.measured)),
      gauge("cluster_master_memory_measured_bytes", "Memory that tasks really use.",
            bytes(sum.measured)),
      gauge("cluster_master_cpus_reclaimable", "CPUs that tasks reserve but leave idle.",
            cpus(sum.reclaimable)),
      gauge("cluster_master_memory_reclaimable_bytes", "Memory that tasks reserve but leave idle.",
            bytes(sum.reclaimable)),
      gauge("cluster_master_cpus_reclaimed",
            "CPUs that best-effort tasks hold without a reservation.", cpus(sum.reclaimed)),
      gauge("cluster_master_memory_reclaimed_bytes",
            "Memory that best-effort tasks hold without a reservation.", bytes(sum.reclaimed)),
  };
}

}  // namespace cluster::master
