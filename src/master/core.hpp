// The leader of one term, as a pure function of the sessions' messages, the applied commands and
// the time.
//
// A task has two log entries. Its launch is committed before the agent is told. Its end is
// committed before its resources become free, before the agent may forget it, and before the
// framework is informed. This is guaranteed because the parts act only on the events of *applied*
// commands, never on having proposed one. Everything else that they hold is lost with the leader:
// sessions, offers, the agents' reports about living tasks, and updates in progress. A new leader's
// core starts from `ClusterState` alone and does not scan the tasks: their records, and the sums of
// the resources that they hold, are sufficient.
//
// There is one core per term. It is created when all entries of earlier terms are applied, and
// `stop`ped and destroyed when the term is over. `state` must outlive it and may change only
// between calls; after each command that changes it, `applied` must be called before the next one.
//
// The core passes each input to the part that is responsible for it: sessions, agents, frameworks,
// offers, tasks. Other layers see these parts only through this class, so a change of one compiles
// nothing else again. Requests of operators' tools are in src/master/operator.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "api/model/fencing.hpp"
#include "cluster/allocator.hpp"
#include "master/live_view.hpp"
#include "master/parts/absences.hpp"
#include "master/parts/parts.hpp"
#include "master/session_peer.hpp"

namespace cluster::master {

class ReservedUse;

class OfferBook;

class Core {
 public:
  // All registered agents and frameworks count as away from now on. `absences` has what this member
  // noted before its term.
  Core(const ClusterState& state, MasterOptions options, Logger logger, std::uint64_t term,
       Timestamp, Counters counters, Absences absences = {});
  ~Core();
  Core(const Core&) = delete;
  Core& operator=(const Core&) = delete;

  void opened(Timestamp, SessionId, Lane, SessionPeer = {});
  void closed(Timestamp, SessionId, Effects&);
  void on(Timestamp, SessionId, const wire::AgentMessage&, Effects&);
  void on(Timestamp, SessionId, const wire::SchedulerMessage&, Effects&);
  // Handles a message that is not valid on its session's lane: sends the error and closes the
  // session.
  void garbage(Timestamp, SessionId, const Error&, Effects&);

  // Handles the events of one applied command. `state` must include it, and no later one.
  void applied(Timestamp, const std::vector<ClusterEvent>&, Effects&);

  void wake(Timestamp, Effects&);
  Time deadline() const;

  // Ends the term: redirects every session to `leader` and closes it.
  void stop(std::optional<Endpoint> leader, Effects&);

  // True if the agent is registered, or the framework subscribed, on a session.
  bool is_connected(const AgentId&) const;
  bool is_connected(const FrameworkId&) const;
  // Returns the address from which the agent is connected; empty if it is not.
  std::string origin_of(const AgentId&) const;
  // Sends the message. Fails with `unreachable` if the agent is away, or with `unsupported`.
  Result<void> open_relay(const AgentId&, const wire::OpenRelay&, Effects&) const;
  // Returns the framework that is subscribed, or subscribing, on a session; none if there is none.
  FrameworkId framework_of(SessionId) const;

  // See `Agents` for these.
  std::map<AgentId, std::string> held_back_agents(Timestamp) const;
  std::vector<wire::AgentProblem> problems_of(const AgentId&, Time now) const;
  AgentFence fence_of(const AgentId&, Time now) const;
  AgentProcess process_of(const AgentId&) const;
  ResourceUtilization utilization_of(const AgentId&) const;
  std::string caution(const AgentId&) const;
  bool may_have_strays(const AgentId&) const;
  VolumeReports& volume_reports();
  bool is_resuming_tasks() const;
  bool can_evict(const AgentId&) const;
  Shared<std::vector<AgentFeature>> features(const AgentId&) const;
  std::map<AgentId, Shared<std::vector<AgentFeature>>> all_features() const;

  // True if the task is being launched or has not ended.
  bool is_alive(const TaskKey&) const;
  // Returns the task's status, which includes its agent's latest report.
  TaskStatus status_of(const TaskRecord&) const;
  // Tells the agent again to kill a task.
  void repeat_kill(const TaskKey&, Effects&);
  const OfferBook& outstanding_offers() const;
  // Returns what this leader knows beyond the state. The call is cheap, however many tasks run.
  LiveView view(Timestamp);

  // The following functions are for the job scheduler of this process (src/master/jobs). It claims
  // what its tasks need at the beginning of each round of offers, and `claim_first` is called for
  // that.
  void set_first(std::function<void(Timestamp, Effects&)> claim_first);
  // `add` completes each view.
  void set_view_source(std::function<void(LiveView&)> add) { add_to_view_ = std::move(add); }
  void request_round(Timestamp, Effects&);
  void postpone_round(Duration wait = {});
  void delay_next_round(Duration);
  Allocator& allocator() { return parts_.allocator; }
  ReservedUse& reserved_use();
  // Takes back what frameworks were offered of the agent.
  void withdraw_offers(Timestamp, const AgentId&, Effects&);
  std::vector<Grant> overdue_offers(Time now) const;
  void rescind_overdue_offers(Timestamp, const AgentId&, Effects&);
  std::uint64_t offered_ports(const std::string& role, const AgentId&) const;
  void launch_claimed(Timestamp, const FrameworkId&, const AgentId&, const TaskSpec&,
                      const Account&, Effects&, const std::vector<Reservation>& reserved = {});
  void evict(const TaskKey&, const std::string& why, Effects&);

  std::uint64_t term() const { return parts_.term; }
  DiskQuotas& disk_quotas() { return parts_.disk_quotas; }
  Activity& activity() { return parts_.activity; }
  const Activity& activity() const { return parts_.activity; }
  const Counters& counters() const { return parts_.counters; }
  const Absences& absences() const { return parts_.absences; }
  Metrics metrics() const;
  const Allocator& allocator() const { return parts_.allocator; }
  // For `broken_invariant` (master/invariants.hpp).
  const Parts& parts() const { return parts_; }

 private:
  struct Owned;

  void on_event(Timestamp, const ClusterEvent&, Effects&);
  void check_timeouts(Timestamp, Effects&);

  const std::unique_ptr<Owned> owned_;  // Holds the objects to which `parts_` refers.
  const Parts& parts_;
  std::function<void(LiveView&)> add_to_view_;
  Time next_check_ = time_never;     // When to check timeouts and send pings.
  Time last_resumed_ = Time::min();  // Silence before this time is ignored.
};

}  // namespace cluster::master
