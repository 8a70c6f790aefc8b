#include "exec_identity.hpp"

#include <linux/capability.h>
#include <sys/prctl.h>
#include <sys/stat.h>

#include <algorithm>
#include <cstdint>
#include <vector>

#include "agentlib/container/users.hpp"
#include "base/files/whole_file.hpp"

using namespace cluster::agentlib;

namespace {

// The task controls these files.
std::string account_file(const char* path) {
  struct stat info {};
  const bool is_plain = ::stat(path, &info) == 0 && S_ISREG(info.st_mode) && info.st_size > 0 &&
                        static_cast<std::size_t>(info.st_size) <= accounts_size_max;
  return is_plain ? read_file(path).value_or("") : "";
}

bool is_mapped_id(const std::vector<IdRange>& ranges, std::uint32_t id) {
  return std::ranges::any_of(ranges, [&](const IdRange& range) {
    return id >= range.inside && id - range.inside < range.count;
  });
}

std::uint64_t bounding_capabilities() {
  std::uint64_t all = 0;
  for (int i = 0; i < 64; ++i) {
    if (::prctl(PR_CAPBSET_READ, i, 0, 0, 0) == 1) all |= std::uint64_t{1} << i;
  }
  return all;
}

// Without an image, the users would be those of the machine.
bool has_own_users(const LaunchOrder& order) {
  return order.container && !order.container->layers.empty();
}

}  // namespace

std::string grant_all_capabilities(LaunchOrder& order) {
  if (!has_own_users(order)) return "only a task with an image can run privileged commands";
  order.container->capabilities = bounding_capabilities();
  return {};
}

std::string choose_exec_user(const std::string& name, LaunchOrder& order) {
  if (!has_own_users(order)) return "only a task with an image has other users";
  ContainerPlan& plan = *order.container;
  const auto user =
      find_user(name, {.users = account_file("/etc/passwd"), .groups = account_file("/etc/group")});
  if (!user) return user.error().context;
  if (!is_mapped_id(plan.users, user->user) || !is_mapped_id(plan.groups, user->group))
    return "the task's user namespace has no user '" + name +
           "'; see image.users in `cluster agents --features`";
  if (user->user != plan.user) {
    std::erase_if(order.environment, [](const auto& one) { return one.starts_with("HOME="); });
    order.environment.push_back("HOME=" + user->home);
  }
  plan.user = user->user;
  plan.group = user->group;
  plan.more_groups = user->more_groups;
  plan.more_groups.insert(plan.more_groups.end(), plan.added_groups.begin(),
                          plan.added_groups.end());
  std::erase_if(plan.more_groups, [&](std::uint32_t id) {
    return id == plan.group || !is_mapped_id(plan.groups, id);
  });
  return {};
}

void choose_file_owner(LaunchOrder& order) {
  if (!has_own_users(order)) return;
  ContainerPlan& plan = *order.container;
  if (!is_mapped_id(plan.users, 0) || !is_mapped_id(plan.groups, 0)) return;
  plan.user = plan.group = 0;
  plan.capabilities |= 1U << CAP_CHOWN | 1U << CAP_DAC_OVERRIDE | 1U << CAP_FOWNER;
}
