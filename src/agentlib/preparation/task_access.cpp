#include "agentlib/preparation/task_access.hpp"

#include <linux/posix_acl.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

#include <cerrno>
#include <cstdint>
#include <set>

#include "base/files/owned_file.hpp"

namespace cluster::agentlib {
namespace {

// Returns an access control list as <linux/posix_acl_xattr.h> describes it.
std::string search_acl_for(const std::set<std::uint32_t>& users) {
  std::string acl("\2\0\0\0", 4);
  const auto add = [&](std::uint64_t tag, std::uint64_t rights, std::uint64_t id = UINT32_MAX) {
    const std::uint64_t entry = tag | rights << 16 | id << 32;
    for (int i = 0; i < 8; ++i) acl += static_cast<char>(entry >> (8 * i));
  };
  add(ACL_USER_OBJ, ACL_READ | ACL_WRITE | ACL_EXECUTE);
  for (const std::uint32_t user : users) add(ACL_USER, ACL_EXECUTE, user);
  add(ACL_GROUP_OBJ, 0);
  add(ACL_MASK, ACL_EXECUTE);
  add(ACL_OTHER, 0);
  return acl;
}

}  // namespace

Result<void> close_task_directory(const std::string& directory) {
  if (::chmod(directory.c_str(), 0700) == 0) return {};
  return system_error("close " + directory + " to other users", errno);
}

Result<void> admit_task_users(const std::string& directory,
                              const std::vector<LaunchOrder*>& orders) {
  std::set<std::uint32_t> users;
  std::set<std::uint32_t> groups;
  for (const LaunchOrder* order : orders) {
    const auto& plan = order->container;
    if (!plan || !plan->layers.empty() || plan->user == ::geteuid()) continue;
    users.insert(plan->user);
    groups.insert(plan->group);
  }
  if (users.empty()) return {};
  const std::string acl = search_acl_for(users);
  if (::setxattr(directory.c_str(), "system.posix_acl_access", acl.data(), acl.size(), 0) == 0)
    return {};
  // On a file system without such lists, a group is the closest match.
  const bool is_open = errno == EOPNOTSUPP &&
                       ::chown(directory.c_str(), ::geteuid(), *groups.begin()) == 0 &&
                       ::chmod(directory.c_str(), groups.size() == 1 ? 0710 : 0711) == 0 &&
                       (orders.size() > 1 || ::chmod(orders.front()->sandbox.c_str(), 0700) == 0);
  return is_open ? Result<void>()
                 : system_error("open " + directory + " to the task's user", errno);
}

}  // namespace cluster::agentlib
