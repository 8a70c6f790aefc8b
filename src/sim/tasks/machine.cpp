#include "sim/tasks/machine.hpp"

#include <algorithm>
#include <utility>

namespace cluster::sim {
namespace {

constexpr int sigterm = 15;
constexpr int sigkill = 9;
constexpr Duration kill_time = std::chrono::microseconds(300);

}  // namespace

const TaskMachine::Run* TaskMachine::find(const TaskKey& key) const {
  const auto found = runs_.find(key);
  return found == runs_.end() ? nullptr : &found->second;
}

bool TaskMachine::is_idle() const {
  return std::none_of(runs_.begin(), runs_.end(),
                      [](const auto& one) { return one.second.is_running; });
}

void TaskMachine::start(const TaskKey& key, TaskPlan plan, std::uint32_t restarts) {
  checker_.on_process_started(key, restarts);
  const Duration runs = plan.runs;
  const TaskExit exit = plan.exit;
  runs_.insert_or_assign(key, Run{.number = ++last_number_,
                                  .restarts = restarts,
                                  .plan = std::move(plan),
                                  .started_at = world_.now()});
  if (on_process) on_process(key, true);
  end_later(key, runs, exit);
}

void TaskMachine::terminate(const TaskKey& key) {
  if (const Run* run = find(key)) end_later(key, run->plan.stops_after, {.signal = sigterm});
}

void TaskMachine::destroy(const TaskKey& key) { end_later(key, kill_time, {.signal = sigkill}); }

void TaskMachine::end_later(const TaskKey& key, Duration after, TaskExit exit) {
  const Run* run = find(key);
  if (run == nullptr || !run->is_running || after == Duration::max()) return;
  world_.after(after, [this, key, exit, number = run->number] {
    const auto found = runs_.find(key);
    if (found == runs_.end() || found->second.number != number || !found->second.is_running) return;
    found->second.is_running = false;
    found->second.end = agentlib::TaskEnd{
        .exit = exit, .reason = {}, .message = {}, .data = found->second.plan.result};
    if (found->second.is_fenced)
      found->second.end = {.exit = exit, .reason = reason_fenced, .message = stopped_by_fence};
    if (found->second.plan.has_outputs && exit == TaskExit{}) unsynced_.insert(key);
    checker_.on_process_ended(key, exit);
    if (on_process) on_process(key, false);
    if (on_end) on_end(key);
  });
}

void TaskMachine::remove(const TaskKey& key) {
  const auto found = runs_.find(key);
  if (found == runs_.end()) return;
  if (found->second.is_running) {
    checker_.violated("an agent forgot task " + key.task.value() + ", which still runs");
  }
  runs_.erase(found);
}

void TaskMachine::set_lease(const VolumeLease& lease) {
  lease_ = lease;
  if (lease == VolumeLease()) return;
  world_.at(std::max(lease.stop_at, world_.now()), [this] { enforce_lease(); });
}

void TaskMachine::enforce_lease() {
  if (world_.now() < lease_.stop_at) return;
  for (auto& [key, run] : runs_) {
    if (!run.is_running || !run.plan.needs_lease || std::exchange(run.is_fenced, true)) continue;
    terminate(key);
    end_later(key, std::max(lease_.kill_at - world_.now(), kill_time), {.signal = sigkill});
  }
}

void TaskMachine::fail() {
  if (lease_ != VolumeLease()) lease_ = {.stop_at = world_.now(), .kill_at = world_.now()};
  for (const TaskKey& key : std::exchange(unsynced_, {})) checker_.on_outputs_lost(key);
  for (auto& [key, run] : runs_) {
    run.is_of_earlier_boot = true;
    if (!run.is_running) continue;
    run.is_running = false;
    checker_.on_process_ended(key, std::nullopt);
    if (on_process) on_process(key, false);
  }
}

}  // namespace cluster::sim
