// Best-effort messages between the members of a group, each known by id, over sessions that stay
// open. Each member dials every other member, sends on the sessions that it dialed and reads those
// that it accepted. A peer that we do not dial (a new or removed member), cannot reach, or know two
// addresses of is answered on a session on which it was heard. A message to a peer that is
// unreachable or too slow is dropped: the protocols above expect this.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "base/random.hpp"
#include "cluster/log.hpp"
#include "runtime/host.hpp"
#include "runtime/transport.hpp"

namespace cluster::runtime {

// Ids from this one on stand for endpoints whose member is not known yet.
inline constexpr NodeId unknown_peers{0x10000};

struct PeerLinksOptions {
  NodeId self;
  std::vector<Peer> members;
  std::vector<Peer> addresses{};  // Members are dialed here too, because they may have moved.
  Duration redial_min = std::chrono::milliseconds(50);
  Duration redial_max = std::chrono::seconds(1);
  std::size_t queue_bytes_max = 32u << 20;  // Per peer; beyond it messages are dropped.
  // Called when an open session to a member has ended: its process may be gone.
  std::function<void(NodeId)> on_lost;
  // Called while a message of a member arrives slowly: see `SessionHandler::on_slow_message`.
  std::function<void(NodeId)> on_slow_message;
};

class PeerLinks {
 public:
  // Receives a message with its session and the sender's identity. Returns false if the message was
  // not from a member of the group; the session is then closed.
  using OnMessage = std::function<bool(SessionId, const PeerIdentity& sender, Bytes message)>;

  // All methods run on the node thread.
  PeerLinks(Host&, ListenerId, Lane, PeerLinksOptions, OnMessage);
  ~PeerLinks();

  // Replaces the members to dial. Sessions to members that remain are kept.
  void set_members(const std::vector<Peer>&);
  // Allows messages for `peer` to be sent on this session, on which it was heard.
  void answer_on(SessionId, NodeId peer);

  // Returns the bytes that were sent to the peer so far, with this message; 0 if it was dropped.
  std::uint64_t send(NodeId to, SplitBytes message);
  // Returns how many of those bytes are no longer in transit: they have arrived, or are lost.
  std::uint64_t departed_bytes(NodeId to) const;
  bool is_connected(NodeId) const;
  std::size_t queued_bytes(NodeId to) const;
  Metrics metrics() const;

 private:
  class Incoming;
  class Outgoing;
  struct HeardOn {
    SessionId session{};
    bool is_used = false;  // Messages were sent on it, so its end may be the loss of the peer.
  };

  SessionId certain_session(NodeId) const;
  SessionId session_to(NodeId) const;
  bool send_on(SessionId, SplitBytes message);
  void on_session_end(SessionId, NodeId dialed);
  void on_slow_message(SessionId);

  Host& host_;
  ListenerId listener_;
  Lane lane_;
  PeerLinksOptions options_;
  OnMessage on_message_;
  Logger log_;
  std::unique_ptr<Incoming> incoming_;
  std::map<NodeId, std::vector<std::unique_ptr<Outgoing>>> outgoing_;  // One for each address.
  // Removed links, kept because they may be on the call stack.
  std::vector<std::unique_ptr<Outgoing>> retired_;
  std::map<NodeId, HeardOn> answered_on_;
  std::map<NodeId, std::uint64_t> sent_bytes_;
  Lifeline lifeline_;
  std::uint64_t sent_ = 0;
  std::uint64_t dropped_ = 0;
  std::uint64_t refused_ = 0;
};

}  // namespace cluster::runtime
