#include "api/scheduler/client_core.hpp"

#include <algorithm>

#include "base/check.hpp"
#include "base/task/framework_names.hpp"

namespace cluster::scheduler {

namespace {

// A master that sends no interval, or an absurd one, must not make every second look like silence.
constexpr Duration ping_interval_min = std::chrono::milliseconds(50);
constexpr Duration ping_interval_max = std::chrono::minutes(1);

}  // namespace

ClientCore::ClientCore(SchedulerOptions options, std::uint64_t seed, Logger logger,
                       ClientLimits limits)
    : options_(std::move(options)),
      limits_(limits),
      logger_(std::move(logger)),
      finder_({.candidates = options_.masters,
               .pause_min = limits.backoff_min,
               .pause_max = limits.backoff_max,
               .follows_redirects = limits.follow_leader},
              seed) {
  CLUSTER_CHECK(!options_.masters.empty(), "a client needs a master to dial");
  framework_ = options_.framework;
}

void ClientCore::start(Time now, ClientEffects& effects) { dial(now, effects); }

Time ClientCore::deadline() const {
  if (state_ == State::ended) return time_never;
  return teardown_until_ ? std::min(wake_at_, *teardown_until_) : wake_at_;
}

void ClientCore::on_time(Time now, ClientEffects& effects) {
  if (state_ == State::ended) return;
  if (teardown_until_ && now >= *teardown_until_) {
    effects.now.emplace_back(Hangup{});
    return end(Error{Errc::timed_out, "no master took the removal of the framework in time",
                     Outcome::maybe},
               effects);
  }
  if (now < wake_at_) return;
  switch (state_) {
    case State::resting: return dial(now, effects);
    case State::dialing:
    case State::subscribing:
      effects.now.emplace_back(Hangup{});
      return lose_session(now, Error{Errc::timed_out, "the master did not answer in time"},
                          effects);
    case State::subscribed:
      effects.now.emplace_back(Hangup{});
      return lose_session(now, Error{Errc::unreachable, "the master has fallen silent"}, effects);
    case State::ended: return;
  }
}

void ClientCore::on(Time now, const SessionInput& input, ClientEffects& effects) {
  if (state_ == State::ended || state_ == State::resting) return;  // There is no session.
  if (std::holds_alternative<SessionOpened>(input)) {
    if (state_ != State::dialing) return;
    state_ = State::subscribing;
    const FrameworkId id(framework_id_in(options_.project, framework_.value()));
    effects.now.emplace_back(Send{wire::Subscribe{.framework = id,
                                                  .name = options_.name,
                                                  .role = options_.role,
                                                  .failover_timeout = options_.failover_timeout,
                                                  .token = options_.token,
                                                  .offer_size = options_.offer_size}});
  } else if (const auto* said = std::get_if<SessionMessage>(&input)) {
    receive(now, said->message, effects);
  } else {
    lose_session(now, std::get<SessionClosed>(input).why, effects);
  }
}

void ClientCore::dial(Time now, ClientEffects& effects) {
  master_ = finder_.next();
  ++counts_.dials;
  state_ = State::dialing;
  wake_at_ = now + limits_.answer_timeout;
  effects.now.emplace_back(Dial{master_});
}

void ClientCore::lose_session(Time now, const Error& why, ClientEffects& effects) {
  end_session(now + finder_.on_failure(master_), why, effects);
}

void ClientCore::end_session(Time dial_at, const Error& why, ClientEffects& effects) {
  const bool was_subscribed = state_ == State::subscribed;
  offers_.clear();
  state_ = State::resting;
  wake_at_ = dial_at;
  if (!was_subscribed) return;
  ++counts_.disconnections;
  logger_.info("disconnected", "framework", framework_, "why", why.message());
  tell(TellDisconnected{why}, effects);
  if (std::exchange(is_asking_why_, false)) explain(effects);
}

void ClientCore::receive(Time now, const wire::SchedulerMessage& message, ClientEffects& effects) {
  if (const auto* redirect = message.get_if<wire::SchedulerRedirect>()) {
    return follow(now, *redirect, effects);
  }
  if (const auto* error = message.get_if<wire::SchedulerError>()) {
    return fail(now, *error, effects);
  }
  if (const auto* subscribed = message.get_if<wire::Subscribed>()) {
    return become_subscribed(now, *subscribed, effects);
  }
  // Other messages have no meaning before the subscription.
  if (state_ != State::subscribed) return;
  wake_at_ = now + silence_max_;
  if (message.is<wire::SchedulerPing>()) {
    effects.now.emplace_back(Send{wire::SchedulerPong{}});
  } else if (const auto* offers = message.get_if<wire::Offers>()) {
    take_offers(*offers, effects);
  } else if (const auto* rescind = message.get_if<wire::Rescind>()) {
    take_rescind(*rescind, effects);
  } else if (const auto* update = message.get_if<wire::Update>()) {
    take_update(*update, effects);
  } else if (const auto* sent = message.get_if<wire::ExecutorMessage>()) {
    tell(TellMessage{sent->executor, sent->data}, effects);
  } else if (const auto* explained = message.get_if<wire::Explained>()) {
    is_asking_why_ = false;
    tell(TellExplained{explained->why}, effects);
  }
}

void ClientCore::follow(Time now, const wire::SchedulerRedirect& redirect, ClientEffects& effects) {
  const Duration pause = finder_.on_redirect(master_, redirect.leader);
  effects.now.emplace_back(Hangup{});
  end_session(now + pause, Error{Errc::no_leader, "the master does not lead any more"}, effects);
  if (pause == Duration{}) dial(now, effects);
}

void ClientCore::become_subscribed(Time now, const wire::Subscribed& answer,
                                   ClientEffects& effects) {
  if (state_ != State::subscribing) return;
  // A master that was replaced without knowing it would report running tasks as lost.
  if (answer.term < term_) {
    effects.now.emplace_back(Hangup{});
    return lose_session(now, Error{Errc::no_leader, "the master has been replaced"}, effects);
  }
  term_ = answer.term;
  const bool resumed = !framework_.empty();
  framework_ = answer.framework;
  state_ = State::subscribed;
  silence_max_ =
      std::clamp(answer.ping_interval, ping_interval_min, ping_interval_max) * limits_.silent_pings;
  wake_at_ = now + silence_max_;
  finder_.on_served(master_);
  ++counts_.subscriptions;
  logger_.info("subscribed", "framework", framework_, "term", answer.term, "resumed", resumed);
  if (teardown_until_) {
    effects.now.emplace_back(Send{wire::Teardown{}});
    return;
  }
  tell(TellSubscribed{framework_, resumed}, effects);
  repeat_what_is_remembered(effects);
}

void ClientCore::repeat_what_is_remembered(ClientEffects& effects) {
  if (suppressed_) {
    effects.now.emplace_back(Send{wire::Suppress{}});
  } else if (revive_due_) {
    effects.now.emplace_back(Send{wire::Revive{}});
  }
  revive_due_ = false;
  for (const TaskId& task : kills_) effects.now.emplace_back(Send{wire::Kill{task}});

  // Tasks of an accept that was sent on a broken session may or may not have arrived, so ask about
  // them.
  reconcile_due_.insert(launching_.begin(), launching_.end());
  if (std::exchange(reconcile_all_due_, false)) effects.now.emplace_back(Send{wire::Reconcile{}});
  if (!reconcile_due_.empty()) {
    effects.now.emplace_back(Send{wire::Reconcile{{reconcile_due_.begin(), reconcile_due_.end()}}});
    reconcile_due_.clear();
  }
}

void ClientCore::fail(Time now, const wire::SchedulerError& refusal, ClientEffects& effects) {
  if (!refusal.fatal) {
    if (state_ == State::subscribed) wake_at_ = now + silence_max_;
    return tell(TellError{refusal.error, false}, effects);
  }
  effects.now.emplace_back(Hangup{});
  // If a framework that is being torn down is refused for good, it is already gone.
  if (teardown_until_) return end(std::nullopt, effects);
  logger_.warning("framework ended", "framework", framework_, "why", refusal.error.message());
  tell(TellError{refusal.error, true}, effects);
  end(refusal.error, effects);
}

void ClientCore::end(std::optional<Error> error, ClientEffects& effects) {
  state_ = State::ended;
  wake_at_ = time_never;
  teardown_until_.reset();
  effects.now.emplace_back(ClientTell{TellEnded{std::move(error)}});
}

// During the teardown, the framework is notified only of its end.
void ClientCore::tell(ClientTell what, ClientEffects& effects) {
  if (!teardown_until_) effects.now.emplace_back(std::move(what));
}

Metrics ClientCore::metrics() const {
  const auto counter = [](std::string name, std::string help, std::uint64_t value) {
    return Metric{std::move(name), std::move(help), Metric::Kind::counter,
                  static_cast<double>(value)};
  };
  return {
      counter("cluster_scheduler_dials_total", "Sessions tried.", counts_.dials),
      counter("cluster_scheduler_subscriptions_total", "Subscriptions that a master accepted.",
              counts_.subscriptions),
      counter("cluster_scheduler_disconnections_total", "Sessions lost after the subscription.",
              counts_.disconnections),
      counter("cluster_scheduler_offers_total", "Offers received.", counts_.offers),
      counter("cluster_scheduler_tasks_total", "Tasks sent to be launched.", counts_.tasks),
      counter("cluster_scheduler_tasks_dropped_total",
              "Tasks dropped because their offers were not valid.", counts_.dropped),
      counter("cluster_scheduler_updates_total", "Updates passed to the framework.",
              counts_.updates),
      counter("cluster_scheduler_updates_repeated_total", "Updates received again.",
              counts_.repeated_updates),
      Metric{"cluster_scheduler_subscribed", "1 while the framework is subscribed.",
             Metric::Kind::gauge, is_subscribed() ? 1.0 : 0.0},
  };
}

}  // namespace cluster::scheduler
