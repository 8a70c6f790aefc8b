#include "adapters/scheduler_api/maintenance.hpp"

#include <utility>

#include "adapters/operator_api/convert.hpp"
#include "node/gateway/agent_address.hpp"

namespace cluster::gateway {
namespace {

// Tasks may start and end often while there is a plan.
constexpr Duration look_delay = std::chrono::milliseconds(200);

MaintenancePlan plan_of(const ClusterState& state) {
  MaintenancePlan plan;
  for (const AgentId& id : state.agents_in_maintenance()) {
    const AgentRecord& agent = *state.find(id);
    if (agent.state != AgentRecord::State::registered) continue;
    PlannedMaintenance& planned = plan[id];
    planned = {.window = *agent.maintenance,
               .hostname = reachable_hostname(agent),
               .http = http_address(agent),
               .is_https = serves_https(agent.attributes)};
    const auto* tasks = state.tasks_of(id);
    if (tasks == nullptr) continue;
    for (const auto& one : tasks->held) planned.frameworks.insert(whole_framework(one.framework));
  }
  return plan;
}

}  // namespace

MaintenanceWatch::MaintenanceWatch(runtime::Host& host, registry::RegistryDriver& registry,
                                   Observer observer)
    : host_(host),
      registry_(registry),
      observer_(std::move(observer)),
      alarm_(host.make_alarm([this] { look(); })) {
  registry_.subscribe(lifeline_.guard([this](Position, const std::vector<ClusterEvent>&) {
    const bool has_plan = !plan_.empty() || !registry_.state().agents_in_maintenance().empty();
    if (has_plan && !std::exchange(is_due_, true)) alarm_->set(host_.now() + look_delay);
  }));
  look();
}

void MaintenanceWatch::look() {
  is_due_ = false;
  MaintenancePlan plan = plan_of(registry_.state());
  if (plan == plan_) return;
  plan_ = std::move(plan);
  observer_(std::make_shared<const MaintenancePlan>(plan_));
}

}  // namespace cluster::gateway
