// The connections and the open requests of an `admin::Client`.
#pragma once

#include <memory>
#include <optional>
#include <set>
#include <stop_token>
#include <string>
#include <utility>

#include "api/admin/relay/agent_connection.hpp"
#include "api/wire/admin_body.hpp"
#include "cluster/op.hpp"
#include "runtime/transport.hpp"

namespace cluster::admin {

struct ClientRoute {
  AgentId id;  // Only routes to agents have one.
  Endpoint endpoint;
  bool is_detour = false;  // A follower forwards the connection to the leader at `endpoint`.
  friend auto operator<=>(const ClientRoute&, const ClientRoute&) = default;
};

struct ClientLink {
  ClientRoute route;
  runtime::SessionId session;
  bool is_open = false;
  Time heard_at{};                  // When it connected or last sent a message.
  Time awaited_since = time_never;  // Since when a response to dialing or a ping is due.
  std::unique_ptr<relay::AgentConnection> agent{};  // If set, `session` is its id.
  // An agent has dialed it. A busy leader lets such dials wait, which a detour must not get around.
  bool is_in_background = false;
  Endpoint follower{};  // Only for a detour: this master forwards it.
  // The requests of a detour that fails report this.
  Error direct_problem{Errc::timed_out, "no answer"};
  std::size_t bytes_in_transit = 0;  // As last noted.

  // Returns true if a large request is moving towards the peer, so that a ping waits behind it.
  bool note_transit(std::size_t bytes) {
    constexpr std::size_t large_min = 4096;
    const std::size_t before = std::exchange(bytes_in_transit, bytes);
    return before >= large_min && bytes < before;
  }
};

struct ClientRequest {
  std::optional<Endpoint> only;
  AgentId agent;  // The one at `only`, if it is known.
  wire::AdminBody body;
  std::string token;
  std::optional<wire::ChangeGuard> guard;
  std::stop_token cancel;
  Promise<wire::AdminBody> promise;
  Time deadline;
  Endpoint at;                 // Where it was sent last.
  runtime::SessionId session;  // None while it waits for its next attempt.
  runtime::SessionId left_at;  // This one seemed to hang, and still has the request.
  Time attempt_ends = time_never;
  Time check_at = time_never;  // When to check whether the peer hangs.
  Time retry_at = time_never;
  std::string last_problem;
  Errc last_failure = Errc::no_leader;
  int pauses = 0;
  std::set<Endpoint> uninformed;  // These have sent a status before they had the cluster's state.
  bool is_extended = false;       // An attempt has been given more time.
  bool is_at_home = false;        // Its last attempt went to the home.
  bool skips_home = false;        // The home is tried only after another master has failed.
  bool is_distrusted = false;     // Its last attempt has failed because of a certificate.
  bool is_sent = false;           // To `session`, which has not answered.
  bool may_be_applied = false;    // It was sent, and its answer was lost.

  // Called when nobody waits for the answer of `session` any more.
  void give_up_answer() { may_be_applied |= std::exchange(is_sent, false); }
  Outcome outcome() const {
    const bool may_be = (is_sent || may_be_applied) && !wire::is_read_only(body);
    return may_be ? Outcome::maybe : Outcome::not_applied;
  }
};

}  // namespace cluster::admin
