// Limits the resources of tasks with Linux control groups: version 1 (one hierarchy per controller)
// or version 2 (one for all), depending on what the machine has and lets us write.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "agentlib/limits/cgroup_place.hpp"
#include "base/task/task_memory.hpp"
#include "cluster/resources.hpp"
#include "cluster/result.hpp"
#include "cluster/task_settings.hpp"
#include "cluster/usage.hpp"

namespace cluster::agentlib {

// Lists the limits that the groups of a task enforce.
struct TaskLimits {
  TaskLimits(Resources limited = {}) : resources(std::move(limited)) {}  // NOLINT: implicit.

  Resources resources;              // `cpus` and `mem`, also revocable ones, unless they are 0.
  std::uint32_t processes_max = 0;  // Processes and threads; 0: no limit.
  std::string cpuset;               // The processors that the task may use: "0-3,8". Empty: all.
  bool cpu_burst = false;           // `cpus` is only a weight.
  Scalar mem_limit = memory_request_of(resources);  // 0: none.
  TaskClass task_class = TaskClass::production;
  Scalar cpus_max{};                              // The quota with `cpu_burst`; 0: none.
  std::vector<std::string> unreadable_devices{};  // Device files of the machine.
  std::vector<std::string> unwritable_devices{};
  bool is_confined = false;  // It gets only a share of the machine's processes.

  Scalar cpus() const { return resources.cpus() + resources.scalar(revocable_cpus); }
  // Returns 0 for no quota. `cpus_max` also applies on an agent that lets all tasks burst.
  Scalar cpu_quota(bool limits_to_cpus) const {
    return cpu_burst || !limits_to_cpus ? cpus_max : cpus();
  }
  bool restricts_devices() const {
    return !unreadable_devices.empty() || !unwritable_devices.empty();
  }
  bool is_best_effort() const { return task_class == TaskClass::best_effort; }
  // True if a kill for the machine's memory is an eviction. Without a limit, the task itself may
  // have exhausted it.
  bool yields_memory() const { return is_best_effort() && mem_limit > Scalar(); }
  // Returns the number of CPUs that gives the task its weights for CPU and IO; 0: the default.
  Scalar weighted_cpus() const;
  // The kernel reclaims this much of the task's memory last.
  std::int64_t protected_bytes() const;
};

// The groups of one task.
struct TaskCgroup {
  std::vector<std::string> directories;  // One per hierarchy.
  std::string oom_file;                  // A file with a line "oom_kill N"; empty: none.
};

// Removes the groups of an agent if they are empty, and the common group around them if it was the
// last agent's.
void remove_agent_groups(const std::vector<std::string>& groups);

// Best-effort tasks have their groups in a sibling of the agent's root, so that any number of them
// competes with other tasks as one idle group.
inline constexpr std::string_view best_effort_suffix = ".best-effort";
std::string root_for(const std::string& root, TaskClass);

class Cgroups {
 public:
  virtual ~Cgroups() = default;
  // Creates the groups `name` with these limits. Also creates missing roots, which the last
  // supervisor removes when it ends. Fails with `unsupported` if this machine lacks a limit.
  virtual Result<TaskCgroup> make(const std::string& name, const TaskLimits& limits) = 0;
  // Returns all groups that a task with this name and class may have.
  virtual TaskCgroup at(const std::string& name, TaskClass) const = 0;
  // Returns true if "pids", "cpuset" or "devices" can be limited.
  virtual bool has(std::string_view controller) const = 0;
  // The directories that contain the tasks' groups, one per hierarchy.
  virtual const std::vector<std::string>& roots() const = 0;
  virtual std::string describe() const = 0;  // "cgroup v1 (cpu, memory)"
  // Makes the groups around the tasks pass on the memory protection that these have now.
  virtual void update_protection() {}
  // Call it once, when the agent ends, and nothing else after it. Tasks may still be running.
  virtual void leave();
};

struct CgroupOptions {
  std::string root;   // "cluster"
  std::string agent;  // The agent's group below `root`.
  bool cpu_quota = true;
  // Returns the device files that the task with this group must not use. Empty: all may be used.
  std::function<std::vector<std::string>(const std::string& group)> hidden_devices{};
  // The directory of cgroup v2 that gets `root`. Empty: `delegated_group`.
  std::string parent{};

  std::string parent_in(const CgroupPlace& place) const {
    return parent.empty() ? delegated_group(place) : parent;
  }
};

// On failure, the error's text is a clause that says why this machine does not allow it.
Result<std::unique_ptr<Cgroups>> open_cgroups(const std::vector<CgroupPlace>& places,
                                              const CgroupOptions& options);
Result<std::unique_ptr<Cgroups>> open_cgroups_v1(const std::vector<CgroupPlace>& places,
                                                 const CgroupOptions& options);
Result<std::unique_ptr<Cgroups>> open_cgroups_v2(const CgroupPlace& place,
                                                 const CgroupOptions& options);

// Returns the groups that tasks' supervisors should create and enter, if this process may do that.
// They are outside the agent's own group, so that a service manager that kills everything in that
// group spares them.
std::vector<std::string> find_supervisor_groups(const std::vector<CgroupPlace>& places,
                                                const CgroupOptions& options);

// Returns true once the groups are gone, and false if they are still in use: try again.
bool remove_cgroup(const TaskCgroup& cgroup);
// Returns the names of the groups below the roots.
std::vector<std::string> list_cgroups(const Cgroups& cgroups, TaskClass = TaskClass::production);

// Convert `cpus` to the kernel's units.
inline constexpr std::int64_t cpu_period_us = 100'000;
std::int64_t cpu_quota_us(Scalar cpus);
std::int64_t cpu_shares(Scalar cpus);  // v1: 1024 per cpu.
std::int64_t cpu_weight(Scalar cpus);  // v2: 100 per cpu, 1 to 10000.

// Returns 0 or an errno.
int write_control(const std::string& directory, const std::string& file, const std::string& value);
Result<void> make_group_directory(const std::string& directory);
// Creates an agent's groups to test whether it may, and removes them. Groups exist only while there
// are tasks, so that a killed agent leaves none behind.
Result<void> try_groups(const std::vector<std::string>& groups,
                        const std::function<Result<void>()>& make);
// Creates a task's group. Calls `make_roots` if the groups around it are missing.
Result<void> make_task_group(const std::string& directory,
                             const std::function<Result<void>()>& make_roots);

}  // namespace cluster::agentlib
