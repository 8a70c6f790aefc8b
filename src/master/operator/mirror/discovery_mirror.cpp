#include "master/operator/mirror/discovery_mirror.hpp"

#include <algorithm>
#include <utility>

namespace cluster::operators {
namespace {

constexpr Duration mirror_watch_wait = std::chrono::seconds(2);
constexpr Duration mirror_retry_pause = std::chrono::milliseconds(100);
constexpr Duration mirror_refused_pause = std::chrono::seconds(10);

wire::AdminBody stale_mirror(bool has_leader) {
  if (!has_leader) return wire::AdminRedirect{};
  return failure(Errc::no_leader, "this master has no current instances from the leader");
}

}  // namespace

DiscoveryMirror::DiscoveryMirror(Time now, const InstanceLimits& limits)
    : limits_(limits), polls_(limits), heard_at_(now), asked_at_(now) {}

void DiscoveryMirror::on(Time now, const wire::GetInstances& request, std::stop_token cancel,
                         Reply reply) {
  asked_at_ = now;
  // A deposed leader may still confirm its rows to a master that is cut off with it.
  if (now >= stale_at() || request.term > term_) return reply(stale_mirror(has_leader_));
  polls_.on(now, request, std::move(cancel), std::move(reply));
}

void DiscoveryMirror::on_leader(Time now, std::uint64_t term) {
  sync_ = watch_ = {};
  has_leader_ = term != 0;
  is_outdated_ = true;
  if (term <= term_) return;
  term_ = term;
  heard_at_ = now;
  is_disconnected_ = false;
  failing_since_ = time_never;
}

void DiscoveryMirror::on_response(Time now, std::uint64_t call,
                                  const Result<wire::AdminBody>& body) {
  const bool is_sync = call == sync_.open;
  if (!is_sync && call != watch_.open) return;
  Channel& channel = is_sync ? sync_ : watch_;
  channel.open = 0;
  if (!body) return on_failure(now, channel, body.error());
  const auto* update = body->get_if<wire::DiscoveryUpdate>();
  if (update == nullptr || !update->mirror)
    return on_failure(now, channel, {Errc::unsupported, "the leader serves no mirror"});
  heard_at_ = now;
  is_disconnected_ = false;
  heard_cursor_ = update->mirror->cursor;
  if (is_sync) return take_sync(now, *update);
  is_outdated_ = is_outdated_ || heard_cursor_ != table_.cursor();
}

void DiscoveryMirror::take_sync(Time now, const wire::DiscoveryUpdate& update) {
  const Result<bool> is_current = table_.apply(update);
  if (!is_current) return on_failure(now, sync_, is_current.error());
  if (!*is_current) return;
  failing_since_ = time_never;
  cluster_ = update.cluster;
  rows_term_ = update.term;
  is_held_ = update.mirror && update.mirror->is_held;
  polls_.end_pass(table_.topics(), table_.take_changed_agents(), !is_held_);
}

void DiscoveryMirror::on_failure(Time now, Channel& channel, const Error& error) {
  const bool is_refusal = error.code == Errc::permission || error.code == Errc::unsupported ||
                          error.code == Errc::too_large;
  channel.next_at = now + (is_refusal ? mirror_refused_pause : mirror_retry_pause);
  const bool is_lost = error.code == Errc::closed || error.code == Errc::unreachable;
  is_disconnected_ = is_disconnected_ || is_lost;
  // A new leader answers no sync until its agents are back. The watch shows whether it lives.
  if (&channel != &sync_ || is_lost || error.code == Errc::timed_out) return;
  failing_since_ = std::min(failing_since_, is_refusal ? now - home_hold_max : now);
}

DiscoveryMirror::Effects DiscoveryMirror::work(Time now) {
  Effects effects;
  if (now >= stale_at() && waiting() > 0) polls_.stop(stale_mirror(has_leader_));
  const DiscoverySource source{
      .topics = table_.topics(),
      .projects_for = [this](const AgentId& agent) { return table_.projects_for(agent); },
      .is_known = [this](const AgentId& agent) { return table_.has(agent); },
      .cluster = cluster_,
      .held_until = is_held_ ? now + limits_.wait_max : now};
  std::ptrdiff_t budget = limits_.turn_cost_max;
  polls_.answer_due(now, source, budget, effects.answers);
  polls_.rest(now, limits_.turn_cost_max - budget);
  for (DiscoveryAnswer& answer : effects.answers) answer.pending.update.term = rows_term_;
  if (!has_leader_) return effects;

  if (!polls_.is_in_pass() && !polls_.has_due() && pass_deadline() <= now) {
    polls_.begin_pass(now, true);
    is_outdated_ = false;
  }
  if (polls_.is_in_pass() && sync_.deadline() <= now) {
    sync_.open = ++last_call_;
    effects.calls.push_back({sync_.open, table_.sync_request()});
  }
  if (watch_.deadline() <= now) {
    watch_ = {.open = ++last_call_, .next_at = now + limits_.pause};
    effects.calls.push_back(
        {watch_.open, {.cursor = heard_cursor_, .wait = mirror_watch_wait, .mirror = true}});
  }
  return effects;
}

Time DiscoveryMirror::pass_deadline() const {
  if (polls_.has_urgent()) return Time::min();
  const bool has_work = is_outdated_ || polls_.has_batched() || table_.topics().has_changes();
  return std::max(polls_.next_round(), has_work ? Time::min() : polls_.next_timer());
}

Time DiscoveryMirror::deadline() const {
  if (polls_.has_due()) return Time::min();
  const Time end = waiting() > 0 ? stale_at() : asked_at_ + limits_.wait_max;
  if (!has_leader_) return end;
  return std::min(
      {end, watch_.deadline(), polls_.is_in_pass() ? sync_.deadline() : pass_deadline()});
}

Time DiscoveryMirror::stale_at() const {
  const Time silent_at =
      heard_at_ + (has_leader_ && !is_disconnected_ ? slow_leader_max : home_hold_max);
  if (failing_since_ == time_never) return silent_at;
  return std::min(silent_at, failing_since_ + home_hold_max);
}

bool DiscoveryMirror::is_unused(Time now) const {
  return waiting() == 0 && now >= asked_at_ + limits_.wait_max;
}

}  // namespace cluster::operators
