// The connections of agents and schedulers to this leader, and the identity of each peer.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "master/parts/parts.hpp"
#include "master/session_peer.hpp"

namespace cluster::master {

// Sessions of schedulers in this process have ids that no transport gives out.
inline constexpr std::uint64_t first_inner_session = std::uint64_t{1} << 63;
inline bool is_inner(SessionId id) { return id.value() >= first_inner_session; }

struct Session {
  Lane lane{};
  std::uint64_t number = 0;  // A session that was opened later has a higher one.
  Time heard{};
  AgentId agent;          // The agent that is registered, or is registering, on this session.
  FrameworkId framework;  // The framework that is subscribed, or is subscribing, on this session.
  SessionPeer peer{};
  std::map<TaskId, Time> tokens_due{};  // The agent's tasks get new tokens at these times.
  std::string token_key{};              // This key has signed their tokens.
};

class Sessions {
 public:
  explicit Sessions(const Parts& parts) : parts_(parts) {}

  void open(Timestamp, SessionId, Lane, SessionPeer);
  Session* find(SessionId);
  const std::map<SessionId, Session>& all() const { return sessions_; }

  // Handles a closed session: its agent or framework is away.
  void forget(Timestamp, SessionId, Effects&);
  // Closes and forgets the session.
  void drop(Timestamp, SessionId, Effects&);
  // Call it when a peer identifies itself. `newest` is the number of the last session on which it
  // did. On an older one the message was delayed: it says what is no longer true, and its sender
  // may be dead. A peer that is alive dials again. Returns true if the session was dropped.
  bool drop_if_older(Timestamp, SessionId, std::uint64_t newest, Effects&);
  // Handles a message that the session's lane does not allow: sends the error and closes the
  // session.
  void protocol_error(Timestamp, SessionId, const Error&, Effects&);

  // Ignores silence before `until`, because this process was paused.
  void forgive_silence(Time until);
  // Ends the term: redirects all sessions to `leader`.
  void redirect_all(const std::optional<Endpoint>& leader, Effects&) const;

 private:
  const Parts& parts_;
  std::map<SessionId, Session> sessions_;
  std::uint64_t opened_ = 0;
};

}  // namespace cluster::master
