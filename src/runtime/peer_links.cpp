#include "runtime/peer_links.hpp"

#include <algorithm>
#include <set>
#include <utility>

#include "base/metrics/metrics.hpp"

namespace cluster::runtime {

class PeerLinks::Incoming final : public SessionHandler {
 public:
  explicit Incoming(PeerLinks& links) : links_(links) {}

  void on_open(SessionId, const Endpoint&) override {}
  void on_slow_message(SessionId session) override { links_.on_slow_message(session); }
  void on_close(SessionId session, const Error&) override {
    links_.on_session_end(session, NodeId{});
  }
  void on_message(SessionId session, Bytes message) override {
    Transport& transport = links_.host_.transport();
    if (links_.on_message_(session, transport.peer(session), std::move(message))) return;
    links_.refused_ += 1;
    transport.close(session);
    links_.on_session_end(session, NodeId{});
  }

 private:
  PeerLinks& links_;
};

class PeerLinks::Outgoing final : public SessionHandler {
 public:
  Outgoing(PeerLinks& links, Peer peer)
      : links_(links),
        peer_(std::move(peer)),
        random_(links.host_.random_seed()),
        backoff_(links.options_.redial_min),
        alarm_(links.host_.make_alarm([this] { dial(); })) {
    dial();
  }
  ~Outgoing() override { stop(); }
  Outgoing(const Outgoing&) = delete;
  Outgoing& operator=(const Outgoing&) = delete;

  bool is_open() const { return is_open_; }
  SessionId session() const { return session_; }
  const Endpoint& endpoint() const { return peer_.endpoint; }
  void stop() {
    is_open_ = false;
    alarm_->set(time_never);
    if (session_) links_.host_.transport().close(std::exchange(session_, SessionId{}));
  }

  void on_open(SessionId, const Endpoint&) override {
    is_open_ = true;
    backoff_ = links_.options_.redial_min;
    links_.log_.info("connected to member", "member", peer_.id, "endpoint", peer_.endpoint);
  }
  // A message from a peer that answers on our session.
  void on_message(SessionId session, Bytes message) override {
    Transport& transport = links_.host_.transport();
    if (links_.on_message_(session, transport.peer(session), std::move(message))) return;
    links_.refused_ += 1;
    if (session != session_) return;
    transport.close(session);
    lose(Error{Errc::protocol, "it is no member of ours"});
  }
  void on_slow_message(SessionId session) override { links_.on_slow_message(session); }
  void on_close(SessionId, const Error& why) override { lose(why); }

 private:
  void dial() {
    NodeId expected = peer_.id < unknown_peers ? peer_.id : NodeId{};
    session_ = links_.host_.transport().dial(peer_.endpoint, links_.lane_, *this, expected);
  }

  void lose(const Error& why) {
    bool was_open = std::exchange(is_open_, false);
    if (was_open) {
      links_.log_.info("lost member", "member", peer_.id, "why", why.message());
    } else {
      links_.log_.debug("cannot reach member", "member", peer_.id, "why", why.message());
    }
    const SessionId ended = std::exchange(session_, SessionId{});
    auto wait = static_cast<std::uint64_t>(backoff_.count());
    alarm_->set(links_.host_.now() + Duration(wait / 2 + random_.below(wait / 2 + 1)));
    backoff_ = std::min(backoff_ * 2, links_.options_.redial_max);
    if (was_open) links_.on_session_end(ended, peer_.id);
  }

  PeerLinks& links_;
  Peer peer_;
  Random random_;
  Duration backoff_;
  SessionId session_;
  bool is_open_ = false;
  std::unique_ptr<Alarm> alarm_;
};

PeerLinks::PeerLinks(Host& host, ListenerId listener, Lane lane, PeerLinksOptions options,
                     OnMessage on_message)
    : host_(host),
      listener_(listener),
      lane_(lane),
      options_(std::move(options)),
      on_message_(std::move(on_message)),
      log_(host.logger().with_part("peers")),
      incoming_(std::make_unique<Incoming>(*this)) {
  host_.transport().serve(listener_, lane_, incoming_.get());
  set_members(options_.members);
}

void PeerLinks::set_members(const std::vector<Peer>& members) {
  auto before = std::exchange(outgoing_, {});
  const auto keep_or_dial = [&](const Peer& peer) {
    for (auto& link : before[peer.id]) {
      if (link && link->endpoint() == peer.endpoint) return std::move(link);
    }
    return std::make_unique<Outgoing>(*this, peer);
  };
  for (const Peer& peer : members) {
    if (peer.id == options_.self || outgoing_.contains(peer.id)) continue;
    auto& links = outgoing_[peer.id];
    links.push_back(keep_or_dial(peer));
    for (const Peer& other : options_.addresses) {
      if (other.id == peer.id && other != peer) links.push_back(keep_or_dial(other));
    }
  }
  for (auto& [id, links] : before) {
    for (auto& link : links) {
      if (!link) continue;
      std::erase_if(answered_on_,
                    [&](const auto& one) { return one.second.session == link->session(); });
      link->stop();
      retired_.push_back(std::move(link));
    }
  }
  if (!retired_.empty()) host_.post(lifeline_.guard([this] { retired_.clear(); }));
}

void PeerLinks::answer_on(SessionId session, NodeId peer) {
  HeardOn& heard = answered_on_[peer];
  if (session == heard.session) return;
  // The newest session stays, or two members that answer each other would alternate between two.
  const auto dialed = outgoing_.find(peer);
  const bool has_two_addresses = dialed != outgoing_.end() && dialed->second.size() > 1;
  if (session > heard.session || !has_two_addresses) heard.session = session;
}

PeerLinks::~PeerLinks() { host_.transport().serve(listener_, lane_, nullptr); }

std::uint64_t PeerLinks::send(NodeId to, SplitBytes message) {
  const std::size_t size = message.size();
  bool is_sent = false;
  if (const SessionId session = certain_session(to)) {
    is_sent = send_on(session, std::move(message));
  } else if (auto heard = answered_on_.find(to); heard != answered_on_.end()) {
    heard->second.is_used = true;
    is_sent = send_on(heard->second.session, std::move(message));
  } else if (auto dialed = outgoing_.find(to); dialed != outgoing_.end()) {
    for (const auto& link : dialed->second) {
      if (link->is_open() && send_on(link->session(), message)) is_sent = true;
    }
  }
  (is_sent ? sent_ : dropped_) += 1;
  if (!is_sent) return 0;
  return sent_bytes_[to] += size;
}

std::uint64_t PeerLinks::departed_bytes(NodeId to) const {
  const auto sent = sent_bytes_.find(to);
  if (sent == sent_bytes_.end()) return 0;
  const SessionId session = session_to(to);
  const std::uint64_t in_transit = session ? host_.transport().bytes_in_transit(session) : 0;
  return sent->second - std::min(sent->second, in_transit);
}

std::size_t PeerLinks::queued_bytes(NodeId to) const {
  const SessionId session = session_to(to);
  return session ? host_.transport().queued_bytes(session) : 0;
}

bool PeerLinks::is_connected(NodeId peer) const {
  auto at = outgoing_.find(peer);
  return at != outgoing_.end() &&
         std::ranges::any_of(at->second, [](const auto& link) { return link->is_open(); });
}

// Returns the open session to the peer's only address. Of two addresses, either may belong to
// another process by now.
SessionId PeerLinks::certain_session(NodeId peer) const {
  const auto at = outgoing_.find(peer);
  if (at == outgoing_.end() || at->second.size() != 1) return {};
  const Outgoing& link = *at->second.front();
  return link.is_open() ? link.session() : SessionId{};
}

SessionId PeerLinks::session_to(NodeId peer) const {
  if (const SessionId session = certain_session(peer)) return session;
  const auto heard = answered_on_.find(peer);
  return heard == answered_on_.end() ? SessionId{} : heard->second.session;
}

bool PeerLinks::send_on(SessionId session, SplitBytes message) {
  Transport& transport = host_.transport();
  return transport.queued_bytes(session) <= options_.queue_bytes_max &&
         transport.send_split(session, std::move(message));
}

// Reports the members whose messages went over this session. `dialed` is none if it was accepted.
void PeerLinks::on_session_end(SessionId session, NodeId dialed) {
  std::set<NodeId> lost;
  const auto links = outgoing_.find(dialed);
  if (links != outgoing_.end() && links->second.size() == 1) lost.insert(dialed);
  for (const auto& [peer, heard] : answered_on_) {
    if (heard.is_used && outgoing_.contains(peer) && session_to(peer) == session) lost.insert(peer);
  }
  std::erase_if(answered_on_, [&](const auto& one) { return one.second.session == session; });
  if (!options_.on_lost) return;
  for (NodeId peer : lost) options_.on_lost(peer);
}

// Only a session on which a member has been heard counts: its messages were authenticated.
void PeerLinks::on_slow_message(SessionId session) {
  const auto heard = std::ranges::find_if(
      answered_on_, [&](const auto& one) { return one.second.session == session; });
  if (heard != answered_on_.end() && options_.on_slow_message)
    options_.on_slow_message(heard->first);
}

Metrics PeerLinks::metrics() const {
  return {
      counter("cluster_peer_messages_sent_total", "Messages handed to a connected peer.", sent_),
      counter("cluster_peer_messages_dropped_total", "Messages to a peer that was away or slow.",
              dropped_),
      counter("cluster_peer_messages_refused_total", "Messages that no member of ours sent.",
              refused_),
  };
}

}  // namespace cluster::runtime
