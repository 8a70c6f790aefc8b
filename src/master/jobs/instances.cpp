#include "master/jobs/instances.hpp"

#include <algorithm>

#include "api/model/lost_outputs.hpp"
#include "api/model/project.hpp"
#include "api/model/restart_policy.hpp"
#include "base/check.hpp"
#include "master/jobs/gangs.hpp"
#include "master/jobs/kept_files.hpp"
#include "master/state/disk_quota.hpp"
#include "master/state/gang_end.hpp"
#include "master/state/teams.hpp"

namespace cluster::jobs {

namespace {

// The longest wait for a response to a launch; see `wake`.
constexpr Duration answer_max = std::chrono::minutes(1);
// So many instances of an array that have never run are ready at a time.
constexpr std::size_t ready_of_array = 2'000;

using State = Instance::State;

bool is_unplaced(State state) {
  return state == State::ready || state == State::resting || state == State::launching;
}

bool is_wanted_of(const JobRecord& job, std::size_t stage, const JobTask& task) {
  const bool is_open =
      job.stages.empty() || job.stages[stage].outcome == StageRecord::Outcome::open;
  return is_open && is_wanted(task);
}

bool waits_as_whole(const JobRecord& job) { return job.is_held || !job.waits_for.empty(); }

// True if all tasks of the job are launched, and none is to be stopped.
bool runs_completely(const JobRecord& job) {
  if (job.state != JobState::active) return false;
  for (std::size_t stage = 0; stage < job.tasks.size(); ++stage) {
    const bool is_running = std::ranges::all_of(job.tasks[stage], [&](const JobTask& task) {
      return task.state == JobTask::State::launched && is_wanted_of(job, stage, task);
    });
    if (!is_running) return false;
  }
  return true;
}

}  // namespace

void JobInstances::load_some(std::size_t count, Time now, WallTime wall) {
  if (!unread_) return;
  auto next = registry_.jobs().lower_bound(*unread_);
  for (; count > 0 && next != registry_.jobs().end(); --count, ++next) {
    if (!is_terminal(next->second.state) && !orders_.contains(next->first))
      load(next->second, now, wall);
  }
  unread_ = next == registry_.jobs().end() ? std::nullopt : std::optional(next->first);
  for (const JobQueueKey& order : std::exchange(changed_, {})) classify(order);
}

void JobInstances::on(const ClusterEvent& event, Time now, WallTime wall) {
  using Kind = ClusterEvent::Kind;
  switch (event.kind) {
    case Kind::job_submitted:
    case Kind::job_changed: return sync(event.job, now, wall);
    case Kind::instances_changed:
      // Tasks that had succeeded run again.
      if (event.message == reason_no_inputs) return reload(event.job, now, wall);
      return sync_instances(event.job, now, wall);
    case Kind::task_launched:
    case Kind::task_ended: {
      const auto task = registry_.tasks().find(event.task);
      if (task == registry_.tasks().end()) return reload(event.job, now, wall);
      if (!task->second.job) return;
      const JobRef& ref = *task->second.job;
      const JobRecord* job = registry_.find(ref.job);
      // Tasks of other stages may have waited for this executor.
      if (job && job->spec.stages[ref.stage].settings.is_executor) news_ = true;
      return refresh({ref.job, ref.stage, ref.index}, now, wall);
    }
    case Kind::refused:
      if (event.task.framework == jobs_framework()) {
        refused(event.task.task, false, event.message, now);
      }
      return;
    case Kind::secret_changed: news_ = true; return;  // Some instance may have waited for it.
    case Kind::format_raised:
    case Kind::agent_registered:
    case Kind::agent_lost:
    case Kind::framework_registered:
    case Kind::framework_removed:
    case Kind::task_kill_requested:
    case Kind::task_acknowledged:
    case Kind::agent_changed:
    case Kind::framework_disconnected:
    case Kind::role_changed:
    case Kind::operation_changed:
    case Kind::audit_recorded: return;
    case Kind::access_changed: may_teams_differ_ = true; return;
    case Kind::document_changed:
      if (documents::teams.has_name(event.document) ||
          documents::projects.has_name(event.document)) {
        may_teams_differ_ = true;
        news_ |= !confined_.empty();
      }
      news_ |= event.document.starts_with(registry::disk_quota_documents);
      return;
  }
}

std::map<JobQueueKey, JobProgress>::iterator JobInstances::find(const JobId& id) {
  const auto order = orders_.find(id);
  return order == orders_.end() ? jobs_.end() : jobs_.find(order->second);
}

void JobInstances::sync(const JobId& id, Time now, WallTime wall) {
  const auto record = registry_.jobs().find(id);
  const auto book = find(id);
  const bool unfinished = record != registry_.jobs().end() && !is_terminal(record->second.state);
  if (!unfinished) {
    if (book != jobs_.end()) drop(book);
    return;
  }
  if (book == jobs_.end()) return load(record->second, now, wall);
  mark_changed(id, book->second);
  if (std::exchange(book->second.waits, waits_as_whole(record->second))) news_ = true;
  const bool active = record->second.state == JobState::active;
  if (active == book->second.active) return;
  book->second.active = active;
  if (!active) stopping_.insert(book->first);
  kills_due_ = true;
  if (unfold(book->second, record->second, now, wall)) return;
  for (std::uint32_t stage = 0; stage < book->second.stages.size(); ++stage) {
    book->second.stages[stage].instances.for_each_used([&](std::uint32_t i) {
      place({id, stage, i}, book->second, record->second, false, now, wall);
    });
  }
}

void JobInstances::sync_instances(const JobId& id, Time now, WallTime wall) {
  const auto book = find(id);
  const JobRecord* const stored = registry_.find(id);
  if (book == jobs_.end() || stored == nullptr) return;  // The same entry may have removed it.
  const JobRecord& job = *stored;
  for (std::size_t i = 0; i < job.stages.size(); ++i) {
    const std::uint32_t most = job.spec.stages[i].settings.running_max;
    news_ |= std::exchange(book->second.stages[i].running_max, most) != most;
  }
  if (unfold(book->second, job, now, wall)) return;
  if (book->second.has_outcomes) return sync_stages(id, book->second, job, now, wall);
  StageProgress& stage = book->second.stages.front();
  const JobTasks& tasks = job.tasks.front();
  const std::size_t known = stage.instances.size();
  stage.left += tasks.size() - known;
  stage.instances.resize(tasks.size());
  stage.next_new = static_cast<std::uint32_t>(tasks.size());
  for (std::size_t i = known; i < tasks.size(); ++i) stage.instances.at(i).is_wanted = false;
  for (std::uint32_t i = 0; i < tasks.size(); ++i) {
    if (stage.instances[i].is_wanted == is_wanted(tasks[i])) continue;
    place({id, 0, i}, book->second, job, false, now, wall);
  }
}

// Stops the tasks of stages that have ended before all of their tasks have.
void JobInstances::sync_stages(const JobId& id, JobProgress& book, const JobRecord& job, Time now,
                               WallTime wall) {
  for (std::uint32_t i = 0; i < book.stages.size(); ++i) {
    StageProgress& stage = book.stages[i];
    const bool has_outcome = job.stages[i].outcome != StageRecord::Outcome::open;
    if (!has_outcome || std::exchange(stage.has_outcome, true)) continue;
    stage.is_skipped = job.stages[i].outcome == StageRecord::Outcome::skipped;
    stage.instances.for_each_used([&](std::uint32_t index) {
      place({id, i, index}, book, job, false, now, wall);
    });
    mark_changed(id, book);
    news_ = true;  // Others may begin.
  }
}

// Rebuilds a job if its changes can't be followed instance by instance, because a task's record was
// removed by the same entry that ended it.
void JobInstances::reload(const JobId& id, Time now, WallTime wall) {
  if (const auto book = find(id); book != jobs_.end()) drop(book);
  sync(id, now, wall);
}

void JobInstances::load(const JobRecord& record, Time now, WallTime wall) {
  const JobId& id = record.spec.id;
  const JobQueueKey order{record.submitted_at, id};
  JobProgress& book = jobs_[order];
  orders_[id] = order;
  names_.add(order, record.spec);
  book.active = record.state == JobState::active;
  if (!book.active) stopping_.insert(order);
  book.waits = waits_as_whole(record);
  book.has_outcomes = !record.stages.empty();
  book.stages.resize(record.tasks.size());
  const auto& specs = record.spec.stages;
  std::map<std::string_view, std::size_t> numbers;
  for (std::size_t i = 0; i < specs.size(); ++i) numbers.emplace(specs[i].name, i);
  for (std::uint32_t stage = 0; stage < book.stages.size(); ++stage) {
    StageProgress& entry = book.stages[stage];
    entry.left = record.tasks[stage].size();
    entry.running_max = specs[stage].settings.running_max;
    for (const std::string& name : specs[stage].after) {
      const auto at = numbers.find(name);
      if (at != numbers.end()) entry.after.push_back(at->second);
    }
  }
  find_gangs(book, record);
  book.is_folded = runs_completely(record);
  if (!book.is_folded) add_instances(book, record, true, now, wall);
  if (!book.active) kills_due_ = true;
}

void JobInstances::find_gangs(JobProgress& book, const JobRecord& record) {
  mark_changed(record.spec.id, book);
  for (std::uint32_t i = 0; i < book.stages.size(); ++i) {
    book.stages[i].is_gang = is_batch_gang(record, i);
    book.stages[i].is_complete = registry::is_gang_complete(registry_, record, i);
    review_gang(record.spec.id, i, book.stages[i]);
  }
}

// A member that waits cannot join those that run, because they do not know its next address.
void JobInstances::review_gang(const JobId& id, std::uint32_t number, const StageProgress& stage) {
  if (!stage.is_gang) return;
  if (stage.running == 0 || (stage.ready.empty() && stage.resting == 0 && !stage.is_complete)) {
    aborted_.erase({id, number});
  } else if (aborted_.emplace(id, number).second) {
    kills_due_ = true;
  }
}

bool JobInstances::unfold(JobProgress& book, const JobRecord& record, Time now, WallTime wall) {
  if (!std::exchange(book.is_folded, false)) return false;
  for (StageProgress& stage : book.stages) stage.knows_agents = false;
  add_instances(book, record, false, now, wall);
  return true;
}

void JobInstances::add_instances(JobProgress& book, const JobRecord& record, bool loading, Time now,
                                 WallTime wall) {
  for (std::uint32_t stage = 0; stage < book.stages.size(); ++stage) {
    StageProgress& entry = book.stages[stage];
    const JobTasks& tasks = record.tasks[stage];
    const bool is_long = is_array(record.spec.stages[stage]) && !is_batch_gang(record, stage);
    entry.has_outcome =
        book.has_outcomes && record.stages[stage].outcome != StageRecord::Outcome::open;
    entry.is_skipped =
        entry.has_outcome && record.stages[stage].outcome == StageRecord::Outcome::skipped;
    entry.left = tasks.size();
    entry.instances.resize(tasks.size());
    tasks.for_each_run([&](std::size_t first, std::size_t count, const JobTask& task) {
      // An array's stage has an outcome, so nobody needs to know who has succeeded.
      if (is_long && (task == JobTask() || task.state == JobTask::State::succeeded)) return;
      if (is_long && !is_wanted(task)) return;  // A retry has left it out.
      // If the task has just ended, the number of its losses before that is needed.
      const bool is_lost = task.state == JobTask::State::waiting && !task.exit;
      for (std::size_t i = first; i < first + count; ++i) {
        entry.instances.at(i).losses = task.losses - (is_lost && task.losses > 0 ? 1 : 0);
        place({record.spec.id, stage, static_cast<std::uint32_t>(i)}, book, record, loading, now,
              wall);
      }
    });
    entry.next_new = is_long ? 0 : static_cast<std::uint32_t>(tasks.size());
    add_waiting(record.spec.id, stage, book, record, now, wall);
  }
}

// Makes instances of an array ready that have never run, until there are enough.
void JobInstances::add_waiting(const JobId& id, std::uint32_t number, JobProgress& book,
                               const JobRecord& record, Time now, WallTime wall) {
  StageProgress& stage = book.stages[number];
  if (!book.active || stage.has_outcome) return;
  const JobTasks& tasks = record.tasks[number];
  while (stage.next_new < tasks.size() && stage.ready.size() < ready_of_array) {
    const std::uint32_t index = stage.next_new++;
    if (tasks[index] == JobTask()) place({id, number, index}, book, record, false, now, wall);
  }
}

void JobInstances::drop(std::map<JobQueueKey, JobProgress>::iterator at) {
  JobProgress& book = at->second;
  const JobId id = at->first.job;
  for (std::uint32_t stage = 0; stage < book.stages.size(); ++stage) {
    book.stages[stage].instances.for_each_used([&](std::uint32_t i) {
      leave({id, stage, i}, book);
    });
    aborted_.erase({id, stage});
  }
  stopping_.erase(at->first);
  changed_.erase(at->first);
  waiting_.remove(at->first);
  orders_.erase(id);
  names_.remove(at->first);
  jobs_.erase(at);
}

void JobInstances::refresh(const InstanceRef& ref, Time now, WallTime wall) {
  const auto book = find(ref.job);
  const auto record = registry_.jobs().find(ref.job);
  if (book == jobs_.end() || record == registry_.jobs().end()) return;
  StageProgress& stage = book->second.stages[ref.stage];
  stage.is_complete = registry::is_gang_complete(registry_, record->second, ref.stage);
  if (unfold(book->second, record->second, now, wall)) return;
  place(ref, book->second, record->second, false, now, wall);
  const bool is_decisive = stage.running == 0 || (stage.is_complete && ref.index == 0);
  if (!stage.is_gang || !is_decisive) return;
  // This end decides about all members.
  for (std::uint32_t i = 0; i < stage.instances.size(); ++i) {
    place({ref.job, ref.stage, i}, book->second, record->second, false, now, wall);
  }
}

// Moves a instance to the state that the registry shows.
void JobInstances::place(const InstanceRef& ref, JobProgress& book, const JobRecord& record,
                         bool loading, Time now, WallTime wall) {
  CLUSTER_CHECK(ref.stage < book.stages.size(), "a job's stages never change", ref.job);
  CLUSTER_CHECK(ref.index < book.stages[ref.stage].instances.size(), "its instances are known",
                ref.job);
  const JobTask& task = record.tasks[ref.stage][ref.index];
  Instance& instance = book.stages[ref.stage].instances.at(ref.index);
  const bool waiting = task.state == JobTask::State::waiting;
  const bool was_wanted = std::exchange(instance.is_wanted, is_wanted_of(record, ref.stage, task));
  if (waiting && instance.state == State::launching && task.attempt < instance.attempt) return;
  if (waiting && book.active && instance.is_wanted && task.attempt == instance.attempt &&
      task.losses == instance.losses &&
      (instance.state == State::ready || instance.state == State::resting)) {
    return;
  }
  const bool has_run = task.attempt > 0;
  const bool was_running = instance.state == State::launched;
  leave(ref, book);
  if (was_running && book.has_outcomes && task.state != JobTask::State::launched) {
    // Another instance of the stage, or of one that comes after it, may begin.
    const StageProgress& stage = book.stages[ref.stage];
    news_ = news_ || stage.running == 0 || stage.running_max > 0;
  }
  instance.attempt = task.attempt;
  switch (task.state) {
    case JobTask::State::succeeded:
      enter(ref, book, State::succeeded, now);
      if (!is_array(record.spec.stages[ref.stage]) || is_batch_gang(record, ref.stage)) break;
      book.stages[ref.stage].instances.forget_succeeded(ref.index);
      return;  // The instance may be gone.
    case JobTask::State::failed: enter(ref, book, State::idle, now); break;
    case JobTask::State::launched: {
      StageProgress& stage = book.stages[ref.stage];
      stage.knows_agents = stage.knows_agents && !loading;
      if (stage.knows_agents) instance.agent = agent_of(task);
      instance.refusals = 0;
      instance.refusal.clear();
      enter(ref, book, State::launched, now);
      if (!book.active) kills_due_ = true;
      if (!instance.is_wanted) {
        const Duration delay = record.spec.stages[ref.stage].settings.stop_delay;
        const auto past = std::chrono::duration_cast<Duration>(wall - task.retired_at);
        instance.kill_at = now + delay - std::clamp(past, Duration::zero(), delay);
        retired_.emplace(instance.kill_at, ref);
      }
      break;
    }
    case JobTask::State::waiting: {
      if (!book.active || !instance.is_wanted || !awaits_launch(record.spec, task)) {
        enter(ref, book, State::idle, now);
        break;
      }
      // A instance that was stopped on purpose does not pause.
      const TaskSettings& settings = record.spec.stages[ref.stage].settings;
      if (settings.keep_files && record.spec.kind == JobKind::service)
        instance.with_files = agent_with_files(registry_, record, ref.index, was_wanted);
      const auto pause =
          has_run && was_wanted ? rest_after(instance, task, settings, loading) : Duration::zero();
      const auto past = std::chrono::duration_cast<Duration>(wall - task.ended_at);
      rest(ref, book, pause - std::clamp(past, Duration::zero(), pause), now);
      break;
    }
  }
  instance.losses = task.losses;
}

AgentId JobInstances::agent_of(const JobTask& task) const {
  const TaskRecord* launched = registry_.find(TaskKey{jobs_framework(), task.task});
  return launched ? launched->agent : AgentId();
}

void JobInstances::count_agents(const JobQueueKey& order, std::size_t number) {
  JobProgress& book = jobs_.at(order);
  unfold(book, record(order), {}, {});  // All are launched, so the times do not matter.
  StageProgress& stage = book.stages[number];
  if (std::exchange(stage.knows_agents, true)) return;
  const JobTasks& tasks = record(order).tasks[number];
  stage.instances.for_each_used([&](std::uint32_t i) {
    Instance& instance = stage.instances.at(i);
    if (instance.state != State::launched || instance.agent) return;
    instance.agent = agent_of(tasks[i]);
    if (instance.agent) ++stage.on[instance.agent];
  });
}

void JobInstances::rest(const InstanceRef& ref, JobProgress& book, Duration pause, Time now) {
  if (pause <= Duration::zero()) return enter(ref, book, State::ready, now);
  enter(ref, book, State::resting, now + pause);
}

void JobInstances::enter(const InstanceRef& ref, JobProgress& book, State state, Time since) {
  mark_changed(ref.job, book);
  StageProgress& stage = book.stages[ref.stage];
  Instance& instance = stage.instances.at(ref.index);
  instance.state = state;
  instance.since = since;
  if (is_unplaced(state) && book.unplaced++ == 0) unplaced_.insert(orders_.at(ref.job));
  switch (state) {
    case State::idle: break;
    case State::ready:
      stage.ready.insert(ref.index);
      news_ = true;
      break;
    case State::resting:
      ++stage.resting;
      rests_.emplace(since, ref);
      break;
    case State::launching: rests_.emplace(since, ref); [[fallthrough]];
    case State::launched:
      ++stage.running;
      if (instance.agent) ++stage.on[instance.agent];
      break;
    case State::succeeded:
      if (--stage.left == 0) news_ = true;
      break;
  }
  review_gang(ref.job, ref.stage, stage);
}

void JobInstances::leave(const InstanceRef& ref, JobProgress& book) {
  mark_changed(ref.job, book);
  StageProgress& stage = book.stages[ref.stage];
  Instance& instance = stage.instances.at(ref.index);
  switch (instance.state) {
    case State::idle: break;
    case State::ready:
      stage.ready.erase(ref.index);
      if (stage.ready.empty()) stage.held_since.reset();
      break;
    case State::resting:
      --stage.resting;
      rests_.erase({instance.since, ref});
      break;
    case State::launching:
    case State::launched: {
      --stage.running;
      if (const auto count = stage.on.find(instance.agent); count != stage.on.end()) {
        if (--count->second == 0) stage.on.erase(count);
      }
      if (instance.state == State::launching) {
        rests_.erase({instance.since, ref});
        launching_.erase(instance.task);
      }
      instance.agent = AgentId();
      break;
    }
    case State::succeeded: ++stage.left; break;
  }
  if (is_unplaced(instance.state) && --book.unplaced == 0) unplaced_.erase(orders_.at(ref.job));
  instance.state = State::idle;
}

void JobInstances::launching(const InstanceRef& ref, const TaskId& task, const AgentId& agent,
                             std::uint32_t attempt, Time now) {
  const auto book = find(ref.job);
  CLUSTER_CHECK(book != jobs_.end(), "only a instance of a known job is launched", ref.job);
  leave(ref, book->second);
  StageProgress& stage = book->second.stages[ref.stage];
  Instance& instance = stage.instances.at(ref.index);
  instance.agent = agent;
  instance.task = task;
  instance.attempt = attempt;
  enter(ref, book->second, State::launching, now + answer_max);
  launching_[task] = ref;
  if (stage.ready.size() > ready_of_array / 2) return;
  add_waiting(ref.job, ref.stage, book->second, record(book->first), now, {});
}

void JobInstances::forget_launching(Time now) {
  const std::map<TaskId, InstanceRef> in_order(launching_.begin(), launching_.end());
  launching_.clear();
  for (const auto& [task, ref] : in_order) {
    const auto book = find(ref.job);
    leave(ref, book->second);
    Instance& instance = book->second.stages[ref.stage].instances.at(ref.index);
    --instance.attempt;
    if (book->second.active && instance.is_wanted) enter(ref, book->second, State::ready, now);
  }
}

Time JobInstances::hold(const JobQueueKey& order, std::size_t stage, Time now) {
  auto& since = jobs_.at(order).stages[stage].held_since;
  if (!since) since = now;
  return *since;
}

// A launch without a response is repeated as the same attempt, which the registry accepts only
// once. This is needed because a master refuses some calls without naming the task.
void JobInstances::wake(Time now) {
  while (!rests_.empty() && rests_.begin()->first <= now) {
    const InstanceRef ref = rests_.begin()->second;
    const auto book = find(ref.job);
    const Instance& instance = book->second.stages[ref.stage].instances.at(ref.index);
    if (instance.state == State::launching) {
      refused(TaskId(instance.task), true, "the master did not answer", now);
      continue;
    }
    leave(ref, book->second);
    enter(ref, book->second, State::ready, now);
  }
}

Time JobInstances::next_wake() const { return rests_.empty() ? time_never : rests_.begin()->first; }

std::vector<TaskId> JobInstances::retired_tasks(Time now, Duration interval) {
  std::vector<TaskId> tasks;
  std::vector<InstanceRef> again;
  while (!retired_.empty() && retired_.begin()->first <= now) {
    const auto [at, ref] = retired_.extract(retired_.begin()).value();
    const JobRecord* job = registry_.find(ref.job);
    if (job == nullptr || job->state != JobState::active) continue;
    const JobTask& task = job->tasks[ref.stage][ref.index];
    if (is_wanted_of(*job, ref.stage, task) || task.state != JobTask::State::launched) continue;
    Instance& instance = find(ref.job)->second.stages[ref.stage].instances.at(ref.index);
    if (instance.kill_at != at) continue;  // It was wanted again meanwhile.
    const TaskRecord* launched = registry_.find(TaskKey{jobs_framework(), task.task});
    if (launched == nullptr || launched->kill_requested) continue;
    tasks.push_back(task.task);
    instance.kill_at = now + interval;
    again.push_back(ref);
  }
  for (const InstanceRef& ref : again) retired_.emplace(now + interval, ref);
  return tasks;
}

std::vector<TaskId> JobInstances::tasks_to_kill() const {
  std::vector<TaskId> tasks;
  const auto add = [&](const JobTasks& stage) {
    // No two launched tasks are equal.
    stage.for_each_run([&](std::size_t, std::size_t, const JobTask& task) {
      if (task.state != JobTask::State::launched) return;
      const TaskRecord* launched = registry_.find(TaskKey{jobs_framework(), task.task});
      if (launched != nullptr && !launched->kill_requested) tasks.push_back(task.task);
    });
  };
  for (const JobQueueKey& order : stopping_) {
    if (!jobs_.at(order).active) std::ranges::for_each(record(order).tasks, add);
  }
  for (const auto& [id, stage] : aborted_) {
    if (const JobRecord* job = registry_.find(id)) add(job->tasks[stage]);
  }
  return tasks;
}

}  // namespace cluster::jobs
