// Sessions between processes: connections that carry whole messages.
//
// A listener is shared by several lanes; the dialer names the lane that it wants, and each lane has
// one handler. Messages of a session arrive whole and in order, or the session closes. Only on the
// lanes of logs do small messages overtake large ones, so that an entry of megabytes delays no
// heartbeat. (The log assumes even less, and its simulated network loses, duplicates and reorders
// messages of its lane.) Everything here happens on the node thread.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/bytes/split_bytes.hpp"
#include "cluster/client/certificate_expiry.hpp"
#include "cluster/result.hpp"
#include "cluster/tls.hpp"
#include "cluster/types.hpp"

namespace cluster::runtime {

using SessionId = Id<struct SessionTag>;  // Never reused in a process.
using ListenerId = Id<struct ListenerTag>;

enum class Lane : std::uint8_t {
  log = 1,  // A single log.
  agent = 2,
  scheduler = 3,
  admin = 4,
  log_client = 5,
  logs = 6,         // All logs of a host.
  forming = 7,      // Nodes that look for a cluster, and members that maintain one.
  relay = 8,        // Clients and agents that a master joins.
  agent_admin = 9,  // As `admin`, but the agent sends its id as the first message.
  // Newcomers and renewals (src/master/controllers/pki). Each end proves only that it has the key
  // of its certificate.
  enrollment = 10,
  standby = 11,  // An agent's idle connection to a second master, which may become its home.
  uplink = 12,   // A home master carries the sessions of its agents to the leader.
  calls = 13,    // Copies of a program call each other.
};

// True for the lanes between members of logs, where small messages overtake large ones.
inline bool is_log_lane(Lane lane) { return lane == Lane::log || lane == Lane::logs; }

inline constexpr std::size_t message_size_max = 32u << 20;
// On the lanes of logs, messages of this size or more are overtaken by smaller ones. Batches that
// the log sends are smaller; only a single entry can be this large.
inline constexpr std::size_t large_message_min = 512u << 10;
// A message that takes longer than this to arrive is reported at this interval while it does.
inline constexpr Duration slow_message_interval = std::chrono::milliseconds(50);

// The identity of a session's peer.
struct PeerIdentity {
  bool is_authenticated = true;    // By a certificate. If false, every peer's claims are believed.
  std::vector<std::string> names;  // The certificate's names: "cluster:member:7", "10.0.0.1" ...
  std::vector<NodeId> members;     // The members among these names.
  std::string
      unverified{};  // Only on the enrollment lane, which has no names: the PEM certificate.
  bool is_anonymous = false;  // It uses TLS without a certificate.

  bool may_be(NodeId member) const {
    return !is_authenticated || std::find(members.begin(), members.end(), member) != members.end();
  }
};

class SessionHandler {
 public:
  virtual ~SessionHandler() = default;
  // A dialed session is connected, or a peer has opened one. `peer` is the other end's address.
  virtual void on_open(SessionId, const Endpoint& peer) = 0;
  virtual void on_message(SessionId, Bytes message) = 0;
  // More bytes of a slow message have arrived. So the peer lives, and its later messages may be
  // waiting behind this one.
  virtual void on_slow_message(SessionId) {}
  // The session has ended; no call follows for it. Called instead of `on_open` if dialing failed;
  // not called after our own `close`.
  virtual void on_close(SessionId, const Error& why) = 0;
  // True if peers without a certificate may open sessions. The handler must then demand tokens.
  virtual bool accepts_anonymous() const { return false; }
};

class Transport {
 public:
  virtual ~Transport() = default;

  // Port 0 selects a free port. Fails with `address_in_use`, `permission` or `invalid_argument`.
  virtual Result<ListenerId> listen(const Endpoint&) = 0;
  virtual Endpoint endpoint(ListenerId) const = 0;
  // Directs sessions that dialers open on `lane` to `handler`, which must live as long as it is
  // registered. A lane without a handler refuses sessions. nullptr stops the lane and closes its
  // sessions without calling the handler.
  virtual void serve(ListenerId, Lane lane, SessionHandler* handler) = 0;
  virtual void stop_listening(ListenerId) = 0;  // Also closes the sessions that it accepted.

  // Opens a session; `on_open` or `on_close` follows, never inside the call. The handler must
  // outlive the session or close it first. An attempt fails after some seconds. If sessions are
  // authenticated, the other end must be `member`; with no `member` it must be a master or, on the
  // admin lanes, any process that may serve at the endpoint's host.
  virtual SessionId dial(const Endpoint&, Lane, SessionHandler&, NodeId member = {}) = 0;
  // Like `dial`, but a busy peer serves all other dialers first. This and a dial on the lane of
  // agents fail with `overloaded` if the peer is alive but has had no time for the handshake.
  virtual SessionId dial_in_background(const Endpoint& to, Lane lane, SessionHandler& handler) {
    return dial(to, lane, handler);
  }
  // Begins no handshakes of those two kinds for this long.
  virtual void defer_agents(Duration) {}

  // Returns the peer of an open session; for any other session, an identity without names.
  virtual const PeerIdentity& peer(SessionId) const = 0;

  virtual bool uses_tls() const { return false; }
  virtual std::shared_ptr<CertificateSource> certificate_source() const { return nullptr; }
  // Chooses TLS. Returns false if a kind of security was chosen before.
  virtual bool use_certificates(const std::shared_ptr<CertificateSource>&) { return false; }
  virtual std::vector<std::string> own_names() { return {}; }  // Our certificate has these.
  // Returns the address of this end of an open session; "" if it is not known.
  virtual std::string local_host(SessionId) const { return {}; }

  // Describes the certificate of this process. None: it has none.
  virtual std::optional<CertificateExpiry> certificate_expiry(WallTime /*now*/) { return {}; }

  // Queues a message. Returns false if the session is closed. A session whose queue exceeds its
  // limit is closed with `overloaded`, because its peer does not read.
  virtual bool send(SessionId, Bytes message) = 0;
  virtual bool send_split(SessionId to, SplitBytes message) { return send(to, message.joined()); }
  virtual std::size_t queued_bytes(SessionId) const = 0;
  // Also counts the bytes that the system has taken, and the peer's machine has not acknowledged.
  virtual std::size_t bytes_in_transit(SessionId session) const { return queued_bytes(session); }

  // Closes the session after sending what is queued, if the peer accepts it. No `on_close` follows.
  // Unknown ids are ignored.
  virtual void close(SessionId) = 0;
};

}  // namespace cluster::runtime
