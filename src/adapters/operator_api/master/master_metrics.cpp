#include "adapters/operator_api/master/master_metrics.hpp"

#include <algorithm>
#include <chrono>
#include <string>

#include "adapters/operator_api/master/old_rows.hpp"
#include "base/text/lower_case.hpp"

namespace cluster::gateway {
namespace {

// "master/tasks_running" for TASK_RUNNING.
std::string metric_of_state(std::size_t state) {
  std::string name = mesos::TaskState_Name(static_cast<mesos::TaskState>(state));
  name.erase(0, name.find('_') + 1);
  return "master/tasks_" + lower_case(name);
}

}  // namespace

NamedValues master_metrics(const ClusterIndex* cluster, const MasterFacts& master,
                           const Metrics& own, WallTime now) {
  NamedValues values;
  add_own(own, values);
  add_machine(values);
  values["master/elected"] = cluster != nullptr ? 1 : 0;
  values["master/uptime_secs"] =
      std::chrono::duration<double>(std::max(now, master.started) - master.started).count();
  if (cluster == nullptr) return values;

  Resources total;
  Resources used;
  for (const char* name : {"connected", "disconnected", "active", "inactive", "unreachable"}) {
    values["master/slaves_" + std::string(name)] = 0;
    if (std::string_view(name) != "unreachable")
      values["master/frameworks_" + std::string(name)] = 0;
  }
  TasksByState states{};
  for (const AgentEntry& agent : cluster->agents()) {
    const wire::AgentRow& row = *agent.row;
    if (row.record.state == AgentRecord::State::unreachable) ++values["master/slaves_unreachable"];
    if (row.record.state != AgentRecord::State::registered) continue;
    ++values[row.connected ? "master/slaves_connected" : "master/slaves_disconnected"];
    ++values[is_active(row) ? "master/slaves_active" : "master/slaves_inactive"];
    if (total.compatible(row.record.total)) total += row.record.total;
    if (used.compatible(row.used)) used += row.used;
  }
  double offers = 0;
  for (const FrameworkEntry& framework : cluster->frameworks()) {
    for (std::size_t i = 0; i < states.size(); ++i) states[i] += framework.states[i];
    offers += static_cast<double>(framework.offers.size());
    if (framework.row->record.state == FrameworkRecord::State::removed) continue;
    const bool is_connected = framework.row->connected;
    ++values[is_connected ? "master/frameworks_connected" : "master/frameworks_disconnected"];
    ++values[is_connected ? "master/frameworks_active" : "master/frameworks_inactive"];
  }
  for (std::size_t i = 0; i < states.size(); ++i) values[metric_of_state(i)] = states[i];
  values["master/outstanding_offers"] = offers;
  add_resources("master", total, used, values);
  return values;
}

}  // namespace cluster::gateway
