#include "agentlib/preparation/task_access.hpp"

#include <linux/limits.h>
#include <linux/posix_acl.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

#include <cerrno>
#include <cstdint>
#include <filesystem>
#include <set>
#include <utility>

#include "base/files/owned_file.hpp"

namespace cluster::agentlib {
namespace {

constexpr const char* access_acl = "system.posix_acl_access";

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

std::set<std::uint32_t> admitted_users(const std::string& directory) {
  std::string acl(XATTR_SIZE_MAX, '\0');
  const ssize_t size = ::getxattr(directory.c_str(), access_acl, acl.data(), acl.size());
  std::set<std::uint32_t> users;
  for (std::size_t at = 4; std::cmp_less(at, size); at += 8) {
    std::uint64_t entry = 0;
    for (std::size_t i = 0; i < 8; ++i) entry |= std::uint64_t(acl[at + i] & 0xff) << (8 * i);
    if ((entry & 0xffff) == ACL_USER) users.insert(static_cast<std::uint32_t>(entry >> 32));
  }
  return users;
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
  if (::setxattr(directory.c_str(), access_acl, acl.data(), acl.size(), 0) == 0) return {};
  // On a file system without such lists, a group is the closest match.
  const bool is_open = errno == EOPNOTSUPP &&
                       ::chown(directory.c_str(), ::geteuid(), *groups.begin()) == 0 &&
                       ::chmod(directory.c_str(), groups.size() == 1 ? 0710 : 0711) == 0 &&
                       (orders.size() > 1 || ::chmod(orders.front()->sandbox.c_str(), 0700) == 0);
  return is_open ? Result<void>()
                 : system_error("open " + directory + " to the task's user", errno);
}

Result<void> close_volumes_directory(const std::string& directory) {
  if (::mkdir(directory.c_str(), 0700) == 0) return {};
  struct stat info {};
  if (errno != EEXIST || ::stat(directory.c_str(), &info) != 0)
    return system_error("create " + directory, errno);
  // `admit_volume_users` shows as the group's permission to search.
  const bool is_closed = (info.st_mode & 0077) == 0 ||
                         ((info.st_mode & 0067) == 0 && !admitted_users(directory).empty());
  return is_closed ? Result<void>() : close_task_directory(directory);
}

Result<void> admit_volume_users(const std::string& directory, const LaunchOrder* order) {
  if (::geteuid() != 0) return {};
  std::set<std::uint32_t> users = admitted_users(directory);
  if (order != nullptr && order->container) users.insert(order->container->user);
  std::error_code error;
  for (std::filesystem::directory_iterator at(directory, error), last; !error && at != last;
       at.increment(error)) {
    if (struct stat info{}; ::stat(at->path().c_str(), &info) == 0) users.insert(info.st_uid);
  }
  users.erase(0);
  if (users.empty()) return {};
  const std::string acl = search_acl_for(users);
  if (::setxattr(directory.c_str(), access_acl, acl.data(), acl.size(), 0) == 0) return {};
  return system_error("open " + directory + " to the task's user", errno);
}

}  // namespace cluster::agentlib
