#include "container/shared_spaces.hpp"

#include <fcntl.h>
#include <sched.h>
#include <signal.h>
#include <sys/mount.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cerrno>

#include "agentlib/container/ids.hpp"
#include "container/file_systems.hpp"
#include "container/kernel_settings.hpp"
#include "container/new_namespaces.hpp"
#include "task_user.hpp"

using namespace cluster::agentlib;

bool SharedSpaces::make(const LaunchOrder& order, const std::string& run_directory,
                        std::string& problem) {
  if ((order.containers.empty() && order.shared_memory.empty()) || !order.container) return true;
  plan_ = &*order.container;
  unsigned long flags = plan_->namespaces & CLONE_NEWNET;
  if (!order.shared_memory.empty()) flags |= CLONE_NEWNS;
  if (flags == 0) return true;
  flags |= plan_->namespaces & CLONE_NEWUSER;
  int go[2];
  int report[2];
  if (::pipe2(go, O_CLOEXEC) != 0 || ::pipe2(report, O_CLOEXEC) != 0) {
    problem = "could not make pipes";
    return false;
  }
  // Namespaces end with their last process, unless somebody has opened them.
  const pid_t holder = clone_process(flags);
  if (holder == 0) {
    ::close(go[1]);
    ::close(report[0]);
    prepare(order, flags, go[0], LaunchReport(report[1]));
  }
  int error = errno;
  ::close(go[0]);
  ::close(report[1]);
  bool is_made = false;
  if (holder < 0) {
    problem = why_no_namespaces(error);
  } else {
    network_.emplace(*plan_);
    is_made = set_up(holder, flags, go[1], report[0], run_directory, problem);
    error = errno;
  }
  ::close(go[1]);  // Ends the holder.
  ::close(report[0]);
  if (holder > 0) ::waitpid(holder, nullptr, 0);
  if (is_made) {
    flags_ = flags;
  } else {
    disconnect();
  }
  errno = error;
  return is_made;
}

bool SharedSpaces::set_up(pid_t holder, unsigned long flags, int go, int report,
                          const std::string& run_directory, std::string& problem) {
  problem = "could not map the ids of the task's user namespace";
  if ((flags & CLONE_NEWUSER) != 0 && !write_id_maps(holder, plan_->users, plan_->groups)) {
    return false;
  }
  problem = "could not open the task's namespaces";
  if (!spaces_.open(holder, false) || ::write(go, "g", 1) != 1) return false;
  LaunchFailure failure;
  if (::read(report, &failure, sizeof failure) != 1) {
    problem = "could not " + std::string(failure.action);
    errno = failure.error;
    return false;
  }
  std::string why;
  if (network_->connect(holder, run_directory, why)) return true;
  problem = "could not connect the task's network: " + why;
  return false;
}

void SharedSpaces::prepare(const LaunchOrder& order, unsigned long flags, int go,
                           const LaunchReport& report) {
  ::prctl(PR_SET_PDEATHSIG, SIGKILL);
  char byte = 0;
  if (::read(go, &byte, 1) != 1) ::_exit(1);
  // The root of an image may not enter the task's directory.
  std::vector<int> places;
  for (const MountPlan& memory : order.shared_memory) {
    places.push_back(::open(memory.target.c_str(), O_PATH | O_DIRECTORY | O_CLOEXEC));
    if (places.back() < 0) report.fail(LaunchStep::container, "open " + memory.target);
  }
  if (const char* action = become_namespace_root(*order.container)) {
    report.fail(LaunchStep::container, action);
  }
  if ((flags & CLONE_NEWNET) != 0) {
    start_loopback(report);
    set_network_sysctls(*order.container);
  }
  if ((flags & CLONE_NEWNS) != 0 &&
      ::mount(nullptr, "/", nullptr, MS_REC | MS_PRIVATE, nullptr) != 0) {
    report.fail(LaunchStep::container, "separate its mounts");
  }
  for (std::size_t i = 0; i < places.size(); ++i) {
    const MountPlan& memory = order.shared_memory[i];
    const int tree = make_file_system(memory, report);
    if (::move_mount(tree, "", places[i], "", MOVE_MOUNT_F_EMPTY_PATH | MOVE_MOUNT_T_EMPTY_PATH) !=
        0) {
      report.fail(LaunchStep::container, "mount memory at " + memory.target);
    }
    ::close(tree);
  }
  report.succeed();
  while (::read(go, &byte, 1) > 0) {
  }
  ::_exit(0);
}

// New namespaces belong to the user namespace in which they are created. So a helper enters the
// shared ones first. The new process becomes a child of this one, not of the helper.
pid_t SharedSpaces::start(const ContainerPlan& plan) {
  int answer[2];
  if (::pipe2(answer, O_CLOEXEC) != 0) return -1;
  const pid_t helper = ::fork();
  if (helper == 0) {
    const pid_t first = clone_inside(plan);
    if (first == 0) return 0;
    const int result = first > 0 ? first : -errno;
    [[maybe_unused]] const ssize_t n = ::write(answer[1], &result, sizeof result);
    ::_exit(0);
  }
  ::close(answer[1]);
  int result = -EIO;
  if (helper < 0) result = -errno;
  if (helper > 0 && ::read(answer[0], &result, sizeof result) != sizeof result) result = -EIO;
  ::close(answer[0]);
  if (helper > 0) ::waitpid(helper, nullptr, 0);
  if (result > 0) return result;
  errno = -result;
  return -1;
}

pid_t SharedSpaces::clone_inside(const ContainerPlan& plan) {
  if (!spaces_.join_first() || !spaces_.join_rest()) return -1;
  unsigned long own = plan.namespaces & ~(flags_ & ~static_cast<unsigned long>(CLONE_NEWNS));
  own &= ~static_cast<unsigned long>(CLONE_NEWCGROUP);
  std::vector<IdRange> users = plan.users;
  std::vector<IdRange> groups = plan.groups;
  const bool has_shared_ids = (flags_ & CLONE_NEWUSER) != 0;
  if (has_shared_ids && (users != plan_->users || groups != plan_->groups)) {
    // The id of a rootless agent may have another number in each container.
    own |= CLONE_NEWUSER;
    users = compose_ids(users, reverse_ids(plan_->users));
    groups = compose_ids(groups, reverse_ids(plan_->groups));
  }
  const pid_t first = clone_process(own | CLONE_PARENT);
  if (first <= 0 || (own & CLONE_NEWUSER) == 0 || write_id_maps(first, users, groups)) return first;
  const int error = errno;
  ::kill(first, SIGKILL);
  errno = error;
  return -1;
}

void SharedSpaces::disconnect() {
  if (network_) network_->disconnect();
}
