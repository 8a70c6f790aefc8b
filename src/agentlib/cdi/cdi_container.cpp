#include "agentlib/cdi/cdi_container.hpp"

#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>

#include "agentlib/container/ids.hpp"

namespace cluster::agentlib {
namespace {

// A user namespace lacks the machine's groups, such as "render". So a device that needs its group
// gets another node, which everybody in the container may open. Returns false if it does not.
bool copy_group_device(const std::string& device, const std::string& run, const std::string& copy) {
  struct stat info {};
  struct statvfs disk {};
  return ::stat(device.c_str(), &info) == 0 && S_ISCHR(info.st_mode) &&
         (info.st_mode & 066) == 060 && ::statvfs(run.c_str(), &disk) == 0 &&
         (disk.f_flag & ST_NODEV) == 0 && ::mknod(copy.c_str(), S_IFCHR, info.st_rdev) == 0 &&
         ::chmod(copy.c_str(), 0666) == 0;
}

}  // namespace

Result<void> apply_cdi_edits(CdiEdits edits, const std::string& run, std::size_t volume_count,
                             ContainerPlan& plan, std::vector<std::string>& environment) {
  std::vector<MountPlan>& mounts = edits.mounts;
  mounts.insert(mounts.end(), edits.nodes.begin(), edits.nodes.end());
  std::ranges::stable_sort(mounts, {}, &MountPlan::target);  // A directory precedes its contents.
  int copies = 0;
  for (MountPlan& mount : mounts) {
    if (mount.source.empty()) continue;
    std::error_code error;
    const std::string source = std::filesystem::canonical(mount.source, error).string();
    if (error) {
      return Error{Errc::unsupported, "the CDI specification of its GPU names " + mount.source +
                                          ": " + error.message() +
                                          "; generate it again after a change of the driver"};
    }
    mount.source = source;
    if (!mount.has_devices) continue;
    const std::string copy = run + "/device-" + std::to_string(copies++);
    if (copy_group_device(source, run, copy)) mount.source = copy;
  }
  plan.mounts.insert(plan.mounts.end() - static_cast<std::ptrdiff_t>(volume_count), mounts.begin(),
                     mounts.end());
  for (const std::string& variable : edits.environment) {
    const std::string start = variable.substr(0, variable.find('=') + 1);
    std::erase_if(environment, [&](const std::string& one) { return one.starts_with(start); });
    environment.push_back(variable);
  }
  // Without root, a task with devices keeps the agent's groups instead.
  for (const std::uint32_t group : edits.groups) {
    if (::geteuid() != 0 || !has_id(plan.groups, group)) continue;
    plan.more_groups.push_back(group);
    plan.added_groups.push_back(group);
  }
  plan.hooks = std::move(edits.hooks);
  return {};
}

}  // namespace cluster::agentlib
