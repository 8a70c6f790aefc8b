#include "agentlib/master_link.hpp"

#include <algorithm>
#include <utility>

namespace cluster::agentlib {

namespace {

constexpr int silent_pings_max = 5;
// A home that takes over may be silent for a while, and `HomeChoice` watches it meanwhile.
constexpr int held_timeouts_max = 6;
// A refusal needs a person to act; frequent retries would only fill logs.
constexpr Duration refused_pause = std::chrono::seconds(5);

}  // namespace

MasterLink::MasterLink(LinkOptions options, Time now)
    : options_(std::move(options)),
      finder_({.candidates = options_.masters,
               .pause_min = options_.retry_min,
               .pause_max = options_.retry_max,
               .starts_anywhere = true},
              options_.seed),
      deadline_(now),
      problem_("it has not reached a master yet") {
  if (!options_.masters.empty()) return;
  state_ = State::over;
  deadline_ = time_never;
  problem_ = "it has no masters";
}

bool MasterLink::on_open(Time now, LinkId link) {
  if (link != link_ || (state_ != State::dialing && state_ != State::held)) return false;
  state_ = State::registering;
  if (unreached_leader_ == target_) unreached_leader_.reset();
  deadline_ = now + options_.register_timeout;
  problem_ = "the master at " + to_string(target_) + " has not answered yet";
  return true;
}

void MasterLink::on_close(Time now, LinkId link, const Error& why) {
  if (link != link_ || state_ == State::over) return;
  problem_ = "no session with the master at " + to_string(target_) + ": " + why.message();
  if (state_ != State::dialing && why.code == Errc::timed_out) silent_home_ = target_;
  if (state_ != State::dialing || why.code != Errc::overloaded)
    return wait(now, finder_.on_failure(target_));
  // A busy leader was reached, and any other master would only name it again.
  wait(now, options_.retry_min);
  if (unreached_leader_ == target_) unreached_leader_.reset();
}

void MasterLink::on_hold(Time now, LinkId link, const Endpoint& home) {
  if (!link || link != link_) return;
  // If the new home fails too, the search must not return to the earlier one first.
  if (home != target_) finder_.on_failure(target_);
  state_ = State::held;
  link_ = LinkId(++links_);
  target_ = home;
  deadline_ = now + options_.register_timeout * held_timeouts_max;
  problem_ = "the master at " + to_string(target_) + " waits for a leader";
}

void MasterLink::on_registered(Time now, Duration ping_interval) {
  if (state_ != State::registering && state_ != State::registered) return;
  state_ = State::registered;
  silence_max_ = std::max<Duration>(ping_interval, std::chrono::milliseconds(100)) *
                 static_cast<Duration::rep>(silent_pings_max);
  finder_.on_served(target_);
  problem_.clear();
  named_leader_.reset();
  unreached_leader_.reset();
  deadline_ = now + silence_max_;
}

void MasterLink::on_redirect(Time now, const wire::AgentRedirect& redirect, Effects& effects) {
  named_leader_ = redirect.leader;
  const bool is_named = redirect.leader && !redirect.leader->host.empty();
  problem_ = "the master at " + to_string(target_) +
             (is_named ? " names " + to_string(*redirect.leader) + " as the leader"
                       : " knows no leader at present");
  retry(now, finder_.on_redirect(target_, redirect.leader), effects);
}

void MasterLink::on_refused(Time now, std::string why, Effects& effects) {
  problem_ = std::move(why);
  retry(now, std::max(finder_.on_failure(target_), refused_pause), effects);
}

void MasterLink::on_outdated(Time now, Effects& effects) {
  problem_ = "the master at " + to_string(target_) + " has been replaced and does not know it yet";
  retry(now, finder_.on_failure(target_), effects);
}

void MasterLink::on_heard(Time now) {
  if (state_ == State::registered) deadline_ = now + silence_max_;
}

void MasterLink::keep_until(Time until) {
  if (link_ && state_ != State::dialing) deadline_ = std::max(deadline_, until);
}

void MasterLink::on_time(Time now, Effects& effects) {
  if (now < deadline_) return;
  switch (state_) {
    case State::waiting:
      state_ = State::dialing;
      link_ = LinkId(++links_);
      target_ = finder_.next();
      if (std::exchange(silent_home_, std::nullopt) == target_) target_ = finder_.next();
      deadline_ = now + options_.register_timeout;
      effects.now.push_back(Dial{.link = link_, .master = target_});
      return;
    case State::dialing:
    case State::held:
    case State::registering:
      problem_ = "the master at " + to_string(target_) + " did not answer in time";
      return retry(now, finder_.on_failure(target_), effects);
    case State::registered:
      problem_ = "the master at " + to_string(target_) + " fell silent";
      return retry(now, finder_.on_failure(target_), effects);
    case State::over: return;
  }
}

void MasterLink::quit(Effects& effects) {
  // This closes the link in order, so that messages queued before it are still sent.
  if (link_) effects.then.push_back(Hang{.link = link_});
  link_ = LinkId();
  state_ = State::over;
  deadline_ = time_never;
  problem_ = "it was stopped";
}

void MasterLink::retry(Time now, Duration pause, Effects& effects) {
  if (link_) effects.now.push_back(Hang{.link = link_});
  wait(now, pause);
}

void MasterLink::wait(Time now, Duration pause) {
  if (state_ == State::dialing && named_leader_ == target_) unreached_leader_ = target_;
  state_ = State::waiting;
  link_ = LinkId();
  deadline_ = now + pause;
}

}  // namespace cluster::agentlib
