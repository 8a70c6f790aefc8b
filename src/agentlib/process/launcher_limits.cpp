// The limits of tasks that the process launcher runs: cgroups and disk space.
#include <filesystem>

#include "agentlib/container/translate.hpp"
#include "agentlib/guard/guard_setup.hpp"
#include "agentlib/process/process_launcher.hpp"
#include "agentlib/process/task_directory.hpp"
#include "agentlib/process/task_process.hpp"
#include "api/wire/spec_codec.hpp"

namespace cluster::agentlib {

Result<void> ProcessLauncher::limit(const TaskKey& key, Run& run, const TaskSpec& spec,
                                    LaunchOrder& order) {
  order.cgroups.clear();  // An order of an earlier agent has the groups of that time.
  order.agent_cgroups.clear();
  order.oom_file.clear();
  const TaskLimits limits = limits_of(spec);
  if (!options_.cgroups && limits.restricts_devices()) {
    return Error{Errc::unsupported, "devices: without cgroups, the agent can only allow \"rw\""};
  }
  if (!options_.cgroups) return describe_to_guard(options_.directory, key, spec, order);
  auto cgroup = options_.cgroups->make(cgroup_name(key), limits);
  if (!cgroup) return std::move(cgroup).error();
  run.cgroup = std::move(*cgroup);
  groups_.spare(run.cgroup);  // An earlier task with this id may have left them to be removed.
  order.cgroups = run.cgroup.directories;
  for (const std::string& root : options_.cgroups->roots()) {
    order.agent_cgroups.push_back(root);
    order.agent_cgroups.push_back(std::filesystem::path(root).parent_path().string());
  }
  order.oom_file = run.cgroup.oom_file;
  return describe_to_guard(options_.directory, key, spec, order);
}

// Sets the limits again: they are lost when the group of the agent's service stops passing on
// controllers.
void ProcessLauncher::limit_again(const TaskRow& row, const TaskCgroup& cgroup) {
  const std::string name = cgroup_name(row.key);
  if (!options_.cgroups || options_.cgroups->at(name).directories != cgroup.directories) return;
  auto spec = wire::decode_task_spec(row.spec.view());
  // The limits of an executor include those of its tasks, which the agent sets afterwards.
  if (spec && !spec->settings.is_executor)
    static_cast<void>(options_.cgroups->make(name, limits_of(*spec)));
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
  const std::string name = cgroup_name(key);
  if (options_.cgroups && options_.cgroups->at(name).directories == run.cgroup.directories) {
    static_cast<void>(options_.cgroups->make(name, limits_of(*spec)));
  }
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
