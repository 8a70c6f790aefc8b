// The job scheduler's view of each instance of each unfinished job, indexed so that the cost of an
// event does not depend on the size of the job. Everything here is derived from the registry,
// except launches in progress and the lengths of pauses; a new leader builds its own.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <unordered_map>
#include <utility>
#include <vector>

#include "api/rules/job_names.hpp"
#include "master/jobs/instance_list.hpp"
#include "master/jobs/waiting_jobs.hpp"
#include "master/state/cluster_state.hpp"

namespace cluster::jobs {

struct InstanceRef {
  JobId job;
  std::uint32_t stage = 0;
  std::uint32_t index = 0;
  friend bool operator==(const InstanceRef&, const InstanceRef&) = default;
  friend auto operator<=>(const InstanceRef&, const InstanceRef&) = default;
};

struct StageProgress {
  InstanceList instances;
  std::vector<std::size_t> after;  // Other stages of the same job that must finish first.
  std::set<std::uint32_t> ready;
  // For arrays: no instance from here on is ready before some of the others are launched.
  std::uint32_t next_new = 0;
  std::uint32_t running = 0;      // Launching and launched.
  std::uint32_t running_max = 0;  // 0: no limit.
  std::uint32_t resting = 0;
  bool is_gang = false;      // It starts only when all members are ready.
  bool is_complete = false;  // It is a gang for which rank 0 has succeeded.
  bool has_outcome = false;  // The registry says that it has ended.
  bool is_skipped = false;
  // When an instance first waited for a better agent; reset once all are placed.
  std::optional<Time> held_since;
  std::size_t left = 0;  // Instances that have not succeeded.
  // The number of launching and launched instances on each agent. A new leader may find a million
  // of them, so it counts those of a stage only when it has another instance of that stage to
  // place.
  std::map<AgentId, std::uint32_t> on;
  bool knows_agents = true;
};

struct JobProgress {
  bool active = true;  // False while the job is being stopped.
  // True if the stages have no `instances`, because all were launched when this leader began. There
  // may be a million of them, and most jobs need nothing for a long time.
  bool is_folded = false;
  bool has_outcomes = false;  // The registry decides when its stages have ended.
  bool waits = false;         // For other jobs, or because it is held.
  bool is_changed = false;    // Its class has to be computed again.
  bool is_refined = false;
  std::size_t unplaced = 0;  // Ready, resting and launching instances.
  std::vector<StageProgress> stages;
};

class JobInstances {
 public:
  // `registry` must outlive this object and is read at every call.
  explicit JobInstances(const ClusterState& registry) : registry_(registry) {}

  // Reads the next jobs of the registry. Events may arrive between two calls.
  void load_some(std::size_t count, Time now, WallTime wall);
  bool is_loading() const { return unread_.has_value(); }

  void on(const ClusterEvent&, Time now, WallTime wall);

  void launching(const InstanceRef&, const TaskId&, const AgentId&, std::uint32_t attempt,
                 Time now);
  // The launch of `task` was refused or lost before the registry knew of it. Does nothing if the
  // task is not being launched.
  void refused(const TaskId& task, bool is_loss, const std::string& why, Time now);
  // Call it when each launch in progress is either in the registry or will never arrive.
  void forget_launching(Time now);

  std::size_t launching_count() const { return launching_.size(); }
  const auto& launches() const { return launching_; }  // The registry does not show them yet.

  // Must be called before the stage's `on` is read.
  void count_agents(const JobQueueKey&, std::size_t stage);

  // Records that a ready instance of this stage waits for a better place. Returns since when.
  Time hold(const JobQueueKey&, std::size_t stage, Time now);

  void wake(Time now);  // Ends pauses, and waits for responses to launches, that are over.
  Time next_wake() const;

  const std::map<JobQueueKey, JobProgress>& jobs() const { return jobs_; }
  const JobNames& names() const { return names_; }
  const JobRecord& record(const JobQueueKey& order) const { return registry_.jobs().at(order.job); }

  // Returns the first stage that `stage` still waits for.
  static std::optional<std::size_t> blocked_by(const JobProgress&, const StageProgress& stage);
  // Returns how many instances of the stage may be launched now, given room.
  static std::uint32_t launchable(const JobProgress&, const StageProgress&);
  bool has_demand() const;  // True if some instance could be launched now, given room.
  // Drops changed jobs that have nothing to launch, so that `has_demand` stays cheap.
  void forget_satisfied();
  // Classifies the jobs that have changed. Launches leave the classes as they are.
  WaitingJobs::Changes update_waiting();
  void refine(const JobId&);  // See `class_of_job`.
  // The jobs with instances that are ready, resting or being launched.
  const std::set<JobQueueKey>& unplaced() const { return unplaced_; }
  const WaitingJobs& waiting() const { return waiting_; }  // As of the last update.

  // True if a instance has become ready, or a stage may start, since the last call.
  bool take_news() { return std::exchange(news_, false); }
  // True if tasks that must be killed may have appeared since the last call.
  bool take_kills_due() { return std::exchange(kills_due_, false); }
  // Returns the launched tasks of stopping jobs and aborted gangs whose kill is not in the registry
  // yet.
  std::vector<TaskId> tasks_to_kill() const;
  bool has_stopping() const { return !stopping_.empty() || !aborted_.empty(); }
  // Returns the launched tasks of instances that are not wanted, once the time is over in which
  // their clients may turn to others. They are returned again after `interval`.
  std::vector<TaskId> retired_tasks(Time now, Duration interval);
  Time next_retired() const { return retired_.empty() ? time_never : retired_.begin()->first; }
  std::string broken_invariant() const;  // See `master::Controller`.

 private:
  void sync(const JobId&, Time now, WallTime wall);
  void reload(const JobId&, Time now, WallTime wall);
  void sync_instances(const JobId&, Time now, WallTime wall);
  void sync_stages(const JobId&, JobProgress&, const JobRecord&, Time now, WallTime wall);
  void load(const JobRecord&, Time now, WallTime wall);
  // Adds the instances of a folded job as they are now. Returns false if it has them already.
  bool unfold(JobProgress&, const JobRecord&, Time now, WallTime wall);
  void add_instances(JobProgress&, const JobRecord&, bool loading, Time now, WallTime wall);
  void drop(std::map<JobQueueKey, JobProgress>::iterator);
  void refresh(const InstanceRef&, Time now, WallTime wall);
  void place(const InstanceRef&, JobProgress&, const JobRecord&, bool loading, Time now,
             WallTime wall);
  void review_teams();
  void add_waiting(const JobId&, std::uint32_t stage, JobProgress&, const JobRecord&, Time now,
                   WallTime wall);
  void mark_changed(const JobId&, JobProgress&);
  void classify(const JobQueueKey&);
  void find_gangs(JobProgress&, const JobRecord&);
  void review_gang(const JobId&, std::uint32_t number, const StageProgress&);
  AgentId agent_of(const JobTask&) const;  // None if the task has ended.
  Duration rest_after(Instance&, const JobTask&, const TaskSettings&, bool loading) const;
  void enter(const InstanceRef&, JobProgress&, Instance::State, Time since);
  void leave(const InstanceRef&, JobProgress&);
  void rest(const InstanceRef&, JobProgress&, Duration pause, Time now);
  std::map<JobQueueKey, JobProgress>::iterator find(const JobId&);

  const ClusterState& registry_;
  std::map<JobQueueKey, JobProgress> jobs_;
  std::map<JobId, JobQueueKey> orders_;
  JobNames names_;
  std::set<std::pair<Time, InstanceRef>> rests_;
  std::unordered_map<TaskId, InstanceRef> launching_;
  std::set<std::pair<Time, InstanceRef>> retired_;     // When to kill their tasks.
  std::set<std::pair<JobId, std::uint32_t>> aborted_;  // Gangs of which only some members run.
  std::set<JobQueueKey> stopping_;
  std::set<JobQueueKey> unplaced_;
  std::optional<JobId> unread_ = JobId();  // `load_some` continues here.
  WaitingJobs waiting_;
  // Says for roles whose waiting jobs have a high class or a priority whether a team confines
  // these.
  std::map<std::string, bool> confined_;
  bool may_teams_differ_ = false;  // `confined_` may be outdated.
  std::set<JobQueueKey> changed_;  // Their entries in `waiting_` may be outdated.
  bool news_ = false;
  bool kills_due_ = false;
};

}  // namespace cluster::jobs
