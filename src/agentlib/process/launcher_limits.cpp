// The limits of tasks that the process launcher runs: cgroups and disk space.
#include <filesystem>

#include "agentlib/container/translate.hpp"
#include "agentlib/health/task_policy.hpp"
#include "agentlib/modules/network_module.hpp"
#include "agentlib/process/process_launcher.hpp"
#include "agentlib/process/task_directory.hpp"
#include "agentlib/process/task_process.hpp"
#include "api/wire/spec_codec.hpp"
#include "base/files/record_fields.hpp"

namespace cluster::agentlib {

namespace {

ProcessPriority priority_of(const TaskLimits& limits, bool has_cgroups) {
  if (limits.is_best_effort())
    return {.oom_score = 1000, .io = ProcessPriority::io_idle, .is_idle = !has_cgroups};
  ProcessPriority priority;
  if (limits.task_class == TaskClass::batch)
    priority = {.oom_score = 700, .io = ProcessPriority::io_low};
  // Within a class, tasks that cannot exceed their reservation are killed last.
  if (limits.mem_limit == Scalar() || limits.mem_limit > limits.resources.mem())
    priority.oom_score += 100;
  return priority;
}

}  // namespace

Result<void> ProcessLauncher::limit(const TaskKey& key, Run& run, const TaskSpec& spec,
                                    LaunchOrder& order) {
  order.cgroups.clear();  // An order of an earlier agent has the groups of that time.
  order.agent_cgroups.clear();
  order.oom_file.clear();
  const TaskLimits limits = limits_of(spec);
  run.yields_memory = limits.yields_memory();
  order.priority = priority_of(limits, options_.cgroups != nullptr);
  if (!options_.cgroups && limits.restricts_devices()) {
    return Error{Errc::unsupported, "devices: without cgroups, the agent can only allow \"rw\""};
  }
  const auto guard = [&] {
    const auto& network = options_.files.modules.network;
    return network ? network->guard_task(options_.directory, key, spec, order) : Result<void>();
  };
  if (!options_.cgroups) return guard();
  auto cgroup = options_.cgroups->make(cgroup_name(key), limits);
  if (!cgroup) return std::move(cgroup).error();
  run.cgroup = std::move(*cgroup);
  groups_.spare(run.cgroup);  // An earlier task with this id may have left them to be removed.
  order.cgroups = run.cgroup.directories;
  for (const std::string& root : options_.cgroups->roots()) {
    order.agent_cgroups.push_back(root_for(root, limits.task_class));
    order.agent_cgroups.push_back(std::filesystem::path(root).parent_path().string());
  }
  order.oom_file = run.cgroup.oom_file;
  return guard();
}

// Sets the limits again: they are lost when the group of the agent's service stops passing on
// controllers.
void ProcessLauncher::limit_again(const TaskRow& row, const TaskCgroup& cgroup) {
  auto spec = wire::decode_task_spec(row.spec.view());
  // The limits of an executor include those of its tasks, which the agent sets afterwards.
  if (spec && !spec->settings.is_executor) change_limits(row.key, *spec, cgroup);
}

void ProcessLauncher::change_limits(const TaskKey& key, const TaskSpec& spec,
                                    const TaskCgroup& cgroup) {
  if (!options_.cgroups) return;
  const std::string name = cgroup_name(key);
  TaskLimits limits = limits_of(spec);
  const auto has_groups = [&] {
    // With cgroup v1 a task joins only some hierarchies, but always that of the memory.
    return options_.cgroups->at(name, limits.task_class).oom_file == cgroup.oom_file;
  };
  // An earlier version has started it among the other tasks, and it cannot move with its memory.
  if (limits.is_best_effort() && !has_groups()) limits.task_class = TaskClass::batch;
  if (has_groups()) static_cast<void>(options_.cgroups->make(name, limits));
}

void ProcessLauncher::look_at_memory() {
  if (options_.cgroups) options_.cgroups->update_protection();
  for (const auto& [key, run] : runs_) {
    if (run.phase == Phase::running) tell_oom_kills(key, count_oom_kills(run.cgroup.oom_file));
  }
}

void ProcessLauncher::tell_oom_kills(const TaskKey& key, std::uint32_t total) {
  if (total == 0) return;
  const std::string directory = run_directory(options_.directory, key);
  std::uint32_t reported = 0;
  parse_number(read_file(directory + "/" + reported_oom_kills_file).value_or("0"), reported);
  if (total <= reported) return;
  if (write_file(directory, reported_oom_kills_file, std::to_string(total), {}) != 0) return;
  tell([key, count = total - reported](LaunchObserver& to) { to.on_oom_kills(key, count); });
}

void ProcessLauncher::settle_oom_kills(const TaskKey& key, const Run& run, const ExitRecord& record,
                                       TaskEnd& end) {
  if (end.reason == "machine_memory") {
    if (!run.yields_memory) return;
    end.reason = reason_evicted;
    end.message = "other tasks need the memory: the kernel killed it when the machine ran out";
  } else if (end.reason != "memory_limit") {
    tell_oom_kills(key, record.oom_kills);
  }
}

void ProcessLauncher::set_limits(const TaskKey& key, const Bytes& spec,
                                 const Resources& for_tasks) {
  loop_.give([this, key, spec, for_tasks] { limit_running(key, spec, for_tasks); });
}

void ProcessLauncher::limit_running(const TaskKey& key, const Bytes& encoded,
                                    const Resources& for_tasks) {
  const auto found = runs_.find(key);
  auto spec = wire::decode_task_spec(encoded.view());
  if (found == runs_.end() || found->second.phase != Phase::running || !spec) return;
  Run& run = found->second;
  const bool has_disk_limit = disk_limit_of(*spec) != 0;
  spec->resources += for_tasks;
  TaskSettings& settings = spec->settings;
  if (settings.mem_max > 0) settings.mem_max += for_tasks.mem().to_double();
  if (settings.cpus_max > 0) settings.cpus_max += for_tasks.cpus().to_double();
  change_limits(key, *spec, run.cgroup);
  if (!has_disk_limit) return;
  run.disk_bytes_max = disk_limit_of(*spec);
  watch_disk(key, run);
}

void ProcessLauncher::watch_disk(const TaskKey& key, const Run& run) {
  std::vector<DiskWatchPlace> places = run.volumes;
  if (run.disk_bytes_max != 0) {
    const std::string directory = run_directory(options_.directory, key);
    places.push_back({.directories = {sandbox_directory(options_.directory, key), directory,
                                      layer_directory(options_.directory, key) + "/upper"},
                      .free_bytes = image_copy_size(directory),
                      .bytes_max = run.disk_bytes_max});
  }
  if (!places.empty()) disks_.begin(key, std::move(places));
}

void ProcessLauncher::on_disk_exceeded(const TaskKey& key, const std::string& problem) {
  const auto found = runs_.find(key);
  if (found == runs_.end() || found->second.phase != Phase::running) return;
  Run& run = found->second;
  run.disk_problem = problem;
  send_signal(loop_.file(run.watch), destroy_signal);
}

}  // namespace cluster::agentlib
