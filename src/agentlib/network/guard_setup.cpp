#include "agentlib/network/guard_setup.hpp"

#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cstring>
#include <filesystem>
#include <system_error>
#include <utility>

#include "agentlib/guard/guard.hpp"
#include "agentlib/guard/guard_rules.hpp"
#include "agentlib/limits/cgroup_place.hpp"
#include "agentlib/process/task_directory.hpp"
#include "api/model/job.hpp"
#include "base/files/subprocess.hpp"
#include "base/task/spec_rules.hpp"
#include "base/task/task_ports.hpp"
#include "cluster/project_names.hpp"

namespace cluster::agentlib {
namespace {

constexpr const char* news_mark = "followed";

// The kernel counts the depth of cgroups from the real root, which has the number 1.
bool is_real_cgroup_root(const CgroupMount& mount) {
  struct stat info {};
  return mount.is_v2 && mount.directory.starts_with("/sys/fs/cgroup") &&
         ::stat(mount.directory.c_str(), &info) == 0 && info.st_ino == 1;
}

// Lets the kernel examine rules of every kind.
std::string try_guard_rules(const GuardSetup& setup, const std::string& directory) {
  GuardFacts facts{.setup = setup,
                   .clients = {{.addresses = {"10.87.0.2"}, .ports_here = {1}}},
                   .closed = {1},
                   .has_private_instances = true};
  facts.setup.tasks = facts.setup.agent = setup.mount;
  const std::string rules = guard_rules("cluster-guard", facts) +
                            "add rule inet cluster-guard output socket cgroupv2 level 1 \".\"\n";
  if (const int error = write_file(directory, "trial.nft", rules, {})) {
    return "cannot write to " + directory + ": " + std::strerror(error);
  }
  return run_nft(setup, "--check", directory + "/trial.nft");
}

// The scheduler calls the tasks of a job with several stages "JOB/STAGE".
std::string client_name_of(const TaskKey& key, const TaskSpec& spec) {
  if (key.framework != jobs_framework()) return {};
  std::string name = spec.name;
  const auto stage = spec.labels.find("stage");
  if (stage != spec.labels.end() && name.ends_with("/" + stage->second)) {
    name.resize(name.size() - stage->second.size() - 1);
  }
  // The name of a job in the default project is free text, and may look qualified.
  const bool is_own = project_of_name(name) == spec.settings.project;
  return is_own && rules::is_scoped_id(name) ? name : std::string();
}

}  // namespace

void expect_guard_news(const std::string& agent_directory, bool is_expected) {
  const std::string directory = guard_directory(agent_directory);
  std::error_code ignored;
  if (is_expected) {
    std::filesystem::create_directories(directory, ignored);
    write_file(directory, news_mark, "", {});
  } else {
    std::filesystem::remove(directory + "/" + news_mark, ignored);
  }
}

bool expects_guard_news(const std::string& agent_directory) {
  return read_file(guard_directory(agent_directory) + "/" + news_mark).has_value();
}

std::string open_guard(const std::string& agent_directory, const std::string& cgroup_root,
                       const std::string& slice, bool has_cgroups,
                       const std::string& bridge_range) {
  const std::string directory = guard_directory(agent_directory);
  if (::geteuid() != 0) return "the agent does not run as root";
  if (!expects_guard_news(agent_directory)) return "the agent gives services no addresses";
  if (!has_cgroups) return "the agent cannot use cgroups";
  const std::vector<CgroupPlace> places = own_places();
  const auto place = std::ranges::find_if(places, is_real_cgroup_root, &CgroupPlace::mount);
  if (place == places.end()) return "the machine's root of cgroup v2 is not in /sys/fs/cgroup";
  const GuardSetup setup{
      .nft = find_program("nft"),
      .mount = place->mount.directory,
      .tasks = slice.empty() ? delegated_group(*place) + "/" + cgroup_root : slice,
      .agent = place->directory,
      .bridge_range = bridge_range};
  if (setup.nft.empty()) return "nft is not installed (package nftables)";
  if (auto problem = try_guard_rules(setup, directory); !problem.empty()) return problem;
  if (const int error = write_file(directory, guard_setup_file, encode(setup), {})) {
    return "cannot write to " + directory + ": " + std::strerror(error);
  }
  // Health checks of instances that run already come from the cgroup of this agent now.
  if (has_guard_rules(agent_directory)) update_guard(agent_directory, {}, true);
  return {};
}

Result<void> describe_to_guard(const std::string& agent_directory, const TaskKey& key,
                               const TaskSpec& spec, LaunchOrder& order) {
  std::vector<std::string> allow_from = spec.settings.allow_from;
  // The task network protects its tasks itself.
  if (spec.settings.network.mode == NetworkMode::cluster) allow_from.clear();
  GuardedTask task{.name = client_name_of(key, spec),
                   .allow_from = {allow_from.begin(), allow_from.end()}};
  if (task.name.empty() && allow_from.empty()) return {};
  const auto setup = read_guard_setup(agent_directory);
  if (!setup || order.cgroups.empty()) {
    if (allow_from.empty()) return {};
    return Error{Errc::unsupported, "allow_from: this agent cannot carry it out any more"};
  }
  if (!allow_from.empty()) {
    if (!task.name.empty()) task.allow_from.insert(task.name);
    for (const std::uint64_t port : first_ports(spec.resources, UINT16_MAX)) {
      task.ports.insert(static_cast<std::uint16_t>(port));
    }
  }
  const std::string run = run_directory(agent_directory, key);
  if (spec.settings.network.mode == NetworkMode::host) {
    task.cgroup = order.cgroups.front();
    if (!task.cgroup.starts_with(setup->mount + "/")) {
      task.cgroup_v1 = std::exchange(task.cgroup, guard_cgroup(*setup, run));
      // Entering a cgroup of v2 takes some milliseconds, which other tasks do not spend.
      if (!allow_from.empty() || is_allowed_somewhere(agent_directory, task.name)) {
        // Readers of usage take each number from the last group that has it.
        order.cgroups.insert(order.cgroups.begin(), task.cgroup);
      }
    }
  }
  const int error = write_file(run, guarded_task_file, encode(task), {});
  if (error == 0) return {};
  return Error{Errc::storage, "cannot write to " + run + ": " + std::strerror(error)};
}

void describe_earlier_task(const std::string& agent_directory, const TaskKey& key,
                           const TaskSpec& spec, LaunchOrder order) {
  if (read_file(run_directory(agent_directory, key) + "/" + guarded_task_file)) return;
  // Without its description the task is only refused as a client.
  static_cast<void>(describe_to_guard(agent_directory, key, spec, order));
}

}  // namespace cluster::agentlib
