#include "master/home/agent_sessions.hpp"

#include <chrono>
#include <utility>

#include "api/model/caller.hpp"
#include "base/metrics/metrics.hpp"
#include "cluster/text.hpp"

namespace cluster::master {
namespace {

using AgentInput = UplinkEffects::Event;

constexpr Duration taking_min = std::chrono::milliseconds(5);
constexpr Duration taking_max = std::chrono::milliseconds(40);
constexpr std::size_t arrived_bytes_max = 256U << 20;
// The rest waits in the queues of the channels, so the transport never closes an uplink as full.
constexpr std::size_t uplink_queue_max = 1U << 20;
// A follower with many agents collects their messages, so that the leader reads few batches.
constexpr Duration batching_delay = std::chrono::milliseconds(2);
constexpr std::size_t batching_agents_min = 128;
// The uplink of a home that leads has this id at both ends, and no connection.
const runtime::SessionId own_uplink(first_carried_session);

wire::AgentOrigin agent_origin_of(const runtime::PeerIdentity& peer, const Endpoint& from) {
  return {.from = to_string(from),
          .is_private = peer.is_authenticated || is_loopback(from),
          .has_certificate = peer.is_authenticated,
          .is_member = !peer.members.empty(),
          .names = peer.names};
}

SessionPeer peer_with_origin(const wire::AgentOrigin& origin) {
  Caller caller = caller_of(origin.names, origin.is_member, origin.from);
  if (origin.has_certificate && caller.name.empty()) caller.name = unnamed_peer;
  return {.is_private = origin.is_private,
          .has_certificate = origin.has_certificate,
          .caller = std::move(caller)};
}

// An agent learns which address to advertise only from a connection that leaves its machine.
bool hides_address(const Endpoint& from, const MastersView& view) {
  return is_loopback(from) && view.leader && !is_loopback(view.leader_endpoint);
}

}  // namespace

SessionPeer session_peer_of(const runtime::PeerIdentity& peer, const Endpoint& from) {
  return peer_with_origin(agent_origin_of(peer, from));
}

AgentSessions::AgentSessions(runtime::Host& host, runtime::ListenerId listener,
                             const HomeOptions& options, Owner owner)
    : host_(host),
      listener_(listener),
      options_(options),
      owner_(std::move(owner)),
      tick_alarm_(host.make_alarm([this] { on_tick(); })),
      flush_alarm_(host.make_alarm([this] { flush(); })) {}

AgentSessions::~AgentSessions() {
  for (const Handler* handler : {&uplink_lane_, &standby_lane_, &agent_lane_})
    host_.transport().serve(listener_, handler->lane, nullptr);
  if (uplink_ && uplink_ != own_uplink) host_.transport().close(uplink_);
}

void AgentSessions::serve() {
  for (Handler* handler : {&uplink_lane_, &standby_lane_, &agent_lane_})
    host_.transport().serve(listener_, handler->lane, handler);
}

template <class Input>
void AgentSessions::feed_home(Input input) {
  HomeEffects effects;
  input(host_.now(), effects);
  if (effects.closes_uplink) close_uplink();
  if (effects.dials_uplink) dial_uplink();
  for (auto& [id, bytes] : effects.sends) host_.transport().send(id, std::move(bytes));
  for (const SessionId id : effects.closes) host_.transport().close(id);
  for (const SessionId id : effects.moved) uplinks_.close_later(host_.now(), id);
  schedule();
}

template <class Input>
void AgentSessions::feed_uplinks(Input input) {
  UplinkEffects effects;
  input(host_.now(), effects);
  for (AgentInput& event : effects.events) enqueue(std::move(event));
  for (const SessionId id : effects.closes) {
    if (id != own_uplink) {
      host_.transport().close(id);
    } else if (uplink_ == own_uplink) {
      on_uplink_close(id, {Errc::closed, "this master has stopped leading"});
    }
  }
  schedule();
}

void AgentSessions::refresh() {
  view_ = owner_.view();
  feed_home([&](Time now, HomeEffects& effects) { home_.on_view(now, view_, effects); });
  feed_uplinks([&](Time now, UplinkEffects& effects) { uplinks_.on_view(now, view_, effects); });
}

void AgentSessions::send(SessionId id, Bytes message) {
  if (is_carried(id)) {
    feed_uplinks(
        [&](Time, UplinkEffects& effects) { uplinks_.send(id, std::move(message), effects); });
  } else if (!home_.owns(id)) {
    host_.transport().send(id, std::move(message));
  }
}

void AgentSessions::close(SessionId id) {
  inbox_.forget(id);
  if (is_carried(id)) return feed_uplinks([&](Time, UplinkEffects&) { uplinks_.close(id); });
  if (home_.owns(id)) return;
  newcomers_.erase(id);
  home_.on_close(id);
  host_.transport().close(id);
}

bool AgentSessions::offer_home(SessionId id) {
  const auto newcomer = newcomers_.extract(id);
  if (!newcomer) return false;
  refresh();
  const Endpoint& from = newcomer.mapped();
  const wire::AgentOrigin origin = agent_origin_of(host_.transport().peer(id), from);
  bool is_adopted = false;
  feed_home([&](Time now, HomeEffects& effects) {
    if (view_.own_term != 0) return home_.add_direct(now, id, origin, effects);
    is_adopted = !hides_address(from, view_) && home_.adopt(now, id, origin, effects);
  });
  return is_adopted;
}

void AgentSessions::Handler::on_open(SessionId id, const Endpoint& peer) {
  if (lane == runtime::Lane::uplink) return owner.on_uplink_open(id, peer);
  owner.on_agent_open(id, lane, peer);
}

void AgentSessions::Handler::on_message(SessionId id, Bytes message) {
  if (lane == runtime::Lane::uplink) {
    owner.on_uplink_message(id, message);
  } else {
    owner.on_agent_message(id, std::move(message));
  }
  // Reading no faster than this makes the senders wait.
  while (owner.inbox_.bytes() > arrived_bytes_max) owner.owner_.run(owner.inbox_.take());
}

void AgentSessions::Handler::on_close(SessionId id, const Error& why) {
  if (lane == runtime::Lane::uplink) return owner.on_uplink_close(id, why);
  owner.on_agent_close(id);
}

void AgentSessions::on_agent_open(SessionId id, runtime::Lane lane, const Endpoint& peer) {
  const wire::AgentOrigin origin = agent_origin_of(host_.transport().peer(id), peer);
  if (lane == runtime::Lane::agent) {
    newcomers_.emplace(id, peer);
    return enqueue({.kind = AgentInput::Kind::open, .session = id, .origin = origin});
  }
  refresh();
  // No leader examines an idle connection, so the certificates of users get none.
  const bool is_user =
      origin.has_certificate && !origin.is_member && !is_agent(peer_with_origin(origin).caller);
  if (is_user || hides_address(peer, view_)) return host_.transport().close(id);
  feed_home([&](Time now, HomeEffects& effects) { home_.add_standby(now, id, origin, effects); });
}

void AgentSessions::on_agent_message(SessionId id, Bytes message) {
  feed_home([&](Time now, HomeEffects& effects) {
    if (home_.on_message(now, id, message, effects)) return;
    enqueue({.kind = AgentInput::Kind::message, .session = id, .message = std::move(message)});
  });
}

void AgentSessions::on_agent_close(SessionId id) {
  newcomers_.erase(id);
  if (!home_.owns(id)) enqueue({.kind = AgentInput::Kind::close, .session = id});
  feed_home([&](Time, HomeEffects&) { home_.on_close(id); });
}

void AgentSessions::on_uplink_open(SessionId id, const Endpoint& peer) {
  if (id == uplink_) return feed_home([&](Time now, HomeEffects&) { home_.on_uplink_open(now); });
  refresh();
  const runtime::PeerIdentity& identity = host_.transport().peer(id);
  feed_uplinks([&](Time now, UplinkEffects& effects) {
    uplinks_.on_open(now, id, identity, agent_origin_of(identity, peer).is_private, effects);
  });
}

void AgentSessions::on_uplink_message(SessionId id, const Bytes& message) {
  const auto batch = wire::decode_uplink_batch(message.view());
  if (!batch) return on_uplink_close(id, batch.error());
  if (id == uplink_) {
    return feed_home(
        [&](Time now, HomeEffects& effects) { home_.on_uplink_batch(now, *batch, effects); });
  }
  feed_uplinks(
      [&](Time now, UplinkEffects& effects) { uplinks_.on_batch(now, id, *batch, effects); });
  invite();
}

void AgentSessions::on_uplink_close(SessionId id, const Error& why) {
  if (id != uplink_)
    return feed_uplinks([&](Time now, UplinkEffects& effects) { uplinks_.drop(now, id, effects); });
  host_.logger().with_part("master").debug("no uplink to the leader", "why", why.message());
  feed_home([&](Time now, HomeEffects& effects) { home_.on_uplink_close(now, why.code, effects); });
}

void AgentSessions::on_tick() {
  is_ticking_ = false;
  refresh();
  const Time resumed = host_.resumed_at();
  feed_home([&](Time now, HomeEffects& effects) { home_.on_tick(now, resumed, effects); });
  feed_uplinks([&](Time now, UplinkEffects& effects) { uplinks_.on_tick(now, resumed, effects); });
  invite();
}

void AgentSessions::dial_uplink() {
  if (view_.leader != options_.self) {
    uplink_ = host_.transport().dial(view_.leader_endpoint, runtime::Lane::uplink, uplink_lane_,
                                     view_.leader);
    return;
  }
  feed_uplinks([&](Time now, UplinkEffects& effects) { uplinks_.on_view(now, view_, effects); });
  uplink_ = own_uplink;
  home_.on_uplink_open(host_.now());
  feed_uplinks([&](Time now, UplinkEffects& effects) {
    uplinks_.on_open(now, own_uplink, {.names = {}, .members = {options_.self}}, true, effects);
  });
}

void AgentSessions::close_uplink() {
  const SessionId id = std::exchange(uplink_, {});
  if (id != own_uplink) return host_.transport().close(id);
  feed_uplinks([&](Time now, UplinkEffects& effects) { uplinks_.drop(now, id, effects); });
}

void AgentSessions::schedule() {
  if (!is_ticking_ && !(home_.is_idle() && uplinks_.is_idle())) {
    is_ticking_ = true;
    // A single master only has to notice that others have joined.
    const bool is_single = view_.members.size() <= 1 && !uplink_;
    tick_alarm_->set(host_.now() + (is_single ? options_.silence_max() : options_.tick_interval()));
  }
  if (is_flush_due_ || (!home_.has_output() && !uplinks_.has_output())) return;
  is_flush_due_ = true;
  if (view_.own_term == 0 && home_.agents() >= batching_agents_min)
    return flush_alarm_->set(host_.now() + batching_delay);
  host_.post(lifeline_.guard([this] { flush(); }));
}

// Sends one batch on each uplink, and continues in a later turn of the thread.
void AgentSessions::flush() {
  bool has_sent = home_.has_output() && has_room(uplink_);
  if (has_sent && uplink_ == own_uplink) {
    feed_uplinks([&](Time now, UplinkEffects& effects) {
      uplinks_.on_batch(now, own_uplink, home_.take_batch(now), effects);
    });
    invite();
  } else if (has_sent) {
    host_.transport().send(uplink_, wire::encode(home_.take_batch(host_.now())));
  }
  for (const SessionId id : uplinks_.with_output()) {
    if (!has_room(id)) continue;
    has_sent = true;
    const wire::UplinkBatch batch = uplinks_.take_batch(host_.now(), id, home_.agents());
    if (id != own_uplink) {
      host_.transport().send(id, wire::encode(batch));
      continue;
    }
    feed_home([&](Time now, HomeEffects& effects) { home_.on_uplink_batch(now, batch, effects); });
  }
  is_flush_due_ = !has_sent && (home_.has_output() || uplinks_.has_output());
  is_flush_due_ ? flush_alarm_->set(host_.now() + batching_delay) : schedule();
}

bool AgentSessions::has_room(SessionId uplink) const {
  return uplink == own_uplink || host_.transport().queued_bytes(uplink) < uplink_queue_max;
}

void AgentSessions::enqueue(UplinkEffects::Event event) {
  const SessionId id = event.session;
  const std::size_t size = event.message.size();
  switch (event.kind) {
    case AgentInput::Kind::open:
      inbox_.on_open(id, [this, id, peer = peer_with_origin(event.origin)]() mutable {
        owner_.on_open(id, std::move(peer));
      });
      break;
    case AgentInput::Kind::message:
      inbox_.on_message(host_.now(), id, size, [this, id, message = std::move(event.message)] {
        owner_.on_message(id, message);
      });
      break;
    case AgentInput::Kind::close:
      inbox_.on_close(host_.now(), id, [this, id] { owner_.on_close(id); });
      break;
  }
  if (!std::exchange(is_taking_, true)) take_later();
}

// Handles what agents send, in order and a few milliseconds at a time. When thousands of them
// register at a new leader, that takes seconds, in which this thread must hear the other masters
// and send its heartbeats.
void AgentSessions::take_later() {
  host_.post(lifeline_.guard([this, posted_at = host_.now()] {
    // Agents get as much time as other work has taken, or a busy leader would think them silent.
    const Time until = host_.now() + std::clamp(host_.now() - posted_at, taking_min, taking_max);
    while (!inbox_.empty() && host_.now() < until) owner_.run(inbox_.take());
    if (!inbox_.admits_agents()) host_.transport().defer_agents(4 * taking_min);
    invite();
    is_taking_ = !inbox_.empty();
    if (is_taking_) take_later();
  }));
}

void AgentSessions::invite() {
  if (inbox_.admits_agents())
    feed_uplinks([&](Time now, UplinkEffects& effects) { uplinks_.invite(now, effects); });
}

Metrics AgentSessions::metrics() const {
  return {gauge("cluster_master_home_agents", "Agents whose home is this master.", home_.agents()),
          gauge("cluster_master_standby_agents", "Agents with an idle connection to this master.",
                home_.standbys()),
          gauge("cluster_master_uplinks", "Followers that carry agents' sessions to this master.",
                uplinks_.followers())};
}

}  // namespace cluster::master
