#include "master/parts/operations.hpp"

#include <utility>

#include "master/parts/agents.hpp"
#include "master/parts/frameworks.hpp"
#include "master/parts/volume_claims.hpp"

namespace cluster::master {

using Operation = OperationRecord;

constexpr Duration ask_interval = std::chrono::seconds(30);

void Operations::on_registered(const AgentId& agent, Effects& effects) const {
  for (const auto& [id, row] : parts_.state.operations()) {
    if (row.agent == agent) ask(row, effects);
  }
}

void Operations::on_subscribed(const FrameworkId& framework, Effects& effects) const {
  for (const auto& [id, row] : parts_.state.operations()) {
    if (row.framework == framework) tell(row, effects);
  }
}

void Operations::check(Timestamp at, Effects& effects) {
  if (at.now < ask_again_) return;
  ask_again_ = at.now + ask_interval;
  for (const auto& [id, row] : parts_.state.operations()) ask(row, effects);
}

void Operations::on_changed(const OperationId& id, Effects& effects) const {
  const Operation* row = parts_.state.operations().get(id);
  if (row == nullptr) return;  // Nobody waits for the result.
  ask(*row, effects);
  tell(*row, effects);
}

void Operations::ask(const Operation& row, Effects& effects) const {
  if (row.state != Operation::State::pending || row.kind != Operation::Kind::destroy_volume) return;
  const SessionId session = parts_.agents.session_of(row.agent);
  if (!session) return;
  if (std::string why = problem_of_volume_operation(parts_.agents.volumes(), row); !why.empty()) {
    parts_.logger.warning("a volume is not removed", "agent", row.agent, "why", why);
    return effects.propose(
        EndOperation{.operation = row.id, .message = std::move(why), .at = row.since});
  }
  effects.send(session, wire::AgentMessage(wire::RemoveAgentVolume{row.volume.id.value()}));
}

void Operations::tell(const Operation& row, Effects& effects) const {
  const SessionId session =
      row.framework ? parts_.frameworks.session_of(row.framework) : SessionId();
  if (!session || row.state == Operation::State::pending) return;
  effects.send(session, wire::SchedulerMessage(wire::OperationUpdate{row, true}));
}

void Operations::refuse(const FrameworkId& framework, Operation row, std::string why,
                        Effects& effects) const {
  const SessionId session = parts_.frameworks.session_of(framework);
  if (!session) return;
  row.state = Operation::State::failed;
  row.message = std::move(why);
  effects.send(session, wire::SchedulerMessage(wire::OperationUpdate{std::move(row), false}));
}

void Operations::on(Timestamp at, const AgentId& agent, const wire::VolumeRemoval& removal,
                    Effects& effects) const {
  if (!removal.problem.empty()) {
    return parts_.logger.warning("a volume could not be removed", "agent", agent, "volume",
                                 removal.volume, "why", removal.problem);
  }
  for (const auto& [id, row] : parts_.state.operations()) {
    const bool is_it = row.agent == agent && row.state == Operation::State::pending &&
                       row.kind == Operation::Kind::destroy_volume &&
                       row.volume.id.value() == removal.volume;
    if (is_it) effects.propose(EndOperation{.operation = id, .at = at.wall});
  }
}

void Operations::on(const FrameworkId& framework, const wire::OperationAcknowledgement& heard,
                    Effects& effects) const {
  const Operation* row = parts_.state.operations().get(heard.operation);
  const bool is_its = row != nullptr && row->framework == framework;
  if (is_its && row->state != Operation::State::pending) {
    effects.propose(AcknowledgeOperation{heard.operation});
  }
}

}  // namespace cluster::master
