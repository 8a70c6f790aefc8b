// The cluster's frameworks as this leader sees them: which are subscribed, which it waits for,
// their calls, and the updates of their tasks until they are acknowledged.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "master/live_view.hpp"
#include "master/parts/parts.hpp"
#include "master/parts/update_stream.hpp"

namespace cluster::master {

class Frameworks {
 public:
  explicit Frameworks(const Parts& parts) : parts_(parts) {}

  // Takes the frameworks from the state. All count as away, with at least an agent's timeout to
  // return.
  void start(Timestamp);

  void on(Timestamp, SessionId, const wire::Subscribe&, Effects&);
  // Handles any other call of a subscribed framework.
  void on(Timestamp, const FrameworkId&, const wire::SchedulerMessage&, Effects&);
  // Passes an executor's message on to its framework.
  void on(const AgentId&, const wire::AgentExecutorMessage&, Effects&);
  void on_away(Timestamp, const FrameworkId&, Effects&);

  // These functions handle the events of applied commands.
  void on_registered(Timestamp, const FrameworkId&, Effects&);
  void on_removed(Timestamp, const FrameworkId&, Effects&);
  void on_disconnected(Timestamp, const FrameworkId&, Effects&);

  // Ends the sessions of frameworks whose callers lack the right by now.
  void check_rights(Timestamp, Effects&);
  // True if the cluster is shared, and the framework's caller lacks it.
  bool lacks_host_right(const FrameworkId&) const;
  // Returns why the framework may not launch a task with these settings; "" if it may.
  std::string refusal_of_launch(const FrameworkId&, const TaskSettings&) const;
  const Caller& caller_of(const FrameworkId& id) const { return frameworks_.at(id).caller; }
  const std::string& role_of(const FrameworkId& id) const { return frameworks_.at(id).role; }
  bool leaves_revocable(const FrameworkId& id) const {
    const auto known = frameworks_.find(id);
    return known != frameworks_.end() && known->second.leaves_revocable;
  }

  // Checks timeouts and sends pings.
  void check(Timestamp, Effects&);
  void forgive_silence(Time until);

  // Returns false if too many launches of this framework are already being committed.
  bool begin_launch(const FrameworkId&);
  // Called when a launch is committed or refused. Returns false if the framework no longer exists.
  bool end_launch(const FrameworkId&);

  // Queues an update, which is sent until the framework acknowledges it.
  void queue_update(const TaskKey&, TaskStatus, Effects&);
  // Sends an update outside of the task's stream. It has no sequence number and needs no
  // acknowledgement.
  void notify(Timestamp, const TaskKey&, TaskState, std::string reason, std::string message,
              Effects&);
  void refuse_call(const FrameworkId&, Errc, std::string why, Effects&);

  // Returns the framework's session, or 0 if it is not subscribed on one.
  SessionId session_of(const FrameworkId&) const;
  std::size_t size() const { return frameworks_.size(); }
  std::size_t connected_count() const;
  void add_to(LiveView&) const;

 private:
  struct Framework {
    SessionId session;
    std::uint64_t newest_session = 0;  // See `Sessions::drop_if_older`.
    bool subscribed = false;           // Subscribed was sent on `session`.
    bool removing = false;             // A RemoveFramework command is in progress.
    bool is_caught_up = false;         // `streams` includes the ends of earlier terms.
    bool disconnecting = false;        // A DisconnectFramework command is in progress.
    Time away_since{};
    Time away_until = time_never;  // The framework is removed at this time.
    std::size_t launches = 0;      // Number of launches in progress.
    std::string role;
    bool takes_reserved = false;
    bool leaves_revocable = false;
    OfferSize offer_size{};
    Caller shown;   // With its token.
    Caller caller;  // As the token describes it.
    WallTime token_ends = WallTime::max();
    std::map<TaskId, UpdateStream> streams;
    std::optional<FrameworkRecord> registering;  // Set while its command is in progress.
  };

  FrameworkId new_id(std::string_view project);
  // Continues a subscription that is admitted, and has its team's id and role.
  void subscribe(Timestamp, SessionId, const wire::Subscribe&, Caller shown, Caller, Effects&);
  Result<Caller> identified(Timestamp, const Caller& shown) const;
  // Like `admit`, but first gives the call the project and the role of the caller's team.
  Result<Caller> admit_to_team(Timestamp, const Caller& shown, wire::Subscribe&) const;
  // Identifies the caller. Fails with `permission` if it may not run this framework in this role.
  Result<Caller> admit(Timestamp, const Caller& shown, const FrameworkId&,
                       const std::string& role) const;
  void set_caller(Framework&, Caller shown, Caller caller) const;
  void complete_subscription(Timestamp, const FrameworkId&, Effects&);
  void on_registration_refused(Timestamp, const FrameworkId&, const std::string& why, Effects&);
  // Takes the session and the offers away. Unlike `on_away`, it starts no failover timeout.
  void disconnect(Timestamp, const FrameworkId&, Effects&);
  void remove(Timestamp, const FrameworkId&, Effects&);
  void kill(Timestamp, const TaskKey&, Effects&);
  // Passes a message on to an executor. It is lost while the executor or its agent is away.
  void pass_on(const FrameworkId&, const wire::ExecutorMessage&, Effects&);
  void reconcile(Timestamp, const FrameworkId&, const wire::Reconcile&, Effects&);
  // Ends the session with a fatal SchedulerError.
  void end_session(Timestamp, SessionId, Errc, std::string why, Effects&);
  void send_next(const TaskKey&, UpdateStream&, Effects&);
  void acknowledge(const TaskKey&, std::uint64_t sequence, Effects&);

  const Parts& parts_;
  std::map<FrameworkId, Framework> frameworks_;
  std::uint64_t last_number_ = 0;  // Number in the last id that this leader created.
};

}  // namespace cluster::master
