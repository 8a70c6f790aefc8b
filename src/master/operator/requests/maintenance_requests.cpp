#include "master/operator/requests/maintenance_requests.hpp"

#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "base/task/spec_rules.hpp"
#include "master/machine_maintenance.hpp"
#include "master/operator/requests/maintenance_rules.hpp"
#include "master/operator/requests/request_kinds.hpp"

namespace cluster::operators {
namespace {

std::string maintenance_audit_text(const wire::ChangeMaintenance& change) {
  if (change.action == wire::MaintenanceAction::schedule || change.machines.empty())
    return "schedule maintenance of machines";
  const std::size_t others = change.machines.size() - 1;
  return std::string(change.action == wire::MaintenanceAction::down ? "start" : "end") +
         " maintenance of machine " + machine_text(change.machines.front()) +
         (others == 0 ? "" : " and " + std::to_string(others) + " more");
}

Result<ChangedDocument> changed_maintenance(const ClusterState& state,
                                            const wire::ChangeMaintenance& change, WallTime now) {
  const auto before = documents::maintenance.find(state);
  if (before.is_foreign()) {
    return Error{Errc::unsupported,
                 "a newer version has stored the maintenance schedule; start all masters with it"};
  }
  auto windows = windows_after(state, change, now);
  if (!windows) return std::move(windows).error();
  ChangedDocument changed;
  changed.consequences = [&state, change, before, now] {
    return agent_commands_after(state, change, before.or_empty(), now);
  };
  if (windows->empty()) return changed;
  std::string text = to_json(MaintenanceSchedule{.windows = *std::move(windows)});
  if (auto problem = rules::problem_of_size("the maintenance schedule", text.size());
      !problem.empty())
    return Error{Errc::invalid_argument, std::move(problem)};
  changed.value = Bytes(std::move(text));
  return changed;
}

void change_maintenance(const Call& call, const wire::ChangeMaintenance& change) {
  if (!call.has_room()) return;
  call.change_document(documents::maintenance.name_of(), maintenance_audit_text(change),
                       [&state = call.state, change, now = call.at.wall](const DocumentRecord*) {
                         return changed_maintenance(state, change, now);
                       });
}

}  // namespace

bool handle_for_machine(const Call& call, const AgentRecord& agent,
                        const wire::ChangeAgentRequest& change) {
  const auto schedule = documents::maintenance.find(call.state);
  const std::vector<master::MachineEntry> entries = master::entries_for(schedule.or_empty(), agent);
  if (entries.empty()) return false;
  const ScheduledMachine& machine = *entries.front().machine;
  const auto* window = std::get_if<wire::ChangeAgentRequest::Window>(&change.to);
  if (window != nullptr && !*window) {
    change_maintenance(call, {.action = wire::MaintenanceAction::up, .machines = {machine}});
    return true;
  }
  const auto* service = std::get_if<AgentRecord::Service>(&change.to);
  const bool activates = service != nullptr && *service == AgentRecord::Service::active;
  if (!machine.is_down() || (window == nullptr && !activates)) return false;
  call.fail(Errc::failed, "agent " + agent.id.value() +
                              " stays out of service: " + master::machine_down_text(agent.id));
  return true;
}

RequestKind handle_with(Handler<wire::ChangeMaintenance> handler) {
  return handler.performs<change_maintenance>();
}

}  // namespace cluster::operators
