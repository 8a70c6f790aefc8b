// These are not inline, because moving an `Action` is much code in each source that does it.
#include "master/effects.hpp"

namespace cluster::master {

void Effects::send(SessionId session, wire::AgentMessage message) {
  actions.push_back(Send{session, std::move(message)});
}

void Effects::send(SessionId session, wire::SchedulerMessage message) {
  actions.push_back(Send{session, std::move(message)});
}

void Effects::close(SessionId session) { actions.push_back(Close{session}); }

void Effects::propose(ClusterCommand command, OnResult on_result) {
  actions.push_back(Propose{std::move(command), std::move(on_result)});
}

}  // namespace cluster::master
