// Requests that drain an agent, schedule its maintenance, declare it gone, or change its
// reservations and volumes.
#include <utility>

#include "api/model/fencing.hpp"
#include "api/model/holdings.hpp"
#include "api/model/project.hpp"
#include "api/wire/resource_messages.hpp"
#include "api/wire/task_messages.hpp"
#include "base/bytes/crc32c.hpp"
#include "base/reasons/reasons.hpp"
#include "base/task/framework_volumes.hpp"
#include "base/task/spec_rules.hpp"
#include "master/core.hpp"
#include "master/needed_volumes.hpp"
#include "master/operator/features/feature_use.hpp"
#include "master/operator/requests/maintenance_requests.hpp"
#include "master/operator/requests/request_kinds.hpp"
#include "master/operator/requests/request_table.hpp"
#include "master/state/reservation_access.hpp"

namespace cluster::operators {
namespace {

using Change = wire::ChangeAgentRequest;
using ServiceState = AgentRecord::Service;

bool is_removal(const Change& change) {
  return std::holds_alternative<Change::Gone>(change.to) ||
         std::holds_alternative<Change::GoneWithVolumes>(change.to);
}

// Returns true if the agent already is what the change would make of it.
bool is_done(const AgentRecord* agent, const Change& change) {
  if (is_removal(change)) {
    return !agent || agent->state == AgentRecord::State::gone;
  }
  if (!agent || std::holds_alternative<AgentLabelChange>(change.to)) return false;
  if (const auto* window = std::get_if<Change::Window>(&change.to)) {
    return agent->maintenance == *window;
  }
  const ServiceState wanted = std::get<ServiceState>(change.to);
  // A drain that is repeated only to wait for it must not cut an earlier deadline short.
  if (wanted == ServiceState::draining && agent->service == wanted)
    return change.drain_seconds == 0;
  return agent->service == wanted ||
         (wanted == ServiceState::draining && agent->service == ServiceState::drained);
}

ClusterCommand command_of(const Change& change, WallTime at) {
  if (is_removal(change)) {
    return DeclareGone{.agent = change.agent, .reason = "by an operator", .at = at};
  }
  if (const auto* window = std::get_if<Change::Window>(&change.to)) {
    return ScheduleMaintenance{.agent = change.agent, .window = *window};
  }
  if (const auto* labels = std::get_if<AgentLabelChange>(&change.to)) {
    return LabelAgent{.agent = change.agent, .change = *labels};
  }
  SetService set{.agent = change.agent, .service = std::get<ServiceState>(change.to), .at = at};
  if (change.drain_seconds > 0) set.deadline = at + std::chrono::seconds(change.drain_seconds);
  return set;
}

std::string text_of(const Change& change) {
  const std::string agent = "agent " + change.agent.value();
  if (std::holds_alternative<Change::GoneWithVolumes>(change.to))
    return "declare " + agent + " gone, and give up its volumes";
  if (is_removal(change)) return "declare " + agent + " gone";
  if (const auto* window = std::get_if<Change::Window>(&change.to)) {
    return (*window ? "schedule maintenance of " : "cancel maintenance of ") + agent;
  }
  if (std::holds_alternative<AgentLabelChange>(change.to)) return "label " + agent;
  switch (std::get<ServiceState>(change.to)) {
    case ServiceState::active: return "reactivate " + agent;
    case ServiceState::deactivated: return "deactivate " + agent;
    case ServiceState::draining:
    case ServiceState::drained: break;
  }
  return "drain " + agent;
}

RequestNeeds needs_for(const Context&, const Change& change) {
  return needs(text_of(change), Right::agents);
}

std::string problem_of_labels(const AgentLabelChange& change) {
  if (change.labels.size() + change.remove.size() > 200) return "an agent has at most 100 labels";
  const auto is_name = [](const std::string& name) { return !name.empty() && name.size() <= 255; };
  for (const std::string& name : change.remove) {
    if (!is_name(name)) return "the name of a label has 1 to 255 characters";
  }
  for (const auto& [name, value] : change.labels) {
    if (!is_name(name)) return "the name of a label has 1 to 255 characters";
    if (value.size() > 255) return "the value of the label " + name + " has over 255 characters";
    if (name == "hostname" || name == "agent")
      return "placement rules reserve the name " + name + "; give the label another one";
  }
  return {};
}

bool is_drain(const Change& change) {
  const auto* wanted = std::get_if<ServiceState>(&change.to);
  return wanted != nullptr && *wanted == ServiceState::draining;
}

// If this returns false, it has failed the request.
bool can_move_instances(const Call& call) {
  return call.table.missing.empty() || !features_in_use(call.state).contains(FeatureId::services) ||
         call.has_feature(FeatureId::services);
}

// Otherwise replacements would start while the tasks of a machine that is cut off still write.
bool removes_unfenced_agent(const Call& call, const Change& change) {
  return is_removal(change) && !call.core.is_connected(change.agent) &&
         call.core.fence_of(change.agent, call.at.now).state == AgentFence::State::pending;
}

// If this returns false, it has failed the request.
bool can_remove_agent(const Call& call, const AgentRecord& agent, const Change& change) {
  const std::string& id = agent.id.value();
  const bool is_connected = call.core.is_connected(agent.id);
  const std::string evacuation = "`cluster agents drain --wait --move-volumes " + id + "`";
  if (is_connected && agent.service != ServiceState::drained) {
    call.fail(Errc::failed,
              "agent " + id + " is connected; empty it first with " + evacuation +
                  ", or switch a broken machine off and use `cluster replace-machine " + id + "`");
    return false;
  }
  if (std::holds_alternative<Change::GoneWithVolumes>(change.to)) return true;
  const std::string loss =
      master::loss_of_removal(call.state, call.core.volume_reports(), agent.id);
  if (loss.empty()) return true;
  const std::string remedy = is_connected ? evacuation + " moves the volumes that are in use"
                                          : "if it is lost, `cluster replace-machine " + id +
                                                "` restores its volumes elsewhere";
  call.fail(reasons::volume_in_use
                .of("agent " + id + " is still needed: " + loss + "; " + remedy +
                    ", and --allow-empty gives them up")
                .with("agent", id)
                .as(Errc::failed));
  return false;
}

void change_agent(const Call& call, const Change& change) {
  const AgentRecord* agent = call.state.find(change.agent);
  if (agent == nullptr) return call.fail(reasons::not_found("agent", change.agent.value()));
  if (const auto* labels = std::get_if<AgentLabelChange>(&change.to)) {
    if (!call.is_valid(problem_of_labels(*labels))) return;
  }
  if (!call.is_valid(wire::problem_of_drain_seconds(change.drain_seconds))) return;
  if (is_drain(change) && !can_move_instances(call)) return;
  if (handle_for_machine(call, *agent, change)) return;
  if (is_done(agent, change)) return call.reply(wire::Done{});
  if (is_removal(change) && !can_remove_agent(call, *agent, change)) return;
  if (removes_unfenced_agent(call, change)) {
    const std::string& id = change.agent.value();
    return call.fail(
        reasons::source_not_fenced
            .of("fencing may not have stopped the tasks of agent " + id + " yet; try again later")
            .with("agent", id)
            .as(Errc::failed));
  }
  call.propose(text_of(change), command_of(change, call.at.wall),
               [&state = call.state, change](const std::string& why) -> wire::AdminBody {
                 if (is_done(state.find(change.agent), change)) return wire::Done{};
                 return failure(Errc::failed, why);
               });
}

std::string role_in(const wire::ChangeReservationRequest& change) {
  const Holders& holders =
      is_of_volume(change.kind) ? change.volume.holders : change.reservation.holders;
  return holders.empty() ? std::string() : holders.back().role;
}

std::string text_of(const wire::ChangeReservationRequest& change) {
  return registry::audit_text_of({.agent = change.agent,
                                  .kind = change.kind,
                                  .reservation = change.reservation,
                                  .volume = change.volume});
}

// The state knows the role of a volume; the request may name another one.
RequestNeeds needs_for(const Context& context, const wire::ChangeReservationRequest& change) {
  std::string role = role_in(change);
  const AgentRecord* agent = context.state.find(change.agent);
  if (agent != nullptr && is_of_volume(change.kind)) {
    const Volume* volume = registry::find_volume(*agent, change.volume.id);
    if (volume != nullptr) role = volume->holders.back().role;
  }
  return needs(text_of(change), Right::agents, {.role = std::move(role)});
}

void change_reservation(const Call& call, const wire::ChangeReservationRequest& change) {
  const std::string& volume = change.volume.id.value();
  if (is_of_volume(change.kind) &&
      !call.is_valid(rules::problem_of_id("the volume's id", volume))) {
    return;
  }
  // Only the removal of a volume is stored for a while.
  const std::string id = "operator-" + std::to_string(call.at.wall.time_since_epoch().count()) +
                         "-" + std::to_string(crc32c(change.agent.value() + "/" + volume));
  Guard guard = call.guard;
  if (change.project_revision != 0) {
    if (call.guard.expected)
      return call.fail(Errc::invalid_argument,
                       "expect the revision of the agent or of the project, not both");
    guard.expected =
        ExpectedRevision{.name = document_of_project(project_of_reserved_volume(volume)),
                         .revision = change.project_revision};
  }
  const Call guarded{call.request, call.reply,   call.at,     call.state, call.core, call.effects,
                     call.backlog, call.secrets, call.random, guard,      call.table};
  guarded.propose(text_of(change), StartOperation{{.id = OperationId(id),
                                                   .framework = {},
                                                   .agent = change.agent,
                                                   .kind = change.kind,
                                                   .reservation = change.reservation,
                                                   .volume = change.volume,
                                                   .since = call.at.wall}});
}

}  // namespace

RequestKind handle_with(Handler<wire::ChangeAgentRequest> handler) {
  return handler.needs<needs_for>().performs<change_agent>();
}
RequestKind handle_with(Handler<wire::ChangeReservationRequest> handler) {
  return handler.needs<needs_for>().performs<change_reservation>();
}

}  // namespace cluster::operators
