#include "master/parts/sessions.hpp"

#include <algorithm>
#include <utility>

#include "master/follower.hpp"
#include "master/parts/agents.hpp"
#include "master/parts/frameworks.hpp"

namespace cluster::master {

void Sessions::open(Timestamp at, SessionId id, Lane lane, SessionPeer peer) {
  sessions_[id] =
      Session{.lane = lane, .number = ++opened_, .heard = at.now, .peer = std::move(peer)};
}

Session* Sessions::find(SessionId id) {
  auto at = sessions_.find(id);
  return at == sessions_.end() ? nullptr : &at->second;
}

void Sessions::forget(Timestamp at, SessionId id, Effects& effects) {
  auto found = sessions_.find(id);
  if (found == sessions_.end()) return;
  const Session session = std::move(found->second);
  sessions_.erase(found);
  if (session.agent) parts_.agents.on_away(at, session.agent, effects);
  if (session.framework) parts_.frameworks.on_away(at, session.framework, effects);
}

void Sessions::drop(Timestamp at, SessionId id, Effects& effects) {
  effects.close(id);
  forget(at, id, effects);
}

bool Sessions::drop_if_older(Timestamp at, SessionId id, std::uint64_t newest, Effects& effects) {
  if (sessions_.at(id).number >= newest) return false;
  parts_.logger.info("outdated session", "session", id);
  drop(at, id, effects);
  return true;
}

void Sessions::protocol_error(Timestamp at, SessionId id, const Error& error, Effects& effects) {
  Session* session = find(id);
  if (!session) return;
  ++parts_.counters.protocol_errors;
  parts_.logger.warning("protocol error", "session", id, "lane", static_cast<int>(session->lane),
                        "error", error.message());
  refuse(id, session->lane, error, effects);
  forget(at, id, effects);
}

void Sessions::forgive_silence(Time until) {
  for (auto& [id, session] : sessions_) session.heard = std::max(session.heard, until);
}

void Sessions::redirect_all(const std::optional<Endpoint>& leader, Effects& effects) const {
  for (const auto& [id, session] : sessions_) redirect(id, session.lane, leader, effects);
}

}  // namespace cluster::master
