// Implements version 2: one hierarchy as in Documentation/admin-guide/cgroup-v2. A group passes
// controllers to its children with `cgroup.subtree_control`, and may then have no processes of its
// own.
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <cstring>
#include <filesystem>
#include <sstream>

#include "agentlib/limits/cgroup.hpp"
#include "agentlib/limits/device_filter.hpp"
#include "agentlib/limits/process_budget.hpp"
#include "base/files/whole_file.hpp"

namespace cluster::agentlib {

namespace {

constexpr const char* delegate_advice =
    "; under systemd, add it to Delegate= of user@.service or of the agent's unit";

bool has_word(const std::string& text, std::string_view word) {
  std::istringstream list(text);
  for (std::string item; list >> item;) {
    if (item == word) return true;
  }
  return false;
}

// Returns a line for cgroup.subtree_control that enables ('+') or disables ('-') the controllers of
// all limits, as far as they are available.
std::string controllers_line(char sign, const std::string& available) {
  std::string text;
  for (const char* name : {"cpu", "memory", "pids", "cpuset", "io"}) {
    if (has_word(available, name)) text += (text.empty() ? "" : " ") + (sign + std::string(name));
  }
  return text;
}

// Enables limits for the groups below `group`.
Result<void> hand_down(const std::string& group) {
  const std::string available = read_file(group + "/cgroup.controllers").value_or("");
  int error = write_control(group, "cgroup.subtree_control", controllers_line('+', available));
  if (error != 0) error = write_control(group, "cgroup.subtree_control", "+cpu +memory");
  if (error == 0) return {};
  return Error{error == ENOENT ? Errc::not_found : Errc::permission,
               "cannot enable cpu and memory in " + group +
                   "/cgroup.subtree_control: " + std::strerror(error)};
}

// Creates the root below the group that all agents share.
Result<void> make_root(const std::string& root) {
  const std::string common = root.substr(0, root.rfind('/'));
  // The parent may be a new scope by now, or its owner may have disabled unused controllers.
  if (auto enabled = hand_down(common.substr(0, common.rfind('/'))); !enabled) return enabled;
  for (const std::string& group : {common, root}) {
    auto made = make_group_directory(group);
    if (made) made = hand_down(group);
    if (!made) return made;
  }
  return {};
}

// Each disk scheduler reads another file, and some support no weights.
void set_io_weight(const std::string& group, std::int64_t weight) {
  write_control(group, "io.weight", std::to_string(weight));
  write_control(group, "io.bfq.weight", std::to_string(std::min<std::int64_t>(weight, 1000)));
}

// The root vanishes with its last task, so each task sets this. Linux has `cpu.idle` since 5.15.
void lower_best_effort_root(const std::string& root) {
  if (write_control(root, "cpu.idle", "1") != 0) write_control(root, "cpu.weight", "1");
  set_io_weight(root, 1);
}

// A group's protection is bounded by its parent's. The parent must not have more than the sum,
// because the mount option `memory_recursiveprot` would give the rest to best-effort tasks.
void protect_children(const std::string& group) {
  std::uint64_t sum = 0;
  std::error_code error;
  for (std::filesystem::directory_iterator at(group, error), end; !error && at != end;
       at.increment(error)) {
    if (std::error_code gone; !at->is_directory(gone)) continue;
    const std::string low = read_file(at->path().string() + "/memory.low").value_or("");
    sum += std::strtoull(low.c_str(), nullptr, 10);
  }
  write_control(group, "memory.low", std::to_string(sum));
}

class CgroupsV2 final : public Cgroups {
 public:
  // `controllers` is the content of the file cgroup.controllers.
  CgroupsV2(std::string root, std::string emptied, std::string controllers,
            const CgroupOptions& options)
      : roots_{std::move(root)},
        emptied_(std::move(emptied)),
        controllers_(std::move(controllers)),
        has_scope_(options.parent.ends_with(".scope")),
        cpu_quota_(options.cpu_quota),
        hidden_devices_(options.hidden_devices) {}

  Result<TaskCgroup> make(const std::string& name, const TaskLimits& limits) override {
    TaskCgroup group = at(name, limits.task_class);
    const std::string root = root_for(roots_[0], limits.task_class);
    auto made = make_task_group(group.directories[0], [&] { return make_root(root); });
    if (!made) return std::move(made).error();
    if (limits.is_best_effort()) lower_best_effort_root(root);
    auto limited = limit(group.directories[0], limits);
    if (limited) limited = limit_devices(group.directories[0], name, limits);
    if (!limited) {
      remove_cgroup(group);
      return std::move(limited).error();
    }
    return group;
  }

  TaskCgroup at(const std::string& name, TaskClass task_class) const override {
    std::string directory = root_for(roots_[0], task_class) + "/" + name;
    return {.directories = {directory}, .oom_file = directory + "/memory.events"};
  }

  bool has(std::string_view controller) const override {
    return has_word(controllers_, controller) || (controller == "devices" && ::geteuid() == 0);
  }
  const std::vector<std::string>& roots() const override { return roots_; }
  std::string describe() const override { return "cgroup v2 (cpu, memory)"; }

  void update_protection() override {
    // These are the root and the common group, and then the tasks' own scope and slice.
    std::string group = roots_[0];
    for (int level = 0; level < (has_scope_ ? 4 : 2); ++level) {
      protect_children(group);
      group.resize(group.rfind('/'));
    }
  }

  void leave() override {
    // systemd can't restart a service whose group passes on controllers. The next agent sets the
    // limits of the remaining tasks again.
    if (emptied_.ends_with(".service")) {
      write_control(root_for(roots_[0], TaskClass::best_effort), "cgroup.subtree_control",
                    controllers_line('-', controllers_));
      for (std::string group = roots_[0]; group.size() >= emptied_.size();
           group = group.substr(0, group.rfind('/'))) {
        write_control(group, "cgroup.subtree_control", controllers_line('-', controllers_));
      }
    }
    Cgroups::leave();
  }

 private:
  Result<void> limit_devices(const std::string& directory, const std::string& name,
                             const TaskLimits& limits) const {
    auto set = refuse_devices_v2(directory, limits.unreadable_devices, DeviceAccess::read);
    if (set) set = refuse_devices_v2(directory, limits.unwritable_devices, DeviceAccess::write);
    return set && hidden_devices_ ? refuse_devices_v2(directory, hidden_devices_(name)) : set;
  }

  Result<void> limit(const std::string& directory, const TaskLimits& limits) const {
    if (const Scalar cpus = limits.weighted_cpus(); cpus > Scalar()) {
      auto set = put(directory, "cpu.weight", std::to_string(cpu_weight(cpus)));
      if (!set) return set;
      if (has("io")) set_io_weight(directory, cpu_weight(cpus));
    }
    if (const Scalar quota = limits.cpu_quota(cpu_quota_); quota > Scalar()) {
      auto set = put(directory, "cpu.max",
                     std::to_string(cpu_quota_us(quota)) + " " + std::to_string(cpu_period_us));
      if (!set) return set;
    }
    if (const std::int64_t low = limits.protected_bytes(); low > 0)
      write_control(directory, "memory.low", std::to_string(low));
    if (limits.mem_limit > Scalar()) {
      const std::int64_t bytes = mebibytes_to_bytes(limits.mem_limit);
      if (auto set = put(directory, "memory.max", std::to_string(bytes)); !set) return set;
      write_control(directory, "memory.swap.max", "0");  // A kernel without swap lacks the file.
    }
    if (const std::uint64_t processes = share_processes(roots_[0], limits); processes > 0) {
      auto set = put_if("pids", directory, "pids.max", std::to_string(processes));
      if (!set) return set;
    }
    if (limits.cpuset.empty()) return {};
    return put_if("cpuset", directory, "cpuset.cpus", limits.cpuset);
  }

  Result<void> put_if(const char* controller, const std::string& directory, const char* file,
                      const std::string& value) const {
    if (has(controller)) return put(directory, file, value);
    return Error{Errc::unsupported, std::string("the agent's cgroup has no controller ") +
                                        controller + delegate_advice};
  }

  static Result<void> put(const std::string& directory, const char* file,
                          const std::string& value) {
    int error = write_control(directory, file, value);
    if (error == 0) return {};
    return Error{
        error == EINVAL || error == ERANGE ? Errc::invalid_argument : Errc::failed,
        "cannot set " + directory + "/" + file + " to " + value + ": " + std::strerror(error)};
  }

  std::vector<std::string> roots_;
  std::string emptied_;  // The service's group if its processes had to move, otherwise "".
  std::string controllers_;
  bool has_scope_;
  bool cpu_quota_;
  std::function<std::vector<std::string>(const std::string&)> hidden_devices_;
};

// Moves the processes of `group` into a group below it. Returns true if there were any.
bool empty_group(const std::string& group, const CgroupOptions& options) {
  std::string below = group + "/" + options.root + ".processes";
  bool has_moved = false;
  for (int round = 0; round < 10; ++round) {  // Processes may fork while they are moved.
    std::istringstream processes(read_file(group + "/cgroup.procs").value_or(std::string()));
    bool is_empty = true;
    for (std::string pid; processes >> pid;) {
      if (!make_group_directory(below)) return has_moved;
      if (write_control(below, "cgroup.procs", pid) == 0) is_empty = false;
    }
    if (is_empty) break;
    has_moved = true;
  }
  return has_moved;
}

}  // namespace

Result<std::unique_ptr<Cgroups>> open_cgroups_v2(const CgroupPlace& place,
                                                 const CgroupOptions& options) {
  std::string directory = options.parent_in(place);
  std::string controllers = read_file(directory + "/cgroup.controllers").value_or(std::string());
  for (const char* controller : {"cpu", "memory"}) {
    if (has_word(controllers, controller)) continue;
    return Error{Errc::unsupported, "the cgroup v2 group " + directory + " has no " + controller +
                                        " controller" + delegate_advice};
  }
  std::string emptied;
  // Only the machine's root group may both have processes and pass on controllers. It has no file
  // `cgroup.type`.
  bool is_root = ::access((directory + "/cgroup.type").c_str(), F_OK) != 0;
  if (!is_root && empty_group(directory, options)) emptied = directory;
  const std::string root = directory + "/" + options.root + "/" + options.agent;
  auto made = try_groups({root}, [&] { return make_root(root); });
  if (!made) return std::move(made).error();
  return std::unique_ptr<Cgroups>(
      std::make_unique<CgroupsV2>(root, std::move(emptied), std::move(controllers), options));
}

}  // namespace cluster::agentlib
