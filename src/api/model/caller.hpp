// Reads from a certificate who is at the other end of a connection. Pure.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "api/model/access.hpp"
#include "api/model/task_token.hpp"

namespace cluster {

// The certificate "cluster:client:alice" is alice, and "cluster:agent:web-1" is agent:web-1, who
// has only what somebody grants to this name or to everybody. `is_master`: the certificate is that
// of a member, which is trusted. Without a certificate nobody has logged in.
Caller caller_of(const std::vector<std::string>& certificate_names, bool is_master,
                 std::string from);

// The users of `cluster up` and `cluster create`. Over HTTP, the node's own account is the first.
inline constexpr const char* local_owner = "local";
inline constexpr const char* admin_owner = "admin";

// True for the users who administer a cluster that has no stored grants.
inline bool is_owner_name(const std::string& name) {
  return name == local_owner || name == admin_owner || name == "master";
}

// A peer that uses TLS without a certificate has this name. It may do nothing without a valid
// token.
inline constexpr const char* anonymous_peer = "(no certificate)";
// A peer whose certificate names no user, agent or master has this name. Callers without any name
// are thus only found where nobody can show a certificate.
inline constexpr const char* unnamed_peer = "(unnamed certificate)";

// Returns the caller of a session. `peer` is its `runtime::PeerIdentity`.
Caller caller_of_session(const auto& peer, const std::string& from) {
  if (peer.is_anonymous) return {.name = anonymous_peer, .from = from};
  Caller caller = caller_of(peer.names, !peer.members.empty(), from);
  if (peer.is_authenticated && caller.name.empty()) caller.name = unnamed_peer;
  return caller;
}

// True for the tokens of users and tasks, and false for the passwords of other systems' clients.
inline bool is_cluster_token(const std::string& token) { return token.starts_with("cluster_"); }

// False for those who may do everything in a cluster without stored grants, whatever else its state
// says: its owner, and the nameless callers of an insecure cluster.
inline bool needs_verification(const Caller& caller) {
  if (caller.name.empty()) return is_cluster_token(caller.token);
  return !is_owner_name(caller.name) || !caller.token.empty();
}

// Returns why the caller has no permissions if its certificate names only members in `removed`,
// which is sorted; otherwise "".
std::string refusal_of_removed(const Caller&, const std::vector<NodeId>& removed);

// Returns the token with which a master acts for a caller who has none. It is no secret: it counts
// only together with a master's certificate, and can only reduce that master's permissions.
std::string impersonation_token(const Caller&);
// Returns the caller for whom a master acts with such a token, and none for all other senders.
std::optional<Caller> impersonated_caller(const Caller& sender);

// True if the caller has the certificate of an agent.
inline bool is_agent(const Caller& caller) { return caller.name.starts_with("agent:"); }

// True if the caller's certificate may be that of the agent with this id. One that is named after
// an id which an agent has created, "agent-" and 16 hexadecimal digits, is only for that agent.
inline bool may_be_agent(const Caller& caller, const std::string& id) {
  const std::string created = "agent:agent-";
  const std::string& name = caller.name;
  const bool is_bound = name.starts_with(created) && name.size() == created.size() + 16 &&
                        name.find_first_not_of("0123456789abcdef", created.size()) == name.npos;
  return is_agent(caller) && (!is_bound || name == "agent:" + id);
}

}  // namespace cluster
