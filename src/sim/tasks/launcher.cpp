#include "sim/tasks/launcher.hpp"

#include <algorithm>

#include "agentlib/fence.hpp"
#include "agentlib/health/task_policy.hpp"
#include "agentlib/process/task_result.hpp"
#include "api/wire/spec_codec.hpp"

namespace cluster::sim {

using agentlib::LaunchObserver;
using agentlib::TaskEnd;
using agentlib::TaskRow;

SimLauncher::SimLauncher(World& world, runtime::Host& host, TaskMachine& machine,
                         TaskChecker& checker)
    : world_(world), host_(host), machine_(machine), checker_(checker) {
  machine_.on_end = [this](const TaskKey& key) {
    give([this, key] {
      const auto found = launched_.find(key);
      if (found != launched_.end() && found->second.phase == Phase::running) settle(key);
    });
  };
}

SimLauncher::~SimLauncher() { machine_.on_end = nullptr; }

template <class F>
void SimLauncher::give(F f) {
  host_.post_background(lifeline_.guard(std::move(f)));
}

template <class F>
void SimLauncher::tell(F f) {
  host_.post(lifeline_.guard([this, start = current_, f = std::move(f)] {
    if (start == starts_) f(*observer_);
  }));
}

void SimLauncher::start(LaunchObserver& observer, const std::vector<TaskRow>& known) {
  observer_ = &observer;
  give([this, known, start = ++starts_] {
    current_ = start;
    recover_all(known);
  });
  if (!machine_.problems.empty()) problems_changed();
}

void SimLauncher::problems_changed() {
  give([this] {
    tell([problems = machine_.problems](LaunchObserver& to) { to.on_problems(problems); });
  });
}

void SimLauncher::recover_all(const std::vector<TaskRow>& known) {
  launched_.clear();
  for (const TaskRow& row : known) {
    // A restarting task has ended, and the agent restarts it.
    if (is_terminal(row.status.state) || row.is_restarting) {
      launched_[row.key].phase = Phase::ended;
    } else {
      recover(row);
    }
  }
  std::vector<TaskKey> strangers;
  for (const auto& [key, run] : machine_.runs()) {
    if (!launched_.contains(key)) strangers.push_back(key);
  }
  for (const TaskKey& key : strangers) machine_.remove(key);
}

void SimLauncher::recover(const TaskRow& row) {
  const TaskMachine::Run* found = machine_.find(row.key);
  if (found != nullptr && found->restarts != row.restarts) {  // The files of an earlier run.
    machine_.remove(row.key);
    found = nullptr;
  }
  if (found == nullptr && !row.kill_requested && !row.ends_with_agent) {
    return begin(row.key, row.spec, row.restarts);
  }
  launched_[row.key].phase = Phase::running;
  if (found == nullptr) {
    return end(row.key, {.exit = {}, .reason = {}, .message = "killed before it was started"});
  }
  if (!found->is_running) return settle(row.key);
  tell([key = row.key](LaunchObserver& to) { to.on_task_started(key); });
}

void SimLauncher::launch(const TaskKey& key, const Bytes& spec, bool) {
  give([this, key, spec] {
    if (launched_.contains(key)) {
      return checker_.violated("an agent launches task " + key.task.value() + " again");
    }
    machine_.remove(key);
    begin(key, spec, 0);
  });
}

void SimLauncher::restart(const TaskKey& key, const Bytes& spec, bool, std::uint32_t restarts) {
  give([this, key, spec, restarts] {
    const auto found = launched_.find(key);
    if (found == launched_.end()) return;
    if (found->second.phase != Phase::ended) {
      return checker_.violated("an agent restarts task " + key.task.value() + ", which still runs");
    }
    machine_.remove(key);
    begin(key, spec, restarts);
  });
}

void SimLauncher::begin(const TaskKey& key, const Bytes& spec, std::uint32_t restarts) {
  launched_[key] = {.phase = Phase::preparing, .preparation = ++last_preparation_};
  for (const agentlib::AgentProblem& problem : machine_.problems) {
    if (!problem.blocks_launches) continue;
    return end(key, {.exit = {}, .reason = problem.kind, .message = problem.message});
  }
  TaskPlan plan = machine_.plan(key, spec, restarts);
  const auto decoded = wire::decode_task_spec(spec.view());
  plan.needs_lease = decoded && agentlib::needs_lease(key, decoded->settings);
  if (plan.prepares == Duration{}) return on_prepared(key, last_preparation_, plan, restarts);
  world_.after(
      plan.prepares,
      [&host = host_, step = lifeline_.guard([this, key, plan, restarts, id = last_preparation_] {
        on_prepared(key, id, plan, restarts);
      })]() mutable { host.post_background(std::move(step)); });
}

void SimLauncher::on_prepared(const TaskKey& key, std::uint64_t preparation, const TaskPlan& plan,
                              std::uint32_t restarts) {
  const auto found = launched_.find(key);
  if (found == launched_.end() || found->second.preparation != preparation) return;
  Launched& task = found->second;
  if (task.wants_terminate || task.wants_destroy) {
    return end(key, {.exit = {}, .reason = {}, .message = "killed before it was started"});
  }
  if (!plan.fails.empty()) {
    return end(key, {.exit = {}, .reason = plan.fails, .message = "the launch failed"});
  }
  if (plan.needs_lease && machine_.lease().stop_at <= world_.now()) {
    return end(key, {.exit = {}, .reason = reason_fenced, .message = stopped_by_fence});
  }
  if (std::string why = machine_.refusal_of_start ? machine_.refusal_of_start(key) : "";
      !why.empty()) {
    return end(key, {.exit = {}, .reason = "launch_failed", .message = std::move(why)});
  }
  task.phase = Phase::running;
  machine_.start(key, plan, restarts);
  tell([key](LaunchObserver& to) { to.on_task_started(key); });
}

// The task's process has ended, and its supervisor has recorded how, unless the machine failed.
void SimLauncher::settle(const TaskKey& key) {
  const TaskMachine::Run* run = machine_.find(key);
  if (run != nullptr && run->end) {
    tell([key](LaunchObserver& to) { to.on_task_started(key); });
    if (run->end->exit != TaskExit{} || !run->end->reason.empty()) return end(key, *run->end);
    switch (agentlib::step_after_success(
        {.has_outputs = run->plan.has_outputs, .is_of_earlier_boot = run->is_of_earlier_boot})) {
      case agentlib::AfterSuccess::report: return end(key, *run->end);
      case agentlib::AfterSuccess::seal: return seal(key, *run->end);
      case agentlib::AfterSuccess::lose: return end(key, agentlib::end_with_lost_results());
    }
  }
  end(key, {.exit = {}, .reason = "supervisor_died", .message = "its supervisor died"});
}

void SimLauncher::seal(const TaskKey& key, const TaskEnd& how) {
  launched_[key] = {.phase = Phase::sealing, .preparation = ++last_preparation_};
  host_.post_disk(lifeline_.guard([this, key, how, id = last_preparation_] {
    const auto found = launched_.find(key);
    if (found == launched_.end() || found->second.preparation != id) return;
    machine_.sync_outputs(key);
    end(key, how);
  }));
}

void SimLauncher::end(const TaskKey& key, TaskEnd end) {
  launched_[key].phase = Phase::ended;
  tell([key, end = std::move(end)](LaunchObserver& to) { to.on_task_ended(key, end); });
}

void SimLauncher::terminate(const TaskKey& key) {
  give([this, key] {
    const auto found = launched_.find(key);
    if (found == launched_.end()) return;
    if (found->second.phase == Phase::preparing) found->second.wants_terminate = true;
    if (found->second.phase == Phase::running) machine_.terminate(key);
  });
}

void SimLauncher::destroy(const TaskKey& key) {
  give([this, key] {
    const auto found = launched_.find(key);
    if (found == launched_.end()) return;
    if (found->second.phase == Phase::preparing) found->second.wants_destroy = true;
    if (found->second.phase == Phase::running) machine_.destroy(key);
  });
}

void SimLauncher::forget(const TaskKey& key) {
  give([this, key] {
    const auto found = launched_.find(key);
    if (found == launched_.end()) return;
    if (found->second.phase != Phase::ended) {
      return checker_.violated("an agent forgets task " + key.task.value() + " before its end");
    }
    launched_.erase(found);
    const TaskMachine::Run* run = machine_.find(key);
    if (auto& held = machine_.held_files; held && run != nullptr && run->end)
      (run->end->exit == TaskExit{} ? held->outputs : held->logs).push_back(key.task);
    machine_.remove(key);
  });
}

void SimLauncher::release_files(const std::vector<TaskId>& tasks, const OnHeldFiles& done) {
  if (!machine_.held_files) return;
  give([this, tasks, done] {
    for (const TaskId& task : tasks) {
      std::erase(machine_.held_files->outputs, task);
      std::erase(machine_.held_files->logs, task);
    }
    tell([done, held = *machine_.held_files](LaunchObserver&) { done(held); });
  });
}

void SimProber::begin(const TaskKey& task, std::uint64_t number, const HealthCheck& check,
                      Done done) {
  const std::pair probe(task, number);
  open_[probe] = std::move(done);
  auto answer = lifeline_.guard([this, probe, is_of_sockets = agentlib::is_of_listeners(check)] {
    const auto found = open_.extract(probe);
    if (!found) return;
    if (is_of_sockets) return found.mapped()("");  // Simulated tasks have none.
    const TaskMachine::Run* run = machine_.find(probe.first);
    const bool is_healthy =
        run != nullptr && run->is_running && world_.now() - run->started_at < run->plan.healthy_for;
    found.mapped()(is_healthy ? "" : "it does not answer");
  });
  world_.after(
      between(world_.random(), Duration(10), std::chrono::milliseconds(5)),
      [&host = host_, answer = std::move(answer)]() mutable { host.post(std::move(answer)); });
}

}  // namespace cluster::sim
