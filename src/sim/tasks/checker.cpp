#include "sim/tasks/checker.hpp"

#include <algorithm>

#include "api/model/holdings.hpp"
#include "base/task/spec_rules.hpp"

namespace cluster::sim {
namespace {

constexpr std::uint64_t entries_between_scans = 8;

std::string text_of(const TaskStatus& status) {
  std::string text(to_string(status.state));
  return status.reason.empty() ? text : text + " (" + status.reason + ")";
}

void log_change(const Logger& logger, const ClusterEvent& event, const ClusterState& state) {
  using Kind = ClusterEvent::Kind;
  if (event.kind == Kind::document_changed) {
    const DocumentRecord* document = state.documents().get(event.document);
    logger.debug("document changed", "name", event.document, "value",
                 document == nullptr ? ByteView() : document->value.view());
  } else if (event.kind == Kind::task_launched) {
    logger.debug("task placed", "task", event.task.task, "agent", event.agent);
  } else if (const AgentRecord* agent = state.find(event.agent);
             agent != nullptr && !event.task.task) {
    logger.debug("agent changed", "agent", agent->id, "state", registry::to_string(agent->state),
                 "service", registry::to_string(agent->service), "labels", agent->labels.size());
  }
}

}  // namespace

std::string name_of(const TaskKey& key) {
  return "task " + key.task.value() + " of framework " + key.framework.value();
}

void TaskChecker::on_entry(Position at, const std::vector<ClusterEvent>& events,
                           const ClusterState& state) {
  const auto [known, is_new] = digests_.emplace(at, state.digest());
  if (!is_new && known->second != state.digest()) {
    violated("two masters have different states after entry " + std::to_string(at.value()));
  }
  if (at.value() % entries_between_scans == 0) {
    if (std::string problem = state.problem_of_indexes(); !problem.empty())
      violated(std::move(problem));
  }
  if (at <= newest_) return;
  newest_ = at;
  for (const ClusterEvent& event : events) {
    if (logger_.is_on(LogLevel::debug)) log_change(logger_, event, state);
    if (event.kind == ClusterEvent::Kind::job_submitted) jobs_.insert(event.job);
    if (event.kind == ClusterEvent::Kind::agent_lost && expects_survival_ &&
        state.agents().size() > 1) {
      violated("agent " + event.agent.value() +
               " was given up, although no fault has hit it alone");
    }
    if (event.kind == ClusterEvent::Kind::task_launched && event.message == launch_is_resumed) {
      reopened(event.task);
    } else if (event.kind == ClusterEvent::Kind::task_launched) {
      launched(event.task, event.job);
      if (!event.account.role.empty()) check_limits(state);
    }
    if (event.kind == ClusterEvent::Kind::task_ended) ended(event.task, state);
  }
  std::string problem = batches_.problem_of(events, state);
  if (problem.empty()) problem = history_.problem_of(events, state);
  if (!problem.empty()) violated(std::move(problem));
}

void TaskChecker::check_limits(const ClusterState& state) {
  for (const auto& [name, role] : state.roles()) {
    Resources used;
    for (const auto& [key, task] : state.tasks()) {
      // A limit keeps tasks from starting, but does not end one that returns.
      if (!task.job || is_terminal(task.status.state) || resumed_.contains(key)) continue;
      const StageSpec& stage = state.find(task.job->job)->spec.stages[task.job->stage];
      const bool is_within = rules::is_role_within(role_of(stage), name);
      if (is_within) used += task.resources;
    }
    for (const auto& [resource, limit] : role.limit) {
      if (used.scalar(resource) <= limit) continue;
      violated("role " + name + " uses " + used.scalar(resource).to_string() + " " + resource +
               ", and its limit is " + limit.to_string());
    }
  }
}

void TaskChecker::on_restore(const TaskChecker& backup) {
  digests_ = backup.digests_;
  newest_ = backup.newest_;
  batches_ = backup.batches_;
  history_ = backup.history_;
  jobs_ = backup.jobs_;
  for (auto& [key, life] : lives_) {
    const auto saved = backup.lives_.find(key);
    life.is_forgotten = saved == backup.lives_.end();
    life.is_ambiguous = life.is_forgotten && !jobs_.contains(life.job);
    life.is_open = !life.is_forgotten && saved->second.is_open;
    life.end = life.is_forgotten ? TaskStatus{.state = TaskState::lost} : saved->second.end;
  }
}

void TaskChecker::reopened(const TaskKey& key) {
  logger_.info("resumption committed", "task", key.task);
  Life& life = lives_[key];
  if (life.is_open || life.end.state != TaskState::lost) {
    violated(name_of(key) + " was resumed, but it was not lost");
  }
  life.is_open = true;
  resumed_.insert(key);
}

void TaskChecker::launched(const TaskKey& key, const JobId& job) {
  logger_.info("launch committed", "task", key.task);
  Life& life = lives_[key];
  if (life.is_open) violated(name_of(key) + " was launched again before its end");
  life.is_open = true;
  life.job = job;
  // The backup may contain a launch that nobody had applied yet. It permits no second start.
  if (std::exchange(life.is_forgotten, false)) return;
  life.launches += 1;
  life.exit.reset();
  life.client = 0;
}

void TaskChecker::ended(const TaskKey& key, const ClusterState& state) {
  Life& life = lives_[key];
  if (!life.is_open) violated(name_of(key) + " ended twice");
  life.is_open = false;
  ended_ += 1;
  // The task of a removed framework is in the history already.
  const TaskRecord* record = state.find(key);
  for (auto past = state.history().rbegin(); record == nullptr && past != state.history().rend();
       ++past) {
    if (past->key == key) record = &*past;
  }
  if (record == nullptr) return violated(name_of(key) + " ended and is not recorded");
  life.end = record->status;
  logger_.info("end committed", "task", key.task, "state", to_string(life.end.state), "reason",
               life.end.reason);
  if (life.end.reason == "evicted") ++evicted_;
  if (life.end.state == TaskState::lost) return;  // Nobody knows whether it runs.
  if (life.is_ambiguous) return;
  if (life.is_running) {
    violated(name_of(key) + " is recorded as " + text_of(life.end) + ", but it still runs");
  }
  check_outputs(key, life);
  const bool has_succeeded = life.exit == TaskExit{};
  if (life.end.state == TaskState::finished && !has_succeeded) {
    violated(name_of(key) + " is recorded as finished, but it did not succeed");
  }
  if (life.end.state == TaskState::failed && life.end.reason.empty() && has_succeeded) {
    violated(name_of(key) + " is recorded as failed, but it succeeded");
  }
}

void TaskChecker::on_process_started(const TaskKey& key, std::uint32_t restarts) {
  logger_.info("process started", "task", key.task, "restarts", restarts);
  Life& life = lives_[key];
  life.has_lost_outputs = false;
  const bool was_running = std::exchange(life.is_running, true);
  if (life.is_ambiguous) return;
  if (was_running) violated(name_of(key) + " runs twice at the same time");
  if (restarts == 0) life.starts += 1;
  if (life.starts > life.launches) {
    violated(name_of(key) + " was started " + std::to_string(life.starts) +
             " times, and its launch was committed " + std::to_string(life.launches) + " times");
  }
  if (!life.is_open && life.end.state != TaskState::lost) {
    violated(name_of(key) + " is started although it is recorded as " + text_of(life.end));
  }
}

void TaskChecker::on_process_ended(const TaskKey& key, std::optional<TaskExit> exit) {
  logger_.info("process ended", "task", key.task);
  Life& life = lives_[key];
  life.is_running = false;
  life.exit = exit;
  if (expects_survival_ && life.job && !life.is_open && exit && exit->signal != 0) {
    violated(name_of(key) +
             " was killed when its agent returned, although nothing had replaced it");
  }
}

void TaskChecker::on_outputs_lost(const TaskKey& key) {
  Life& life = lives_[key];
  life.has_lost_outputs = true;
  if (!life.is_open && !life.is_ambiguous) check_outputs(key, life);
}

void TaskChecker::check_outputs(const TaskKey& key, const Life& life) {
  if (life.has_lost_outputs && life.end.state == TaskState::finished)
    violated(name_of(key) + " is recorded as finished, but a power loss has emptied its outputs");
}

void TaskChecker::on_update(const FrameworkId& framework, std::uint64_t client,
                            const TaskStatus& status) {
  if (status.sequence == 0) return;  // An answer outside of the task's updates.
  const TaskKey key{framework, status.task};
  const auto found = lives_.find(key);
  if (found == lives_.end() || found->second.launches == 0) {
    return violated("there is an update about " + name_of(key) + ", which was never launched");
  }
  Life& life = found->second;
  if (std::exchange(life.client, client) != client) {
    life.shown = 0;
    life.is_over = false;
  }
  const bool is_end = is_terminal(status.state);
  if (life.is_over) {
    violated(name_of(key) + " is reported as " + text_of(status) + " after its end");
  }
  if (!is_end && status.sequence <= life.shown) {
    violated(name_of(key) + " is reported as " + text_of(status) + " with number " +
             std::to_string(status.sequence) + " after number " + std::to_string(life.shown));
  }
  if (status.state == TaskState::running && life.starts == 0) {
    violated(name_of(key) + " is reported as running, but it never started");
  }
  if (is_end && (life.is_open || life.end.state != status.state)) {
    violated(name_of(key) + " is reported as " + text_of(status) + ", but the state says " +
             (life.is_open ? "that it runs" : text_of(life.end)));
  }
  life.shown = std::max(life.shown, status.sequence);
  life.is_over = is_end;
}

}  // namespace cluster::sim
