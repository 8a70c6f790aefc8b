// How the process launcher finds the tasks of an earlier agent again, and removes what belongs to
// none.
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <set>

#include "agentlib/access/stage_outputs.hpp"
#include "agentlib/container/remove_tree.hpp"
#include "agentlib/container/translate.hpp"
#include "agentlib/health/task_policy.hpp"
#include "agentlib/modules/network_module.hpp"
#include "agentlib/preparation/volume_health.hpp"
#include "agentlib/process/process_launcher.hpp"
#include "agentlib/process/task_directory.hpp"
#include "agentlib/process/task_process.hpp"
#include "api/wire/spec_codec.hpp"
#include "base/task/once_label.hpp"

namespace cluster::agentlib {

namespace fs = std::filesystem;

namespace {

constexpr const char* boot_file = "boot";  // In the agent's directory.

SandboxKeeper::Clock::time_point time_of(const fs::path& path) {
  struct stat info {};
  if (::stat(path.c_str(), &info) != 0) return {};
  return SandboxKeeper::Clock::from_time_t(info.st_mtime);
}

// Writing to a file does not change the time of its sandbox.
SandboxKeeper::Clock::time_point time_of_last_output(const fs::path& task) {
  auto latest = time_of(task / "sandbox");
  std::error_code error;
  for (fs::directory_iterator at(task, error), last; !error && at != last; at.increment(error)) {
    if (at->path().extension() == ".times") latest = std::max(latest, time_of(at->path()));
  }
  return latest;
}

// True if the records in a run directory are not yet those of the task's latest restart.
bool is_of_earlier_run(const std::optional<LaunchOrder>& order, const TaskRow& row) {
  return order && row.restarts > 0 && restarts_of(*order) != row.restarts;
}

// The mark of no process. Whoever writes it keeps supervisors from starting the task.
ProcessMark mark_of_nobody(const std::string& boot) { return {.pid = 1, .boot = boot}; }

}  // namespace

// Supervisors do not wait until their records are on the disk, so a crash of the machine may lose
// them. Each agent therefore stores in which boot it runs, before it launches anything. After a
// restart of the machine, a task without records may have run, and must not run twice.
void ProcessLauncher::look_for_reboot(const std::vector<TaskRow>& known) const {
  const auto before = read_file(options_.directory + "/" + boot_file);
  if (before == boot_id()) return;
  for (const TaskRow& row : known) {
    if (!before || is_terminal(row.status.state) || row.is_restarting) continue;
    const std::string directory = run_directory(options_.directory, row.key);
    if (is_of_earlier_run(read_order(directory), row)) remove_tree(directory);
    if (read_mark(directory, supervisor_file)) continue;
    std::error_code ignored;
    fs::create_directories(directory, ignored);
    write_file(directory, supervisor_file, encode(mark_of_nobody(*before)), {});
  }
  write_file(options_.directory, boot_file, boot_id(), {.durable = true});
}

void ProcessLauncher::recover_all(const std::vector<TaskRow>& known) {
  abandon_runs();
  look_for_reboot(known);
  problems_.clear();
  look_at_ = {};
  for (const TaskRow& row : known) {
    // An agent without an archive may have launched a task with the id of an archived one.
    if (!is_terminal(row.status.state)) keeper_.drop(row.key);
    if (is_terminal(row.status.state)) {
      runs_[row.key].phase = Phase::ended;
      outputs_.end(row.key);
    } else {
      recover(row);
    }
  }
  clean_up();
}

void ProcessLauncher::recover(const TaskRow& row) {
  Run& run = runs_[row.key];
  if (row.is_restarting) {  // It has ended, and the agent restarts it.
    run.phase = Phase::ended;
    return;
  }
  const std::string directory = run_directory(options_.directory, row.key);
  auto order = read_order(directory);
  if (is_of_earlier_run(order, row)) {
    remove_tree(directory);
    order.reset();
  }
  if (order) {
    // The order has the task's actual groups; the agent's groups may have moved since.
    run.cgroup = {.directories = order->cgroups, .oom_file = order->oom_file};
    run.image_files = files_.hold(directory, *order);
    run.starts_later = starts_later(*order);
  }
  // A disk can lose the supervisor's records although the machine has not restarted.
  bool may_have_run =
      row.status.state == TaskState::running && row.status.reason != reason_restarting;
  if (auto spec = wire::decode_task_spec(row.spec.view())) {
    if (order && spec->labels.contains(once_label)) may_have_run = true;
    const auto& network = options_.files.modules.network;
    if (order && network) network->guard_earlier_task(options_.directory, row.key, *spec, *order);
    run.yields_memory = limits_of(*spec).yields_memory();
    run.is_of_job = spec->job.has_value();
    run.has_outputs = !spec->settings.outputs.empty();
    run.disk_bytes_max = disk_limit_of(*spec);
    run.volumes = volumes_with_sizes(*spec, options_.directory + "/volumes");
    run.written_volumes = written_volumes(spec->settings);
  }
  run.was_told_to_end = row.kill_requested;
  if (read_end(directory)) return settle(row.key, run, time_of_end(directory));
  if (auto supervisor = read_mark(directory, supervisor_file)) {
    if (is_alive(*supervisor)) limit_again(row, run.cgroup);
    return attach(row.key, run, *supervisor);
  }
  // No supervisor has started, but one may be about to. Only the first process that creates the
  // file may run the task.
  if (!row.kill_requested && !row.ends_with_agent && !may_have_run) {
    return begin(row.key, run, {.spec = row.spec, .restarts = row.restarts});
  }
  std::error_code error;
  fs::create_directories(directory, error);
  int taken = write_file(directory, supervisor_file, encode(mark_of_nobody(boot_id())),
                         {.exclusive = true});
  auto supervisor = read_mark(directory, supervisor_file);
  if (taken == EEXIST && supervisor) return attach(row.key, run, *supervisor);
  // The file could not be created. Without the order, a late supervisor can't start the task.
  if (taken != 0) fs::remove(directory + "/" + order_file, error);
  if (may_have_run) {
    return end(row.key, run,
               TaskEnd{.reason = reason_machine_restarted,
                       .message = "its records are lost, and how the task ended is not known"});
  }
  end(row.key, run,
      TaskEnd{.message = row.kill_requested ? "killed before it was started"
                                            : "its agent ended before it began"});
}

void ProcessLauncher::release_files(const std::vector<TaskId>& tasks, const OnHeldFiles& done) {
  loop_.give([this, tasks, done] {
    keeper_.release(tasks);
    keeper_.collect(SandboxKeeper::Clock::now());
    tell([done, held = keeper_.next_held()](LaunchObserver&) { done(held); });
  });
}

void ProcessLauncher::clean_up() {
  std::error_code error;
  for (fs::directory_iterator framework(tasks_directory(options_.directory), error), last;
       !error && framework != last; framework.increment(error)) {
    std::error_code inner;
    for (fs::directory_iterator task(framework->path(), inner); !inner && task != last;
         task.increment(inner)) {
      TaskKey key{FrameworkId(framework->path().filename().string()),
                  TaskId(task->path().filename().string())};
      if (!is_safe(key) || runs_.contains(key)) continue;
      removed_.remove(run_directory(options_.directory, key));
      keeper_.dequeue(key);
      // The time of the list is that of the task's end, if it has one.
      keeper_.add(key, std::max(time_of_last_output(task->path()),
                                time_of(task->path() / stage_outputs_file)));
    }
  }
  collect_at_ = {};  // There may be too many sandboxes now.
  // The groups that a copy does not know belong to the tasks of the original.
  if (!options_.cgroups || mark_.is_duplicate()) return;
  std::set<std::string> wanted;
  for (const auto& [key, run] : runs_) {
    if (run.phase != Phase::ended) wanted.insert(cgroup_name(key));
  }
  for (const TaskClass place : {TaskClass::production, TaskClass::best_effort}) {
    for (const std::string& name : list_cgroups(*options_.cgroups, place)) {
      if (!wanted.contains(name)) groups_.add(options_.cgroups->at(name, place));
    }
  }
}

}  // namespace cluster::agentlib
