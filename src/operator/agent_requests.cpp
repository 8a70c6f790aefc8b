// Requests that drain an agent, schedule its maintenance or declare it gone.
#include "operator/simple_changes.hpp"

namespace cluster::operators {
namespace {

using Change = wire::ChangeAgentRequest;
using ServiceState = AgentRecord::Service;

// Returns true if the agent already is what the change would make of it.
bool is_done(const AgentRecord* agent, const Change& change) {
  if (std::holds_alternative<Change::Gone>(change.to)) {
    return !agent || agent->state == AgentRecord::State::gone;
  }
  if (!agent) return false;
  if (const auto* window = std::get_if<Change::Window>(&change.to)) {
    return agent->maintenance == *window;
  }
  const ServiceState wanted = std::get<ServiceState>(change.to);
  return agent->service == wanted ||
         (wanted == ServiceState::draining && agent->service == ServiceState::drained);
}

ClusterCommand command_of(const Change& change, WallTime at) {
  if (std::holds_alternative<Change::Gone>(change.to)) {
    return DeclareGone{.agent = change.agent, .reason = "by an operator", .at = at};
  }
  if (const auto* window = std::get_if<Change::Window>(&change.to)) {
    return ScheduleMaintenance{.agent = change.agent, .window = *window};
  }
  return SetService{.agent = change.agent, .service = std::get<ServiceState>(change.to), .at = at};
}

std::string text_of(const Change& change) {
  const std::string agent = "agent " + change.agent.value();
  if (std::holds_alternative<Change::Gone>(change.to)) return "declare " + agent + " gone";
  if (const auto* window = std::get_if<Change::Window>(&change.to)) {
    return (*window ? "schedule maintenance of " : "cancel maintenance of ") + agent;
  }
  switch (std::get<ServiceState>(change.to)) {
    case ServiceState::active: return "reactivate " + agent;
    case ServiceState::deactivated: return "deactivate " + agent;
    case ServiceState::draining:
    case ServiceState::drained: break;
  }
  return "drain " + agent;
}

}  // namespace

SimpleChange change_of(const Change& asked, const ClusterState& state, WallTime at) {
  SimpleChange change{.what = text_of(asked),
                      .right = Right::agents,
                      .command = command_of(asked, at),
                      .on_refused = [&state, asked](const std::string& why) -> wire::AdminBody {
                        if (is_done(state.find(asked.agent), asked)) return wire::Done{};
                        return failure(Errc::failed, why);
                      }};
  const AgentRecord* agent = state.find(asked.agent);
  if (agent == nullptr) {
    change.answer = failure(Errc::not_found, "no agent " + asked.agent.value());
  } else if (is_done(agent, asked)) {
    change.answer = wire::Done{};
  }
  return change;
}

}  // namespace cluster::operators
