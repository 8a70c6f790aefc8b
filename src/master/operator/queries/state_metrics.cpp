#include "master/operator/queries/state_metrics.hpp"

#include <algorithm>
#include <cmath>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "api/lists/lists.hpp"
#include "api/model/holdings.hpp"
#include "base/metrics/metrics.hpp"
#include "master/operator/queries/project_queries.hpp"
#include "master/operator/queries/role_queries.hpp"
#include "master/state/size_rules.hpp"

namespace cluster::operators {
namespace {

using AgentState = AgentRecord::State;

constexpr std::size_t roles_listed_max = 100;  // The first by their names.

struct AgentSums {
  std::map<AgentState, std::uint64_t> agents{
      {AgentState::registered, 0}, {AgentState::unreachable, 0}, {AgentState::gone, 0}};
  double cpus = 0;
  double cpus_used = 0;
  double memory = 0;  // In MiB.
  double memory_used = 0;
};

AgentSums sums_of_agents(const ClusterState& state) {
  AgentSums sums;
  for (const auto& [id, agent] : state.agents()) {
    ++sums.agents[agent.state];
    if (agent.state != AgentState::registered) continue;
    sums.cpus += agent.total.cpus().to_double();
    sums.memory += agent.total.mem().to_double();
    const TasksOfAgent* its = state.tasks_of(id);
    if (its == nullptr) continue;
    sums.cpus_used += Scalar::thousandths(its->totals.cpus).to_double();
    sums.memory_used += Scalar::thousandths(its->totals.mem).to_double();
  }
  return sums;
}

// The rows contain only the roles' use of CPUs and memory.
RolesByName roles_with_totals(const ClusterState& state) {
  HeldByRole held;
  for (const auto& [owner, totals] : state.held_by_owner()) {
    Resources sum;
    sum.set("cpus", Scalar::thousandths(totals.cpus));
    sum.set("mem", Scalar::thousandths(totals.mem));
    held[owner].add(Shared<Resources>(std::move(sum)));
  }
  return roles_of(state.tables(), held);
}

// The core also counts launches that are not committed yet, so it may have reclaimed more.
double without_reclaimed(double held, const Metrics& of_core, std::string_view name) {
  const auto reclaimed = std::ranges::find(of_core, name, &Metric::name);
  if (reclaimed == of_core.end()) return held;
  return std::max(0.0, std::round((held - reclaimed->value) * 1000) / 1000);
}

}  // namespace

Metrics state_metrics(const ClusterState& state, const Metrics& of_core) {
  constexpr double mebibyte = 1 << 20;
  const AgentSums sums = sums_of_agents(state);
  Metrics metrics;
  for (const auto& [its_state, count] : sums.agents) {
    metrics.push_back(
        gauge(labelled("cluster_master_agents", "state", registry::to_string(its_state)),
              "Agents in this state.", count));
  }
  std::int64_t waiting = 0;
  for (const auto& group : registry::open_job_totals(state)) waiting += group.waiting_tasks;
  const auto add_jobs = [&](std::string_view its_state, std::int64_t count) {
    metrics.push_back(gauge(labelled("cluster_master_jobs", "state", its_state),
                            "Jobs in this state, as far as they are kept.", count));
  };
  for (const auto& [its_state, count] : registry::count_jobs_by_state(state))
    add_jobs(to_string(its_state), count);
  add_jobs("skipped", registry::count_skipped_jobs(state));
  metrics.push_back(gauge("cluster_master_tasks_waiting",
                          "Tasks of active jobs that are not launched.", waiting));
  metrics.push_back(gauge("cluster_master_cpus", "Processors of registered agents.", sums.cpus));
  metrics.push_back(
      gauge("cluster_master_cpus_reserved", "Processors of registered agents that tasks reserve.",
            without_reclaimed(sums.cpus_used, of_core, "cluster_master_cpus_reclaimed")));
  metrics.push_back(
      gauge("cluster_master_memory_bytes", "Memory of registered agents.", sums.memory * mebibyte));
  metrics.push_back(gauge("cluster_master_memory_reserved_bytes",
                          "Memory of registered agents that tasks reserve.",
                          without_reclaimed(sums.memory_used * mebibyte, of_core,
                                            "cluster_master_memory_reclaimed_bytes")));
  for (const Metric& metric : project_metrics(state)) metrics.push_back(metric);
  for (const Metric& metric : registry::size_metrics(state)) metrics.push_back(metric);
  std::size_t listed = 0;
  for (const auto& [name, role] : roles_with_totals(state)) {
    if (++listed > roles_listed_max) break;
    const double cpus = sums.cpus > 0 ? role.used.cpus().to_double() / sums.cpus : 0;
    const double memory = sums.memory > 0 ? role.used.mem().to_double() / sums.memory : 0;
    metrics.push_back(gauge(labelled("cluster_master_role_share", "role", name),
                            "Part of all processors, or of all memory if that is more, that the "
                            "tasks of the role hold.",
                            std::max(cpus, memory)));
  }
  return metrics;
}

}  // namespace cluster::operators
