#include "master/home/home_core.hpp"

#include <algorithm>

namespace cluster::master {
namespace {

using NoticeKind = wire::HomeNotice::Kind;

// These are multiples of `HomeOptions::silence_max`.
constexpr int uplink_refusal_factor = 4;
constexpr int shedding_delay_factor = 12;  // Moves must not add to the work of a failover.

}  // namespace

void HomeCore::on_view(Time now, const MastersView& view, HomeEffects& effects) {
  const MastersView before = std::exchange(view_, view);
  if (view.leader != before.leader) failed_at_ = refused_until_ = Time::min();
  const bool has_stopped = before.own_term != 0 && view.own_term == 0;
  // An uplink that works is kept while the log merely doubts its leader.
  const bool is_outdated = view.leader && view.leader != uplink_.leader;
  if (uplink_.leader && (has_stopped || is_outdated)) drop_uplink(now, effects);
  if (has_stopped && can_serve(now)) {
    for (const auto& [id, connection] : connections_) {
      if (connection.state == State::direct) hold(now, id, effects);
    }
  }
  dial_if_needed(now, effects);
}

void HomeCore::on_tick(Time now, Time resumed_at, HomeEffects& effects) {
  const Duration silence_max = options_.silence_max();
  if (uplink_.is_open && std::max(uplink_.heard_at, resumed_at) + silence_max <= now)
    on_uplink_close(now, Errc::timed_out, effects);
  if (uplink_.is_open && uplink_.sent_at + options_.heartbeat_interval() <= now)
    uplink_.is_heartbeat_due = true;
  dismiss_overdue(now, effects);
  dial_if_needed(now, effects);
  if (!can_serve(now) && uplink_.term == 0) return;
  const Duration patience = options_.patience(connections_.size());
  for (const auto& [id, connection] : connections_) {
    const bool is_carried = connection.state == State::waiting || connection.state == State::linked;
    // The leader's pings usually come a little sooner, and make this notice unnecessary.
    const Duration interval = is_carried ? std::max(silence_max * 9 / 20, patience / 3)
                                         : patience * wire::standby_interval_factor;
    if (connection.sent_at + interval <= now || connection.patience != patience)
      notify(now, id, NoticeKind::status, effects);
  }
  shed(now, effects);
}

void HomeCore::add_direct(Time now, SessionId id, const wire::AgentOrigin& origin,
                          HomeEffects& effects) {
  if (connections_.contains(id)) return;
  connections_[id] = {.state = State::direct, .origin = wire::encode(origin)};
  if (can_serve(now)) notify(now, id, NoticeKind::status, effects);
}

bool HomeCore::adopt(Time now, SessionId id, const wire::AgentOrigin& origin,
                     HomeEffects& effects) {
  const bool expects_leader = view_.leader && failed_at_ + options_.silence_max() <= now;
  if (!can_serve(now) || (uplink_.term == 0 && !expects_leader)) return false;
  if (connections_.size() >= options_.sessions_max || connections_.contains(id)) return false;
  connections_[id].origin = wire::encode(origin);
  hold(now, id, effects);
  dial_if_needed(now, effects);
  return true;
}

void HomeCore::add_standby(Time now, SessionId id, const wire::AgentOrigin& origin,
                           HomeEffects& effects) {
  // Idle connections must leave room for agents that have no other.
  if (!can_serve(now) || connections_.size() >= options_.sessions_max / 2)
    return effects.closes.push_back(id);
  connections_[id].origin = wire::encode(origin);
  ++standbys_;
  notify(now, id, NoticeKind::status, effects);
  dial_if_needed(now, effects);
}

bool HomeCore::on_message(Time now, SessionId id, const Bytes& bytes, HomeEffects& effects) {
  const auto found = connections_.find(id);
  if (found == connections_.end()) return false;
  const Connection& connection = found->second;
  const bool is_direct = connection.state == State::direct;
  if (wire::is_home_message(bytes.view())) {
    const auto request = wire::decode_home_request(bytes.view());
    if (!request && is_direct) return false;
    request ? on_request(now, id, *request, effects) : close(id, effects);
    return true;
  }
  // Until the agent has accepted a channel, its messages belong to an earlier session.
  if (connection.state != State::linked) return !is_direct;
  uplink_.queues.add({.channel = connection.channel, .data = bytes});
  if (const auto dropped = uplink_.queues.drop_excess(connection.channel)) {
    const wire::UplinkRecord end{.kind = wire::UplinkRecord::Kind::close, .channel = *dropped};
    uplink_.sessions.contains(*dropped) ? on_record(now, end, effects) : uplink_.queues.add(end);
  }
  return true;
}

void HomeCore::on_request(Time now, SessionId id, const wire::HomeRequest& request,
                          HomeEffects& effects) {
  Connection& connection = connections_.at(id);
  switch (request.kind) {
    case wire::HomeRequest::Kind::accept:
      if (request.channel && request.channel == connection.channel)
        connection.state = State::linked;
      return;
    case wire::HomeRequest::Kind::activate:
      if (connection.state != State::standby) return;
      --standbys_;
      return hold(now, id, effects);
    case wire::HomeRequest::Kind::park:
      if (connection.state == State::standby) return;
      if (connection.state == State::direct) effects.moved.push_back(id);
      end_channel(connection, wire::UplinkRecord::Kind::leave);
      connection.state = State::standby;
      ++standbys_;
      return notify(now, id, NoticeKind::status, effects);
  }
}

void HomeCore::on_close(SessionId id) {
  const auto closed = connections_.extract(id);
  if (!closed) return;
  if (closed.mapped().state == State::standby) --standbys_;
  end_channel(closed.mapped(), wire::UplinkRecord::Kind::close);
}

void HomeCore::on_uplink_open(Time now) {
  uplink_.is_open = uplink_.is_heartbeat_due = true;
  uplink_.heard_at = now;
}

void HomeCore::on_uplink_batch(Time now, const wire::UplinkBatch& batch, HomeEffects& effects) {
  uplink_.heard_at = now;
  uplink_.share = batch.share;
  if (uplink_.term == 0 || batch.is_admitting) uplink_.admitting_at = now;
  // The leader closes its uplinks when its core stops, so each has only one term.
  if (uplink_.term == 0 && batch.term != 0) {
    uplink_.term = batch.term;
    for (const auto& [id, connection] : connections_) {
      if (connection.state == State::waiting) open_channel(id);
      if (connection.state != State::direct) notify(now, id, NoticeKind::status, effects);
    }
  }
  for (const wire::UplinkRecord& record : batch.records) on_record(now, record, effects);
}

void HomeCore::on_record(Time now, const wire::UplinkRecord& record, HomeEffects& effects) {
  using Kind = wire::UplinkRecord::Kind;
  const auto found = uplink_.sessions.find(record.channel);
  if (found == uplink_.sessions.end()) return;
  const SessionId id = found->second;
  if (record.kind == Kind::invite) return notify(now, id, NoticeKind::invite, effects);
  if (record.kind != Kind::part && record.kind != Kind::message) return close(id, effects);
  const auto joined = uplink_.queues.join(record);
  if (!joined) return close(id, effects);
  if (const std::optional<Bytes>& message = *joined) {
    connections_.at(id).sent_at = now;
    effects.sends.emplace_back(id, *message);
  }
}

void HomeCore::on_uplink_close(Time now, Errc why, HomeEffects& effects) {
  if (!uplink_.is_open && (why == Errc::unsupported || why == Errc::permission))
    refused_until_ = now + options_.silence_max() * uplink_refusal_factor;
  failed_at_ = now;
  drop_uplink(now, effects);
  dismiss_overdue(now, effects);
}

wire::UplinkBatch HomeCore::take_batch(Time now) {
  uplink_.is_heartbeat_due = false;
  uplink_.sent_at = now;
  return {
      .cluster = options_.cluster, .sender = options_.self, .records = uplink_.queues.take_batch()};
}

bool HomeCore::owns(SessionId id) const {
  const auto found = connections_.find(id);
  return found != connections_.end() && found->second.state != State::direct;
}

bool HomeCore::can_serve(Time now) const {
  return view_.members.size() > 1 && view_.has(options_.self) && now >= refused_until_;
}

wire::HomeStatus HomeCore::status() const {
  const bool is_ready = uplink_.term != 0;
  return {.master = options_.self,
          .leader = is_ready ? uplink_.leader : view_.leader,
          .leader_endpoint = is_ready ? uplink_.endpoint : view_.leader_endpoint,
          .term = is_ready ? uplink_.term : view_.own_term,
          .silence_max = options_.patience(connections_.size()),
          .is_full = view_.own_term != 0 || agents() > uplink_.share,
          .cluster = options_.cluster};
}

void HomeCore::notify(Time now, SessionId id, NoticeKind kind, HomeEffects& effects) {
  Connection& connection = connections_.at(id);
  const wire::HomeNotice notice{kind, connection.channel, status()};
  connection.sent_at = now;
  connection.patience = notice.status.silence_max;
  effects.sends.emplace_back(id, wire::encode(notice));
}

void HomeCore::hold(Time now, SessionId id, HomeEffects& effects) {
  Connection& connection = connections_.at(id);
  connection.state = State::waiting;
  connection.channel = {};
  connection.waits_since = now;
  notify(now, id, NoticeKind::hold, effects);
  if (uplink_.term != 0) open_channel(id);
}

void HomeCore::open_channel(SessionId id) {
  Connection& connection = connections_.at(id);
  connection.channel = wire::HomeChannel(++last_channel_);
  uplink_.sessions.emplace(connection.channel, id);
  uplink_.queues.add({wire::UplinkRecord::Kind::open, connection.channel, connection.origin});
}

void HomeCore::end_channel(Connection& connection, wire::UplinkRecord::Kind kind) {
  const wire::HomeChannel channel = std::exchange(connection.channel, {});
  if (uplink_.sessions.erase(channel) == 0) return;
  uplink_.queues.drop_parts(channel);
  uplink_.queues.add({.kind = kind, .channel = channel});
}

void HomeCore::close(SessionId id, HomeEffects& effects) {
  on_close(id);
  effects.closes.push_back(id);
}

void HomeCore::dial_if_needed(Time now, HomeEffects& effects) {
  if (uplink_.leader || !view_.leader || connections_.empty() || !can_serve(now)) return;
  if (now < failed_at_ + options_.tick_interval() / 2) return;
  uplink_.leader = view_.leader;
  uplink_.endpoint = view_.leader_endpoint;
  effects.dials_uplink = true;
}

void HomeCore::drop_uplink(Time now, HomeEffects& effects) {
  effects.closes_uplink = true;
  if (std::exchange(uplink_, {}).term == 0) return;
  for (const auto& [id, connection] : connections_) {
    if (connection.channel) hold(now, id, effects);
    if (connection.state == State::standby) notify(now, id, NoticeKind::status, effects);
  }
}

void HomeCore::dismiss_overdue(Time now, HomeEffects& effects) {
  if (uplink_.term != 0) return;
  const bool serves = can_serve(now);
  const Duration hold_max = options_.hold_max(connections_.size());
  std::vector<SessionId> overdue;
  for (const auto& [id, connection] : connections_) {
    // Each dismissal costs a handshake, so few agents must have left if a leader appears after all.
    const bool is_late = connection.state == State::waiting && overdue.size() < moves_per_tick &&
                         connection.waits_since + hold_max <= now;
    if (is_late || (!serves && connection.state != State::direct)) overdue.push_back(id);
  }
  for (const SessionId id : overdue) {
    notify(now, id, NoticeKind::dismiss, effects);
    close(id, effects);
  }
}

// Asks the agents in turn, because only those with a suitable standby can move.
void HomeCore::shed(Time now, HomeEffects& effects) {
  const std::uint64_t kept = uplink_.share + uplink_.share / 8 + surplus_max;
  if (uplink_.term == 0 || agents() <= kept) return;
  if (now < uplink_.admitting_at + options_.silence_max() * shedding_delay_factor) return;
  std::uint64_t left = std::min<std::uint64_t>(agents() - kept, moves_per_tick);
  auto next = connections_.upper_bound(last_shed_);
  for (; next != connections_.end() && left > 0; ++next) {
    if (next->second.state != State::direct && next->second.state != State::linked) continue;
    last_shed_ = next->first;
    notify(now, last_shed_, NoticeKind::move, effects);
    --left;
  }
  if (next == connections_.end()) last_shed_ = {};
}

}  // namespace cluster::master
