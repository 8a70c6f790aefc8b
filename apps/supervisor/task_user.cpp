#include "task_user.hpp"

#include <grp.h>
#include <linux/capability.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <sched.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <vector>

using cluster::agentlib::ContainerPlan;
using cluster::agentlib::ResourceLimit;

namespace {

constexpr int capabilities_max = 64;

// Entrypoints call chown and chmod on /dev/stdout before they drop their privileges.
void give_pipes(std::initializer_list<int> files, uid_t user, gid_t group) {
  for (const int file : files) {
    struct stat info {};
    if (::fstat(file, &info) != 0 || !S_ISFIFO(info.st_mode)) continue;
    [[maybe_unused]] const int given = ::fchown(file, user, group);
  }
}

bool set_capabilities(std::uint64_t effective, std::uint64_t inheritable) {
  __user_cap_header_struct header{.version = _LINUX_CAPABILITY_VERSION_3, .pid = 0};
  __user_cap_data_struct data[2] = {};
  for (int i = 0; i < 2; ++i) {
    data[i].effective = data[i].permitted = static_cast<std::uint32_t>(effective >> (32 * i));
    data[i].inheritable = static_cast<std::uint32_t>(inheritable >> (32 * i));
  }
  return ::syscall(SYS_capset, &header, data) == 0;
}

bool limit_capabilities(const ContainerPlan& plan) {
  for (int i = 0; i < capabilities_max; ++i) {
    if ((plan.capabilities >> i & 1) != 0 || ::prctl(PR_CAPBSET_DROP, i, 0, 0, 0) == 0) continue;
    return errno == EINVAL;  // The kernel has no further capabilities.
  }
  return true;
}

const char* set_user(const ContainerPlan& plan) {
  if (!limit_capabilities(plan)) return "limit its capabilities";
  std::vector<gid_t> groups(plan.more_groups.begin(), plan.more_groups.end());
  // A user namespace with a single id does not allow it, and there is nothing to set.
  if (!plan.keeps_groups && ::setgroups(groups.size(), groups.data()) != 0 &&
      (errno != EPERM || !groups.empty())) {
    return "set its user's groups";
  }
  ::prctl(PR_SET_KEEPCAPS, 1, 0, 0, 0);
  if (::setresgid(plan.group, plan.group, plan.group) != 0) return "take its group";
  if (::setresuid(plan.user, plan.user, plan.user) != 0) return "become its user";
  const std::uint64_t own = plan.user == 0 ? plan.capabilities : plan.ambient_capabilities;
  if (!set_capabilities(own, plan.ambient_capabilities)) return "set its capabilities";
  for (int i = 0; i < capabilities_max; ++i) {
    if ((plan.ambient_capabilities >> i & 1) == 0) continue;
    if (::prctl(PR_CAP_AMBIENT, PR_CAP_AMBIENT_RAISE, i, 0, 0) != 0) return "keep capabilities";
  }
  return nullptr;
}

const char* load_filter(const ContainerPlan& plan) {
  if (plan.seccomp.empty()) return nullptr;
  std::vector<sock_filter> instructions(plan.seccomp.size() / sizeof(sock_filter));
  std::memcpy(instructions.data(), plan.seccomp.data(), instructions.size() * sizeof(sock_filter));
  sock_fprog program{.len = static_cast<unsigned short>(instructions.size()),
                     .filter = instructions.data()};
  const bool is_loaded = ::prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &program, 0, 0) == 0;
  return is_loaded ? nullptr : "load its filter of system calls";
}

}  // namespace

const char* become_namespace_root(const ContainerPlan& plan) {
  if ((plan.namespaces & CLONE_NEWUSER) == 0) return nullptr;
  const uid_t user = plan.users.empty() ? 0 : plan.users.front().inside;
  const gid_t group = plan.groups.empty() ? 0 : plan.groups.front().inside;
  if (!plan.keeps_groups) ::setgroups(0, nullptr);  // A namespace with a single id forbids it.
  if (::setresgid(group, group, group) != 0 || ::setresuid(user, user, user) != 0) {
    return "take an id of its user namespace";
  }
  return nullptr;
}

bool raise_limits(const ContainerPlan& plan, pid_t process) {
  for (const ResourceLimit& limit : plan.limits) {
    const auto resource = static_cast<__rlimit_resource>(limit.resource);
    rlimit current{};
    if (::prlimit(process, resource, nullptr, &current) != 0) return false;
    if (limit.hard <= current.rlim_max) continue;
    current.rlim_max = limit.hard;
    if (::prlimit(process, resource, &current, nullptr) != 0) return false;
  }
  return true;
}

void give_pipes_to_container(const ContainerPlan& plan, std::initializer_list<int> files) {
  if (plan.layers.empty() || plan.users.empty() || plan.groups.empty() || ::geteuid() != 0) return;
  give_pipes(files, plan.users.front().outside, plan.groups.front().outside);
}

const char* take_identity(const ContainerPlan& plan) {
  if (has_own_root(plan)) give_pipes({0, 1, 2}, plan.user, plan.group);
  for (const ResourceLimit& limit : plan.limits) {
    const rlimit value{.rlim_cur = limit.soft, .rlim_max = limit.hard};
    if (::setrlimit(static_cast<__rlimit_resource>(limit.resource), &value) != 0) {
      return "set its limits";
    }
  }
  // Without `no_new_privs`, only a process that still has its capabilities may load a filter.
  const char* failed = plan.new_privileges ? load_filter(plan) : nullptr;
  if (failed == nullptr && plan.sets_user) failed = set_user(plan);
  // Root has entered it, and may have passed directories that are closed to the user.
  if (failed == nullptr && plan.has_empty_root && !plan.directory.empty() &&
      ::chdir(plan.directory.c_str()) != 0)
    failed = "enter its directory";
  if (failed != nullptr || plan.new_privileges) return failed;
  if (::prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) != 0) return "forbid new privileges";
  return load_filter(plan);
}
