// The cluster's agents as this leader sees them: which are connected, which it waits for, and
// whether their resources may be offered.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <unordered_map>
#include <vector>

#include "api/model/fencing.hpp"
#include "master/history/agent_events.hpp"
#include "master/live_view.hpp"
#include "master/loss_policy.hpp"
#include "master/parts/agent_claims.hpp"
#include "master/parts/agent_clock.hpp"
#include "master/parts/agent_health.hpp"
#include "master/parts/parts.hpp"

namespace cluster::master {

class Agents {
 public:
  explicit Agents(const Parts& parts) : parts_(parts) {}

  // Takes the registered agents from the state. All count as away, with a full timeout to return.
  void start(Timestamp);
  // The allocator gets the agents of a large cluster in several turns, so that heartbeats go out.
  // Its sums are incomplete meanwhile, and nothing may be allocated.
  void continue_start(Timestamp);
  Time start_deadline() const { return start_continues_at_; }
  bool is_starting() const { return start_continues_at_ != time_never; }

  void on_heard(Timestamp, const AgentId&);
  void on(Timestamp, SessionId, const wire::RegisterAgentRequest&, Effects&);
  void on(Timestamp, const AgentId&, const wire::AgentCondition&, Effects&);
  void on(Timestamp, const AgentId&, const wire::LoadReport&);
  // Call it only after a quorum has confirmed this leader since the request arrived.
  void on(Timestamp, const AgentId&, const wire::LeaseRenewal&, Effects&);
  void on_clock(Timestamp, const AgentId&, WallTime theirs);
  void on_away(Timestamp, const AgentId&, Effects&);
  // The agent runs a task that has ended for the masters, or has ended it. Until then it gets no
  // others: they would share its resources, and write to the same volumes.
  void on_stray(Timestamp, const AgentId&, const TaskKey&, bool is_running, Effects&);
  // Evaluates a task's status for its agent's health.
  void on_launch_news(Timestamp, const AgentId&, const TaskKey&, const TaskStatus&, Effects&);

  // These functions handle the events of applied commands.
  void on_registered(Timestamp, const AgentId&, Effects&);
  void on_lost(Timestamp, const AgentId&, const std::string& why, Effects&);
  void on_changed(Timestamp, const AgentId&, Effects&);
  void on_schedule_changed(Timestamp, Effects&);  // The maintenance schedule has changed.
  // Ends the sessions of agents that may not be agents by now, and tells the others whether there
  // are permissions.
  void check_rights(Timestamp, Effects&);
  // The agent is told this now.
  void on_verdict(const AgentId& id, const wire::AccessVerdict& verdict) {
    agents_.at(id).told_enforced = verdict.is_enforced;
  }

  // Checks timeouts, pings and maintenance windows.
  void check(Timestamp, Effects&);
  void forgive_silence(Time until);

  // Returns the agent's session, or 0 if it is not registered on one.
  SessionId session_of(const AgentId&) const;
  // False if the agent is connected, has reported all its tasks, and runs no stray (`on_stray`).
  bool may_have_strays(const AgentId&) const;
  // Returns the agent's session even before its registration is complete.
  SessionId connection_of(const AgentId& id) const { return agents_.at(id).session; }
  // Returns what the agent supports, as it reported at its last registration. Empty for agents that
  // know no settings of tasks.
  const std::vector<AgentFeature>& features(const AgentId&) const;
  Shared<std::vector<AgentFeature>> shared_features(const AgentId&) const;
  std::map<AgentId, Shared<std::vector<AgentFeature>>> all_features() const;
  // True if the agent is connected, and can tell that a task had to make room for others.
  bool can_evict(const AgentId&) const;
  // Returns the agent's description of itself, as of its last registration.
  const std::map<std::string, std::string>& attributes(const AgentId&) const;
  // Says why a task may fail on the agent although it is offered; empty if nothing is known.
  std::string caution(const AgentId&) const;
  // Returns the registered agents of which nothing is offered because of their problems, with the
  // reasons; empty for agents that are not connected.
  std::map<AgentId, std::string> held_back(Timestamp) const;
  // Returns what keeps the agent from getting tasks, or fewer than others.
  std::vector<wire::AgentProblem> problems_of(const AgentId&, Time now) const;
  VolumeReports& volumes() { return volumes_; }
  std::size_t size() const { return agents_.size(); }
  std::size_t connected_count() const { return connected_.size(); }
  std::size_t silent_count() const { return losses_.census().silent; }
  std::size_t duplicate_count() const { return claims_.rejected_count(); }
  std::size_t disk_fault_count() const;
  bool are_losses_suspended() const { return is_suspended_; }
  // True while a `ResumeTasks` command is in progress.
  bool is_resuming_tasks() const { return resumptions_ > 0; }
  AgentFence fence_of(const AgentId&, Time now) const;
  AgentProcess process_of(const AgentId&) const;
  AgentUtilization utilization_of(const AgentId&) const;
  Metrics utilization_metrics() const;
  std::size_t expiring_certificate_count() const;
  // Converts a time in the agent's report about a task, whose record may be null.
  WallTime leader_time(Timestamp, const AgentId&, WallTime theirs, const TaskRecord*) const;
  std::int64_t clock_offset_max() const;  // In seconds, and in either direction.
  void add_to(LiveView&, Time now) const;

 private:
  struct Agent {
    SessionId session;                 // 0: away.
    std::uint64_t newest_session = 0;  // See `Sessions::drop_if_older`.
    bool reconciled = false;           // AgentRegistered was sent on `session`.
    std::optional<wire::RegisterAgentRequest> registering;  // Set while its command is in progress.
    Time heard{};         // When it was last heard, or when it went away.
    Time last_message{};  // Unlike `heard`, the end of its session does not change it.
    Time registered_at{};
    bool is_expected = false;  // It was registered when this term began, and has not come yet.
    bool losing = false;       // A LoseAgent command is in progress.
    AgentHealth health;
    // The last reports of the tasks that count as not ready until its disk works.
    std::map<TaskKey, TaskStatus> unready_for_disk;
    AgentProcess process;
    AgentClock clock;
    std::optional<Shared<wire::LoadReport>> load;   // None: it has never reported any.
    Shared<std::vector<AgentFeature>> features;     // As of its last registration.
    std::map<std::string, std::string> attributes;  // The same.
    bool is_held_back = false;  // None of its resources are offered, because of its health.
    bool has_caution = false;   // Others are preferable, as of the last `health_changed`.
    std::set<TaskKey> strays;   // See `on_stray`.
    // Whether there are permissions, as the agent was told. None: it did not ask on this session.
    std::optional<bool> told_enforced;
    Claimant claimant;  // The process on `session`.
    // These describe its last return from being unreachable: see `awaits_neighbours`.
    WallTime lost_at{};
    Time awaits_until = Time::min();
    bool is_awaiting = false;
    bool is_down = false;  // Its machine is down for maintenance, as of the last `set_offered`.
  };

  struct Refusal {
    Time at{};
    wire::AgentProblem problem{};
  };

  void health_changed(Timestamp, const AgentId&, Effects&);
  void add_to_allocator(const AgentRecord&);
  void set_active(const AgentId&, bool is_active);
  // Offers the agent's free resources if it is connected and in service; otherwise stops offering
  // them.
  void set_offered(Timestamp, const AgentId&);

  // agents_registration.cpp
  // Returns why the process may not take the place of whoever has its id.
  std::optional<Error> refusal_of_claim(Timestamp, const wire::RegisterAgentRequest&,
                                        const Claimant&);
  // Proposes what must precede the registration of a new session.
  void prepare_registration(Timestamp, Agent&, Effects&);
  void propose_registration(Timestamp, const Agent&, Effects&);
  void complete_registration(Timestamp, const AgentId&, Effects&);
  void on_registration_refused(Timestamp, SessionId, const AgentId&, const std::string& why,
                               Effects&);
  void forget_refusals(Time now);
  void on_outdated(Timestamp, const AgentId&);

  // agents_disks.cpp
  void check_disk(Timestamp, const AgentId&, Agent&, Effects&);

  // agents_fencing.cpp
  void forget_leases(Time now);

  // agents_silence.cpp
  bool is_silent(const Agent&, Time now) const;
  bool may_await_admission(const Agent&, Time now) const;
  bool should_answer_probes(const AgentId&, Time now) const;
  void take_census(Timestamp);
  void check_silence(Timestamp, Effects&);
  // Declares those unreachable that were still overdue at the time of this check.
  void lose_overdue(Timestamp checked, std::span<const AgentId>, Effects&);
  void check_suspended(Timestamp, Effects&);
  void check_unreachable(Timestamp, Effects&);
  bool awaits_neighbours(const Agent&, Time now) const;
  void check_returned(Timestamp);
  std::vector<wire::AgentProblem> problems_of(const AgentId&, const Agent&, Time now) const;

  // agents_maintenance.cpp
  void check_maintenance(Timestamp, Effects&);

  // agents_load.cpp
  bool may_reclaim(const AgentId&) const;
  void pass_estimate(const AgentId&);

  // agents_restore.cpp
  void await_volume_reports(Time now);
  void check_volume_reports(Time now);

  const Parts& parts_;
  std::map<AgentId, Agent> agents_;
  // The sessions of the reconciled agents. They are looked up for each task that is listed.
  std::unordered_map<AgentId, SessionId> connected_;
  // No valid lease began after the time of its agent here, or else after the start of this term.
  std::map<AgentId, Time> leased_at_;
  Time started_at_{};
  Time start_continues_at_ = time_never;
  AgentId next_started_;
  Time admitted_at_ = Time::min();       // When an expected agent last came.
  std::map<AgentId, Refusal> refusals_;  // These have just tried to register.
  VolumeReports volumes_;
  // After a restore, reports are awaited until these times.
  Time known_agents_due_ = Time::min();
  Time unknown_agents_due_ = Time::min();
  AgentEvents events_{parts_.state};
  Shared<std::vector<AgentFeature>> last_features_;  // Most agents have the same, and share them.
  AgentClaims claims_{parts_.options.agent_timeout};
  std::set<AgentId> changing_holders_;  // Their new holders are being committed.
  LossPolicy losses_{parts_.options};
  bool is_suspended_ = false;  // As of the last check.
  std::size_t resumptions_ = 0;
  // Checks that read many tasks continue here.
  AgentId next_suspended_;
  TaskId next_lost_;
};

}  // namespace cluster::master
