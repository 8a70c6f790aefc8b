#include "master/home/uplinks_core.hpp"

#include <algorithm>

namespace cluster::master {
namespace {

using UplinkKind = wire::UplinkRecord::Kind;
using CarriedKind = UplinkEffects::Event::Kind;

}  // namespace

void UplinksCore::on_view(Time now, const MastersView& view, UplinkEffects& effects) {
  const std::uint64_t term = std::exchange(view_, view).own_term;
  const bool has_stopped = term != 0 && term != view.own_term;
  std::vector<SessionId> ended;
  for (auto& [id, uplink] : uplinks_) {
    if (!uplink.home) continue;
    if (has_stopped || !view.has(uplink.home)) ended.push_back(id);
    if (term != view.own_term) uplink.is_heartbeat_due = true;
  }
  for (const SessionId id : ended) drop(now, id, effects);
  if (!has_stopped) return;
  for (const auto& [at, session] : std::exchange(closing_, {}))
    effects.events.push_back({.kind = CarriedKind::close, .session = session});
}

void UplinksCore::on_tick(Time now, Time resumed_at, UplinkEffects& effects) {
  std::vector<SessionId> silent;
  for (auto& [id, uplink] : uplinks_) {
    if (std::max(uplink.heard_at, resumed_at) + options_.silence_max() <= now) silent.push_back(id);
    if (uplink.home && uplink.sent_at + options_.heartbeat_interval() <= now)
      uplink.is_heartbeat_due = true;
  }
  for (const SessionId id : silent) drop(now, id, effects);
  // Agents that do not answer must not keep the others waiting, but slow answers set the pace.
  const Duration wait =
      std::clamp(2 * answer_time_, options_.tick_interval(), options_.silence_max());
  std::erase_if(invited_, [&](const auto& one) { return one.second + wait <= now; });
  for (; !closing_.empty() && closing_.front().first <= now; closing_.pop_front())
    effects.events.push_back({.kind = CarriedKind::close, .session = closing_.front().second});
}

void UplinksCore::on_open(Time now, SessionId id, runtime::PeerIdentity peer, bool is_private,
                          UplinkEffects& effects) {
  const bool is_member =
      std::ranges::any_of(view_.members, [&](NodeId member) { return peer.may_be(member); });
  if (!is_member || uplinks_.size() >= uplinks_max) return effects.closes.push_back(id);
  uplinks_[id] = {.peer = std::move(peer), .is_private = is_private, .heard_at = now};
}

void UplinksCore::on_batch(Time now, SessionId id, const wire::UplinkBatch& batch,
                           UplinkEffects& effects) {
  const auto found = uplinks_.find(id);
  if (found == uplinks_.end()) return;
  Uplink& uplink = found->second;
  if (batch.cluster != options_.cluster || !view_.has(batch.sender) ||
      !uplink.peer.may_be(batch.sender))
    return drop(now, id, effects);
  if (!std::exchange(uplink.home, batch.sender)) uplink.is_heartbeat_due = true;
  uplink.heard_at = now;
  if (view_.own_term == 0) return;
  for (const wire::UplinkRecord& record : batch.records) on_record(now, uplink, record, effects);
}

void UplinksCore::on_record(Time now, Uplink& uplink, const wire::UplinkRecord& record,
                            UplinkEffects& effects) {
  if (record.kind == UplinkKind::open) return open_channel(uplink, record);
  const auto found = uplink.channels.find(record.channel);
  if (found == uplink.channels.end()) return;
  const SessionId session = found->second.session;
  if (record.kind == UplinkKind::close || record.kind == UplinkKind::leave) {
    if (!forget(uplink, record.channel)) return;
    if (record.kind == UplinkKind::leave) return close_later(now, session);
    return effects.events.push_back({.kind = CarriedKind::close, .session = session});
  }
  if (!session || record.kind == UplinkKind::invite) return abort(uplink, record.channel, effects);
  const auto joined = uplink.queues.join(record);
  if (!joined) return abort(uplink, record.channel, effects);
  if (const std::optional<Bytes>& whole = *joined) {
    if (const Time at = std::exchange(found->second.invited_at, time_never); at != time_never)
      answer_time_ = now - at;
    invited_.erase(session);
    effects.events.push_back({.kind = CarriedKind::message, .session = session, .message = *whole});
  }
}

void UplinksCore::open_channel(Uplink& uplink, const wire::UplinkRecord& record) const {
  auto origin = wire::decode_agent_origin(record.data.view());
  if (!origin || uplink.channels.size() >= options_.sessions_max)
    return uplink.queues.add({.kind = UplinkKind::close, .channel = record.channel});
  origin->is_private = origin->is_private && uplink.is_private;
  // Without TLS anybody can claim to be a home, and must not gain a certificate's permissions.
  if (!uplink.peer.is_authenticated) {
    origin->has_certificate = origin->is_member = false;
    origin->names.clear();
  }
  uplink.channels.emplace(record.channel, Channel{.origin = *std::move(origin)});
}

void UplinksCore::drop(Time now, SessionId id, UplinkEffects& effects) {
  const auto dropped = uplinks_.extract(id);
  if (!dropped) return;
  Uplink& uplink = dropped.mapped();
  while (!uplink.channels.empty()) {
    if (const SessionId session = forget(uplink, uplink.channels.begin()->first))
      close_later(now, session);
  }
  effects.closes.push_back(id);
}

bool UplinksCore::has_output() const {
  return std::ranges::any_of(uplinks_, [](const auto& one) { return one.second.has_output(); });
}

std::vector<runtime::SessionId> UplinksCore::with_output() const {
  std::vector<SessionId> ids;
  for (const auto& [id, uplink] : uplinks_) {
    if (uplink.has_output()) ids.push_back(id);
  }
  return ids;
}

wire::UplinkBatch UplinksCore::take_batch(Time now, SessionId id, std::size_t own_agents) {
  Uplink& uplink = uplinks_.at(id);
  uplink.is_heartbeat_due = false;
  uplink.sent_at = now;
  std::size_t share = own_agents;
  if (const std::size_t homes = followers(); homes > 0) {
    for (const auto& [other_id, other] : uplinks_) {
      if (other.home != options_.self) share += other.channels.size();
    }
    share = uplink.home == options_.self ? 0 : share / homes;
  }
  return {.cluster = options_.cluster,
          .sender = options_.self,
          .term = view_.own_term,
          .share = share,
          .is_admitting = arrivals() > arrivals_max,
          .records = uplink.queues.take_batch()};
}

void UplinksCore::invite(Time now, UplinkEffects& effects) {
  for (bool has_invited = true; std::exchange(has_invited, false);) {
    for (auto& [id, uplink] : uplinks_) {
      if (invited_.size() >= invitations_max) return;
      const auto next = uplink.channels.upper_bound(uplink.last_invited);
      if (next == uplink.channels.end()) continue;
      const SessionId session(++last_session_);
      uplink.last_invited = next->first;
      next->second.session = session;
      next->second.invited_at = now;
      routes_.emplace(session, Route{id, next->first});
      invited_.emplace(session, now);
      uplink.queues.add({.kind = UplinkKind::invite, .channel = next->first});
      effects.events.push_back({CarriedKind::open, session, std::move(next->second.origin)});
      has_invited = true;
    }
  }
}

void UplinksCore::send(SessionId session, Bytes message, UplinkEffects& effects) {
  const auto route = routes_.find(session);
  if (route == routes_.end()) return;
  Uplink& uplink = uplinks_.at(route->second.uplink);
  uplink.queues.add({.channel = route->second.channel, .data = std::move(message)});
  if (const auto dropped = uplink.queues.drop_excess(route->second.channel))
    abort(uplink, *dropped, effects);
}

void UplinksCore::close(SessionId session) {
  const auto route = routes_.find(session);
  if (route == routes_.end()) return;
  Uplink& uplink = uplinks_.at(route->second.uplink);
  uplink.queues.add({.kind = UplinkKind::close, .channel = route->second.channel});
  forget(uplink, route->second.channel);
}

void UplinksCore::close_later(Time now, SessionId session) {
  closing_.emplace_back(now + options_.silence_max() / 2, session);
}

std::size_t UplinksCore::followers() const {
  return static_cast<std::size_t>(std::ranges::count_if(uplinks_, [this](const auto& one) {
    return one.second.home && one.second.home != options_.self;
  }));
}

std::size_t UplinksCore::arrivals() const {
  std::size_t channels = 0;
  for (const auto& [id, uplink] : uplinks_) channels += uplink.channels.size();
  return channels - routes_.size() + invited_.size();
}

runtime::SessionId UplinksCore::forget(Uplink& uplink, wire::HomeChannel channel) {
  const auto forgotten = uplink.channels.extract(channel);
  if (!forgotten) return {};
  const SessionId session = forgotten.mapped().session;
  uplink.queues.drop_parts(channel);
  routes_.erase(session);
  invited_.erase(session);
  return session;
}

void UplinksCore::abort(Uplink& uplink, wire::HomeChannel channel, UplinkEffects& effects) {
  uplink.queues.add({.kind = UplinkKind::close, .channel = channel});
  if (const SessionId session = forget(uplink, channel))
    effects.events.push_back({.kind = CarriedKind::close, .session = session});
}

}  // namespace cluster::master
