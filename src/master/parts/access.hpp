// Permissions at the leading master: who may be an agent, and what agents ask on behalf of others.
// `registry::AccessControl` decides; frameworks_access.cpp applies it to frameworks.
#pragma once

#include <map>
#include <string>

#include "master/parts/parts.hpp"

namespace cluster::master {

struct SessionPeer;

// Returns the caller as its token describes it; without a token, the caller as it is. Trusts
// `MasterOptions::own_token`. Fails with `permission` if the token is not valid.
Result<Caller> identify(const ClusterState&, const MasterOptions&, Caller, WallTime now);

// Returns why the other end of the session may not be this agent; "" if it may.
std::string refusal_of_agent(const ClusterState&, const SessionPeer&, const AgentId&);

// Answers an agent that asks whether somebody may do something with one of its tasks. A report of
// a change is answered once it is in the audit trail.
void answer_access_query(Timestamp, const Parts&, SessionId, const AgentId&,
                         const wire::AccessQuery&, Effects&);

// Counts refused requests and records them in the audit trail. The number of rows is limited, so
// that nobody can push all others out.
class Refusals {
 public:
  explicit Refusals(const Parts& parts) : parts_(parts) {}

  // `what` was requested: "subscribe framework web".
  void record(Timestamp, const Caller&, std::string what, std::string why, Effects&);

 private:
  const Parts& parts_;
  std::map<std::string, Time> recent_;  // When each caller and request was recorded last.
  Time minute_begins_ = Time::min();
  std::map<std::string, std::size_t> in_minute_;  // By user.
};

}  // namespace cluster::master
