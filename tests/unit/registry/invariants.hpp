// Checks what must hold in every state of a cluster.
#pragma once

#include <algorithm>
#include <map>
#include <set>
#include <string>
#include <tuple>
#include <vector>

#include "api/model/holdings.hpp"
#include "base/check.hpp"
#include "master/state/cluster_state.hpp"
#include "master/state/digest.hpp"

namespace cluster::test {

// Recomputes the indexes with which a new leader begins and compares them.
inline void check_indexes(const ClusterState& state) {
  std::set<TaskKey> ended;
  std::map<AgentId, std::vector<TaskKey>> tasks;
  std::map<std::tuple<AgentId, FrameworkId, std::string>, std::uint32_t> held;
  for (const auto& [id, task] : state.tasks()) {
    tasks[task.agent].push_back(id);
    if (is_terminal(task.status.state)) {
      ended.insert(id);
    } else {
      ++held[{task.agent, id.framework, task.resources->to_string()}];
    }
  }
  CLUSTER_CHECK(state.ended_tasks() == ended, "ended tasks are known without a look at all");
  CLUSTER_CHECK(state.open_tasks() + ended.size() == state.tasks().size(), "the others are open");
  for (const auto& [id, agent] : state.agents()) {
    const TasksOfAgent* its = state.tasks_of(id);
    CLUSTER_CHECK((its ? its->keys : std::vector<TaskKey>()) == tasks[id],
                  "an agent's tasks are known");
    for (const HeldResources& some : its ? its->held : std::vector<HeldResources>()) {
      held[{id, some.framework, some.resources->to_string()}] -= some.tasks;
    }
  }
  for (const auto& [what, tasks_left] : held) {
    CLUSTER_CHECK(tasks_left == 0, "what an agent's open tasks hold is known");
  }
}

// Nothing is reserved twice or used in addition to reservations, and every pending operation has
// its volume.
inline void check_holdings(const ClusterState& state) {
  for (const auto& [id, agent] : state.agents()) {
    CLUSTER_CHECK(registry::problem_of_holdings(agent).empty(), "what is set aside is there", id);
    if (agent.reservations.empty()) continue;
    std::map<Holders, Resources> used;
    for (const auto& [key, task] : state.tasks()) {
      if (task.agent != id || is_terminal(task.status.state)) continue;
      for (const Reservation& one : task.details->reserved) used[one.holders] += one.resources;
    }
    for (const auto& [holders, resources] : used) {
      CLUSTER_CHECK(registry::left_within(agent, holders).contains(resources),
                    "tasks use no more of a reservation than there is", id);
    }
  }
  for (const auto& [id, operation] : state.operations()) {
    if (operation.state != OperationRecord::State::pending) continue;
    const AgentRecord* agent = state.find(operation.agent);
    CLUSTER_CHECK(agent != nullptr && registry::find_volume(*agent, operation.volume.id) != nullptr,
                  "an operation is about something");
  }
}

// Checks the stages of a batch against its tasks and against each other.
inline void check_stages(const JobRecord& job) {
  using Outcome = StageRecord::Outcome;
  std::map<std::string, Outcome> outcomes;
  for (std::size_t i = 0; i < job.stages.size(); ++i) {
    outcomes[job.spec.stages[i].name] = job.stages[i].outcome;
  }
  const auto has = [&](Outcome outcome) {
    return std::ranges::any_of(outcomes, [&](const auto& one) { return one.second == outcome; });
  };
  for (std::size_t i = 0; i < job.stages.size(); ++i) {
    const StageSpec& spec = job.spec.stages[i];
    bool has_run = false, all_succeeded = true, one_failed = false;
    for (const JobTask& task : job.tasks[i]) {
      has_run |= task.state != JobTask::State::waiting;
      all_succeeded &= task.state == JobTask::State::succeeded;
      one_failed |=
          task.state == JobTask::State::failed && is_wanted(task);  // Since the last retry.
    }
    const Outcome outcome = job.stages[i].outcome;
    CLUSTER_CHECK(outcome != Outcome::succeeded || all_succeeded, "success is of all tasks");
    // Its last tasks may succeed before they are stopped.
    CLUSTER_CHECK(!all_succeeded || outcome == Outcome::succeeded || outcome == Outcome::failed,
                  "a stage ends with its tasks");
    CLUSTER_CHECK(outcome != Outcome::skipped || !has_run, "a skipped stage runs nothing");
    CLUSTER_CHECK(!one_failed || outcome == Outcome::failed ||
                      (outcome == Outcome::open && spec.settings.keep_going),
                  "a failed task fails its stage");
    for (const std::string& before : spec.after) {
      CLUSTER_CHECK(!has_run || outcomes[before] != Outcome::open, "a stage begins in its turn");
      CLUSTER_CHECK(!has_run || spec.settings.when != StageCondition::succeeded ||
                        outcomes[before] == Outcome::succeeded,
                    "a stage begins after what has succeeded");
    }
  }
  CLUSTER_CHECK(job.state != JobState::active || has(Outcome::open),
                "an active job has more to do");
  CLUSTER_CHECK(job.state != JobState::succeeded || (!has(Outcome::open) && !has(Outcome::failed)),
                "success is of all stages");
  CLUSTER_CHECK(is_terminal(job.state) ? job.waits_for.empty() : true,
                "an ended job waits for none");
}

// Checks what must hold after every command, whatever came before.
inline void check_invariants(const ClusterState& state, const RegistryLimits& limits) {
  CLUSTER_CHECK(state.digest() == registry::recompute_digest(state),
                "the running digest is that of the tables");
  check_indexes(state);
  std::map<TaskKey, JobRef> open_pieces;
  for (const auto& [id, task] : state.tasks()) {
    CLUSTER_CHECK(task.key == id && task.status.task == id.task, "a task is kept under its key");
    CLUSTER_CHECK(!task.acknowledged, "an acknowledged task is history");
    const FrameworkRecord* framework = state.find(id.framework);
    const AgentRecord* agent = state.find(task.agent);
    CLUSTER_CHECK(framework != nullptr && agent != nullptr, "a kept task names what is kept");
    bool is_open = !is_terminal(task.status.state);
    if (is_open) {
      CLUSTER_CHECK(agent->state == AgentRecord::State::registered,
                    "an open task's agent is there");
      CLUSTER_CHECK(agent->service != AgentRecord::Service::drained,
                    "a drained agent runs nothing");
      const JobRecord* job = task.job ? state.find(task.job->job) : nullptr;
      const bool is_of_service = job != nullptr && !job->spec.service.empty();
      CLUSTER_CHECK(
          agent->service != AgentRecord::Service::draining || task.kill_requested || is_of_service,
          "what runs on an agent that drains is being killed, or replaced first");
      for (const VolumeId& volume : task.details->volumes) {
        CLUSTER_CHECK(registry::find_volume(*agent, volume) != nullptr,
                      "a volume outlives its users");
      }
    }
    if (framework->state == FrameworkRecord::State::removed) {
      CLUSTER_CHECK(is_open && task.kill_requested, "a removed framework's tasks are being killed");
    }
    if (is_open && task.job) open_pieces[id] = *task.job;
  }
  for (const TaskRecord& task : state.history()) {
    CLUSTER_CHECK(task.acknowledged && is_terminal(task.status.state) && task.spec.empty() &&
                      task.status.data.empty(),
                  "history has ended, is acknowledged, and needs no spec or data");
  }
  std::size_t ended_jobs = 0, launched_pieces = 0;
  for (const auto& [id, job] : state.jobs()) {
    bool has_launched = false, has_failed = false, all_succeeded = true;
    for (std::size_t s = 0; s < job.tasks.size(); ++s) {
      for (const JobTask& piece : job.tasks[s]) {
        has_launched |= piece.state == JobTask::State::launched;
        has_failed |= piece.state == JobTask::State::failed;
        all_succeeded &= piece.state == JobTask::State::succeeded;
        launched_pieces += piece.state == JobTask::State::launched;
        CLUSTER_CHECK(piece.failures + piece.losses <= piece.attempt, "an end follows a launch");
      }
    }
    CLUSTER_CHECK(!is_terminal(job.state) || !has_launched, "an ended job runs nothing");
    ended_jobs += is_terminal(job.state);
    if (!job.stages.empty()) {
      check_stages(job);
      continue;
    }
    CLUSTER_CHECK(job.state != JobState::stopping || has_launched,
                  "a stopping job waits for tasks");
    CLUSTER_CHECK(job.state != JobState::succeeded || all_succeeded, "success is of all pieces");
    CLUSTER_CHECK(job.state != JobState::active || !has_failed, "a failed piece stops its job");
    CLUSTER_CHECK(job.state != JobState::failed || has_failed, "failure is of a piece");
  }
  CLUSTER_CHECK(launched_pieces == open_pieces.size(), "each launched piece is one open task");
  for (const auto& [id, ref] : open_pieces) {
    const JobTask& piece = state.find(ref.job)->tasks[ref.stage][ref.index];
    CLUSTER_CHECK(piece.state == JobTask::State::launched && piece.task == id.task &&
                      piece.attempt == ref.attempt,
                  "a job's open task is its piece's last launch");
  }
  check_holdings(state);
  CLUSTER_CHECK(state.audit().size() <= limits.audit_kept, "the audit trail is bounded");
  CLUSTER_CHECK(state.roles().size() <= limits.roles_max, "roles are bounded");
  CLUSTER_CHECK(state.secrets().size() <= limits.secrets_max, "secrets are bounded");
  CLUSTER_CHECK(state.grants().size() <= limits.grants_max, "grants are bounded");
  CLUSTER_CHECK(state.tokens().size() <= limits.tokens_max, "tokens are bounded");
  CLUSTER_CHECK(
      state.grants().empty() ||
          std::ranges::any_of(state.grants(),
                              [](const auto& item) { return is_for_permissions(item.second); }),
      "somebody can change permissions");
  CLUSTER_CHECK(state.history().size() <= limits.ended_tasks_kept, "the history is bounded");
  CLUSTER_CHECK(ended_jobs <= limits.ended_jobs_kept, "ended jobs are bounded");
}

inline bool same_tables(const ClusterState& a, const ClusterState& b) {
  return a.tables() == b.tables() && a.frameworks_made() == b.frameworks_made() &&
         a.digest() == b.digest();
}

}  // namespace cluster::test
