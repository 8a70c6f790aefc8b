#include "master/operator/catch_up_gate.hpp"

#include <algorithm>
#include <utility>

namespace cluster::operators {
namespace {

constexpr Duration catch_up_time_max = std::chrono::seconds(5);

Error not_caught_up(const Error& why) {
  const bool has_leader = why.code != Errc::no_leader;
  return {has_leader ? Errc::unreachable : Errc::no_leader,
          "this master cannot catch up, so it does not know the permissions: " + why.context,
          Outcome::not_applied};
}

}  // namespace

CatchUpGate::CatchUpGate(runtime::Host& host, Log& log) : host_(host), log_(log) {
  log_.watch_leadership(lifeline_.guard([this](const Leadership&) { has_caught_up_ = false; }));
  catch_up([this](const Result<void>&) {
    is_starting_ = false;
    for (const auto& then : std::exchange(after_start_, {})) then();
  });
}

void CatchUpGate::after_start(std::function<void()> then) {
  if (!is_starting_) return then();
  after_start_.push_back(std::move(then));
}

void CatchUpGate::catch_up(std::function<void(const Result<void>&)> then) {
  waiters_.push_back({.until = host_.now() + catch_up_time_max, .then = std::move(then)});
  ask_log();
}

void CatchUpGate::ask_log() {
  if (is_asking_ || waiters_.empty()) return;
  is_asking_ = true;
  // A timeout of zero would mean the log's own.
  const Duration left = std::max<Duration>(waiters_.front().until - host_.now(), Duration(1));
  log_.read_barrier({.timeout = left}).then(lifeline_.guard([this](const Result<Position>& end) {
    on_answer(end);
  }));
}

void CatchUpGate::on_answer(const Result<Position>& end) {
  is_asking_ = false;
  has_caught_up_ = end && log_.leadership().leader;
  const Result<void> result = end ? Result<void>() : not_caught_up(end.error());
  const bool is_late =
      !end && (end.error().code == Errc::timed_out || end.error().code == Errc::no_leader);
  // The first waiter's time is over in any case. Those that came later may still have some.
  std::vector<Waiter> ended;
  while (!waiters_.empty() &&
         (!is_late || ended.empty() || waiters_.front().until <= host_.now())) {
    ended.push_back(std::move(waiters_.front()));
    waiters_.pop_front();
  }
  for (const Waiter& waiter : ended) waiter.then(result);
  ask_log();
}

}  // namespace cluster::operators
