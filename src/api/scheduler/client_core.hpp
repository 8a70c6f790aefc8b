// The core of the scheduler client: one framework's session with the leading master. It decides
// when to dial which master, what survives a failover, and which updates are new. It owns no socket
// and no clock.
//
//   resting -> dialing -> subscribing -> subscribed -> (session lost) -> resting ...    ended
//
// Offers get new ids here: a master's offer ids mean nothing to the next master, so an id from an
// earlier session must be recognized as stale and must not match another offer.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <variant>
#include <vector>

#include "api/wire/scheduler_messages.hpp"
#include "cluster/logger.hpp"
#include "cluster/metrics.hpp"
#include "cluster/scheduler.hpp"
#include "runtime/leader_finder.hpp"

namespace cluster::scheduler {

// The framework's calls.
struct AcceptCall {
  std::vector<OfferId> offers;
  std::vector<TaskSpec> tasks;
  Duration refuse{};
  friend bool operator==(const AcceptCall&, const AcceptCall&) = default;
};
struct DeclineCall {
  std::vector<OfferId> offers;
  Duration refuse{};
  friend bool operator==(const DeclineCall&, const DeclineCall&) = default;
};
struct SuppressCall {
  friend bool operator==(const SuppressCall&, const SuppressCall&) = default;
};
struct ReviveCall {
  friend bool operator==(const ReviveCall&, const ReviveCall&) = default;
};
struct KillCall {
  TaskId task;
  friend bool operator==(const KillCall&, const KillCall&) = default;
};
struct ReconcileCall {
  std::vector<TaskId> tasks;
  friend bool operator==(const ReconcileCall&, const ReconcileCall&) = default;
};
struct AcknowledgeCall {
  TaskId task;
  std::uint64_t sequence = 0;
  friend bool operator==(const AcknowledgeCall&, const AcknowledgeCall&) = default;
};
struct SendCall {  // Sends bytes to an executor.
  TaskId executor;
  Bytes data;
  friend bool operator==(const SendCall&, const SendCall&) = default;
};
struct ExplainCall {
  friend bool operator==(const ExplainCall&, const ExplainCall&) = default;
};
struct StopCall {
  friend bool operator==(const StopCall&, const StopCall&) = default;
};
struct TeardownCall {
  friend bool operator==(const TeardownCall&, const TeardownCall&) = default;
};
using ClientCall =
    std::variant<AcceptCall, DeclineCall, SuppressCall, ReviveCall, KillCall, ReconcileCall,
                 AcknowledgeCall, SendCall, ExplainCall, StopCall, TeardownCall>;

// Events of the one session that the driver keeps for the core.
struct SessionOpened {};
struct SessionMessage {
  wire::SchedulerMessage message;
};
struct SessionClosed {  // Closed by the peer, by the network, or because of an invalid message.
  Error why;
};
using SessionInput = std::variant<SessionOpened, SessionMessage, SessionClosed>;

// Notifications for the framework.
struct TellSubscribed {
  FrameworkId framework;
  bool resumed = false;
  friend bool operator==(const TellSubscribed&, const TellSubscribed&) = default;
};
struct TellDisconnected {
  Error why;
  friend bool operator==(const TellDisconnected&, const TellDisconnected&) = default;
};
struct TellOffers {
  std::vector<SchedulerOffer> offers;
  friend bool operator==(const TellOffers&, const TellOffers&) = default;
};
struct TellRescind {
  OfferId offer;
  friend bool operator==(const TellRescind&, const TellRescind&) = default;
};
struct TellUpdate {
  TaskStatus status;
  friend bool operator==(const TellUpdate&, const TellUpdate&) = default;
};
struct TellMessage {  // An executor has sent bytes.
  TaskId executor;
  Bytes data;
  friend bool operator==(const TellMessage&, const TellMessage&) = default;
};
struct TellExplained {  // Answers all pending `ExplainCall`s.
  std::string why;
  friend bool operator==(const TellExplained&, const TellExplained&) = default;
};
struct TellError {
  Error error;
  bool fatal = false;
  friend bool operator==(const TellError&, const TellError&) = default;
};
struct TellEnded {  // Always the last notification: stopped, torn down, or after a fatal error.
  std::optional<Error> error;
  friend bool operator==(const TellEnded&, const TellEnded&) = default;
};
using ClientTell = std::variant<TellSubscribed, TellDisconnected, TellOffers, TellRescind,
                                TellUpdate, TellMessage, TellExplained, TellError, TellEnded>;

struct Dial {
  Endpoint endpoint;
  friend bool operator==(const Dial&, const Dial&) = default;
};
struct Hangup {
  friend bool operator==(const Hangup&, const Hangup&) = default;
};
struct Send {
  wire::SchedulerMessage message;
  friend bool operator==(const Send&, const Send&) = default;
};

// A framework's client stores nothing on disk, so all its effects are performed immediately and in
// order.
struct ClientEffects {
  using Action = std::variant<Dial, Hangup, Send, ClientTell>;
  std::vector<Action> now;
};

struct ClientLimits {
  Duration backoff_min = std::chrono::milliseconds(100);
  Duration backoff_max = std::chrono::seconds(2);
  Duration answer_timeout = std::chrono::seconds(5);  // The time from dialing to the subscription.
  Duration teardown_timeout = std::chrono::seconds(10);
  // The master counts as gone after this many ping intervals without a message.
  int silent_pings = 5;
  std::size_t kills_max = 10'000;  // Kills are remembered until their tasks have ended.
  std::size_t ended_max = 10'000;  // Ended tasks are remembered to recognize repeated updates.
  // If false, only the given masters are dialed and redirects are not followed.
  bool follow_leader = true;
};

class ClientCore {
 public:
  // `options` must be valid and contain at least one master.
  ClientCore(SchedulerOptions options, std::uint64_t seed, Logger logger, ClientLimits limits = {});

  void start(Time now, ClientEffects&);
  void on(Time now, const SessionInput&, ClientEffects&);
  void on(Time now, WallTime wall, const ClientCall&, ClientEffects&);
  void on_time(Time now, ClientEffects&);  // Call it at `deadline`; an earlier call is harmless.
  Time deadline() const;

  bool is_ended() const { return state_ == State::ended; }
  bool is_subscribed() const { return state_ == State::subscribed; }
  Metrics metrics() const;

 private:
  enum class State : std::uint8_t { resting, dialing, subscribing, subscribed, ended };

  // The updates about one task that this client has received.
  struct Reported {
    std::uint64_t shown = 0;  // The highest sequence number reported to the framework.
    std::uint64_t acknowledged = 0;
    bool over = false;  // The end of the task has been reported.
  };

  // client_core.cpp: finds and keeps a master.
  void dial(Time now, ClientEffects&);
  void lose_session(Time now, const Error& why, ClientEffects&);  // The master has failed.
  void end_session(Time dial_at, const Error& why, ClientEffects&);
  void receive(Time now, const wire::SchedulerMessage&, ClientEffects&);
  void follow(Time now, const wire::SchedulerRedirect&, ClientEffects&);
  void become_subscribed(Time now, const wire::Subscribed&, ClientEffects&);
  void repeat_what_is_remembered(ClientEffects&);
  void fail(Time now, const wire::SchedulerError&, ClientEffects&);
  void end(std::optional<Error>, ClientEffects&);

  // client_calls.cpp: handles offers, tasks and updates.
  void take_offers(const wire::Offers&, ClientEffects&);
  void take_rescind(const wire::Rescind&, ClientEffects&);
  void take_update(const wire::Update&, ClientEffects&);
  void accept(WallTime wall, const AcceptCall&, ClientEffects&);
  void decline(const DeclineCall&, ClientEffects&);
  void kill(const KillCall&, ClientEffects&);
  void reconcile(const ReconcileCall&, ClientEffects&);
  void explain(ClientEffects&);
  void acknowledge(const AcknowledgeCall&, ClientEffects&);
  void send(const SendCall&, ClientEffects&);
  void teardown(Time now, ClientEffects&);
  std::vector<OfferId> use_offers(const std::vector<OfferId>&);
  void remember_end(const TaskId&);
  void tell(ClientTell, ClientEffects&);

  SchedulerOptions options_;
  ClientLimits limits_;
  Logger logger_;
  runtime::LeaderFinder finder_;

  State state_ = State::resting;
  // When the state times out: dial again, stop waiting for a response, or declare the master
  // silent.
  Time wake_at_ = time_never;
  Duration silence_max_{};  // Used only while subscribed.
  Endpoint master_;         // The master that was dialed last.
  FrameworkId framework_;
  std::uint64_t term_ = 0;  // The latest term in which it was subscribed.
  std::optional<Time> teardown_until_;

  std::map<OfferId, OfferId> offers_;  // Maps our ids to the master's.
  std::uint64_t next_offer_ = 1;
  bool is_asking_why_ = false;
  bool suppressed_ = false;
  bool revive_due_ = false;
  bool reconcile_all_due_ = false;
  std::set<TaskId> reconcile_due_;
  std::set<TaskId> launching_;  // Accepted tasks without any update yet.
  std::set<TaskId> kills_;
  std::map<TaskId, Reported> reported_;
  std::deque<TaskId> ended_;  // The tasks of `reported_` that have ended, oldest first.

  struct Counts {
    std::uint64_t subscriptions = 0;
    std::uint64_t disconnections = 0;
    std::uint64_t dials = 0;
    std::uint64_t offers = 0;
    std::uint64_t tasks = 0;
    std::uint64_t dropped = 0;
    std::uint64_t updates = 0;
    std::uint64_t repeated_updates = 0;
  } counts_;
};

}  // namespace cluster::scheduler
