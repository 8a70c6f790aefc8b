// The actions that the master's core requests, in order.
//
// All of them are `now` effects in terms of the effects contract, because a master stores nothing
// on its own disk. Durable changes are proposed as commands. Actions that depend on a change are
// requested later, when the event of the applied command arrives.
#pragma once

#include <functional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "api/model/commands.hpp"
#include "api/wire/agent_messages.hpp"
#include "api/wire/scheduler_messages.hpp"
#include "cluster/result.hpp"
#include "runtime/timestamp.hpp"
#include "runtime/transport.hpp"

namespace cluster::master {

using runtime::Lane;
using runtime::SessionId;
using runtime::Timestamp;
using AnyMessage = std::variant<wire::AgentMessage, wire::SchedulerMessage>;

struct Send {
  SessionId session;
  AnyMessage message;
  friend bool operator==(const Send&, const Send&) = default;
};

// The core has already forgotten the session and ignores further messages from it.
struct Close {
  SessionId session;
  friend bool operator==(const Close&, const Close&) = default;
};

struct Effects;

// Receives the result of a proposed command, after the events of the command were handled. An error
// with `Outcome::maybe` means that this master stopped leading first, and nobody knows the result.
// Any other error says why the state refused the command, which changed nothing.
using OnResult = std::function<void(Timestamp, const Result<void>&, Effects&)>;

// Proposals must be appended in this order.
struct Propose {
  ClusterCommand command;
  OnResult on_result = {};
};

using Action = std::variant<Send, Close, Propose>;

struct Effects {
  std::vector<Action> actions;

  void send(SessionId, wire::AgentMessage);
  void send(SessionId, wire::SchedulerMessage);
  void close(SessionId);
  void propose(ClusterCommand, OnResult on_result = {});
};

// Returns a function that calls `f(at, why, effects)` if the state refused the command.
template <class F>
OnResult if_refused(F f) {
  return [f = std::move(f)](Timestamp at, const Result<void>& result, Effects& effects) {
    if (!result && result.error().outcome != Outcome::maybe) f(at, result.error().context, effects);
  };
}

// Returns the result of an applied command from its events.
inline Result<void> result_of(const std::vector<ClusterEvent>& events) {
  const bool is_refused = !events.empty() && events.front().kind == ClusterEvent::Kind::refused;
  return is_refused ? Result<void>(Errc::failed, events.front().message) : Result<void>();
}

}  // namespace cluster::master
