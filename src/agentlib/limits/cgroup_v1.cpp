// Implements version 1: one hierarchy for each controller, as in
// Documentation/admin-guide/cgroup-v1.
#include <cerrno>
#include <cstring>

#include "agentlib/limits/cgroup.hpp"
#include "agentlib/limits/device_filter.hpp"
#include "agentlib/limits/process_budget.hpp"
#include "base/files/whole_file.hpp"

namespace cluster::agentlib {

namespace {

// New groups of this hierarchy have no processors, and accept no process until they have some.
Result<void> copy_processors(const std::string& group) {
  const std::string parent = group.substr(0, group.rfind('/'));
  for (const char* file : {"cpuset.cpus", "cpuset.mems"}) {
    auto own = read_file(group + "/" + file);
    if (own && *own != "\n" && !own->empty()) continue;
    const int error = write_control(group, file, read_file(parent + "/" + file).value_or(""));
    if (error == 0) continue;
    return Error{error == ENOENT ? Errc::not_found : Errc::failed,
                 "cannot set " + group + "/" + file + ": " + std::strerror(error)};
  }
  return {};
}

// One hierarchy, with the agent's group in it.
struct Hierarchy {
  std::string controller;
  std::string root;
};

// Creates the agent's group below the group that all agents share.
Result<void> make_root(const Hierarchy& hierarchy) {
  for (const std::string& group :
       {hierarchy.root.substr(0, hierarchy.root.rfind('/')), hierarchy.root}) {
    auto made = make_group_directory(group);
    if (made && hierarchy.controller == "cpuset") made = copy_processors(group);
    if (!made) return made;
  }
  return {};
}

class CgroupsV1 final : public Cgroups {
 public:
  // The first two hierarchies are "cpu" and "memory". Tasks enter the others only if they need
  // them, because each takes time.
  CgroupsV1(std::vector<Hierarchy> hierarchies, const CgroupOptions& options)
      : hierarchies_(std::move(hierarchies)),
        cpu_quota_(options.cpu_quota),
        hidden_devices_(options.hidden_devices) {
    for (const Hierarchy& hierarchy : hierarchies_) roots_.push_back(hierarchy.root);
  }

  Result<TaskCgroup> make(const std::string& name, const TaskLimits& limits) override {
    TaskCgroup group{.oom_file = at(name, limits.task_class).oom_file};
    if (auto made = fill(group, name, limits); !made) {
      remove_cgroup(group);
      return std::move(made).error();
    }
    return group;
  }

  TaskCgroup at(const std::string& name, TaskClass task_class) const override {
    TaskCgroup group{.oom_file =
                         root_for(roots_[1], task_class) + "/" + name + "/memory.oom_control"};
    for (const std::string& root : roots_)
      group.directories.push_back(root_for(root, task_class) + "/" + name);
    return group;
  }

  bool has(std::string_view controller) const override { return find(controller) != nullptr; }
  const std::vector<std::string>& roots() const override { return roots_; }
  std::string describe() const override { return "cgroup v1 (cpu, memory)"; }

 private:
  const Hierarchy* find(std::string_view controller) const {
    for (const Hierarchy& hierarchy : hierarchies_) {
      if (hierarchy.controller == controller) return &hierarchy;
    }
    return nullptr;
  }

  // Creates the group in one hierarchy and returns its directory.
  Result<std::string> join(TaskCgroup& group, const std::string& name, const TaskLimits& limits,
                           const char* controller) {
    const Hierarchy* hierarchy = find(controller);
    if (hierarchy == nullptr) {
      return Error{Errc::unsupported,
                   std::string("this machine has no cgroup controller ") + controller};
    }
    const Hierarchy own{controller, root_for(hierarchy->root, limits.task_class)};
    std::string directory = own.root + "/" + name;
    auto made = make_task_group(directory, [&] { return make_root(own); });
    if (!made) return std::move(made).error();
    group.directories.push_back(directory);
    return directory;
  }

  Result<void> fill(TaskCgroup& group, const std::string& name, const TaskLimits& limits) {
    auto cpu = join(group, name, limits, "cpu");
    if (!cpu) return std::move(cpu).error();
    if (auto set = limit_cpu(*cpu, limits); !set) return set;
    auto memory = join(group, name, limits, "memory");
    if (!memory) return std::move(memory).error();
    if (auto set = limit_memory(*memory, limits); !set) return set;
    if (limits.is_best_effort()) lower_best_effort_roots();
    if (auto set = limit_devices(group, name, limits); !set) return set;
    if (limits.processes_max > 0) {
      auto pids = join(group, name, limits, "pids");
      if (!pids) return std::move(pids).error();
      auto set =
          put(*pids, "pids.max", std::to_string(share_processes(find("pids")->root, limits)));
      if (!set) return set;
    }
    if (limits.cpuset.empty()) return {};
    auto cpuset = join(group, name, limits, "cpuset");
    if (!cpuset) return std::move(cpuset).error();
    if (auto set = copy_processors(*cpuset); !set) return set;
    return put(*cpuset, "cpuset.cpus", limits.cpuset);
  }

  // The roots vanish with their last task, so each task sets this. Linux has `cpu.idle` since 5.15.
  void lower_best_effort_roots() const {
    const std::string cpu = root_for(roots_[0], TaskClass::best_effort);
    if (write_control(cpu, "cpu.idle", "1") != 0) write_control(cpu, "cpu.shares", "2");
    write_control(root_for(roots_[1], TaskClass::best_effort), "memory.soft_limit_in_bytes", "0");
  }

  Result<void> limit_devices(TaskCgroup& group, const std::string& name, const TaskLimits& limits) {
    std::vector<std::string> hidden;
    if (hidden_devices_ && has("devices")) hidden = hidden_devices_(name);
    if (hidden.empty() && !limits.restricts_devices()) return {};
    auto devices = join(group, name, limits, "devices");
    if (!devices) return std::move(devices).error();
    auto set = refuse_devices_v1(*devices, hidden);
    if (set) set = refuse_devices_v1(*devices, limits.unreadable_devices, DeviceAccess::read);
    return set ? refuse_devices_v1(*devices, limits.unwritable_devices, DeviceAccess::write) : set;
  }

  Result<void> limit_cpu(const std::string& directory, const TaskLimits& limits) const {
    if (const Scalar cpus = limits.weighted_cpus(); cpus > Scalar()) {
      auto set = put(directory, "cpu.shares", std::to_string(cpu_shares(cpus)));
      if (!set) return set;
    }
    const Scalar quota = limits.cpu_quota(cpu_quota_);
    if (quota <= Scalar()) return {};
    auto set = put(directory, "cpu.cfs_period_us", std::to_string(cpu_period_us));
    if (!set) return set;
    return put(directory, "cpu.cfs_quota_us", std::to_string(cpu_quota_us(quota)));
  }

  static Result<void> limit_memory(const std::string& directory, const TaskLimits& limits) {
    // The kernel first reclaims from the groups that exceed their soft limits.
    if (const std::int64_t soft = limits.protected_bytes(); soft > 0)
      write_control(directory, "memory.soft_limit_in_bytes", std::to_string(soft));
    if (limits.mem_limit <= Scalar()) return {};
    const std::string bytes = std::to_string(mebibytes_to_bytes(limits.mem_limit));
    // If the kernel accounts for swap, it is part of the limit; otherwise the file is missing. It
    // may never be below the other limit, so it comes first when they rise, and last when they
    // fall.
    write_control(directory, "memory.memsw.limit_in_bytes", bytes);
    if (auto set = put(directory, "memory.limit_in_bytes", bytes); !set) return set;
    write_control(directory, "memory.memsw.limit_in_bytes", bytes);
    return {};
  }

  static Result<void> put(const std::string& directory, const char* file,
                          const std::string& value) {
    int error = write_control(directory, file, value);
    if (error == 0) return {};
    return Error{
        error == EINVAL || error == ERANGE ? Errc::invalid_argument : Errc::failed,
        "cannot set " + directory + "/" + file + " to " + value + ": " + std::strerror(error)};
  }

  std::vector<Hierarchy> hierarchies_;
  bool cpu_quota_;
  std::function<std::vector<std::string>(const std::string&)> hidden_devices_;
  std::vector<std::string> roots_;
};

std::string find_v1_controller(const std::vector<CgroupPlace>& places, std::string_view name) {
  for (const CgroupPlace& place : places) {
    if (!place.mount.is_v2 && place.mount.has(name)) return place.mount.directory;
  }
  return {};
}

}  // namespace

Result<std::unique_ptr<Cgroups>> open_cgroups_v1(const std::vector<CgroupPlace>& places,
                                                 const CgroupOptions& options) {
  std::vector<Hierarchy> hierarchies;
  for (const char* controller : {"cpu", "memory", "pids", "cpuset", "devices"}) {
    const std::string mount = find_v1_controller(places, controller);
    if (mount.empty() && hierarchies.size() < 2) {
      return Error{Errc::unsupported, "there are no cpu and memory hierarchies of cgroup v1"};
    }
    if (mount.empty()) continue;
    Hierarchy hierarchy{.controller = controller,
                        .root = mount + "/" + options.root + "/" + options.agent};
    auto tried = try_groups({hierarchy.root}, [&] { return make_root(hierarchy); });
    if (tried) {
      hierarchies.push_back(std::move(hierarchy));
    } else if (hierarchies.size() < 2) {
      return std::move(tried).error();
    }
  }
  return std::unique_ptr<Cgroups>(std::make_unique<CgroupsV1>(std::move(hierarchies), options));
}

}  // namespace cluster::agentlib
