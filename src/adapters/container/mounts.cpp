// Converts devices and tmpfs mounts.
#include <algorithm>
#include <array>
#include <string_view>
#include <utility>

#include "adapters/container/option_parts.hpp"
#include "base/text/parse.hpp"
#include "cluster/text.hpp"

namespace cluster::container {
namespace {

// Every tmpfs has these, or programs do not depend on them.
constexpr auto harmless_tmpfs_options = std::to_array<std::string_view>(
    {"",           "defaults",    "nosuid",        "nodev",    "sync",       "async",
     "dirsync",    "atime",       "noatime",       "diratime", "nodiratime", "relatime",
     "norelatime", "strictatime", "nostrictatime", "nomand",   "private",    "rprivate",
     "mpol",       "huge",        "inode32",       "inode64"});

std::string without_last_slashes(std::string path) {
  while (path.size() > 1 && path.ends_with('/')) path.pop_back();
  return path;
}

VolumeMount tmpfs_mount(const Tmpfs& tmpfs, Losses& losses) {
  VolumeMount mount{.kind = VolumeKind::tmpfs, .target = without_last_slashes(tmpfs.target)};
  std::string user;
  std::string group;
  for (const std::string& option : split<std::string>(tmpfs.options, ",")) {
    const std::string name = option.substr(0, option.find('='));
    const std::string value = option.substr(std::min(name.size() + 1, option.size()));
    const bool is_mode =
        !value.empty() && value.size() <= 5 && value.find_first_not_of("01234567") == value.npos;
    if (option == "ro" || option == "rw") {
      mount.read_only = option == "ro";
    } else if (option == "exec" || option == "noexec") {
      mount.no_exec = option == "noexec";
    } else if (const auto size = parse_size(value); name == "size" && size) {
      mount.size_max = *size;
    } else if (name == "mode" && is_mode) {
      mount.mode = ("0000" + value).substr(value.size());
    } else if ((name == "uid" || name == "gid") && parse_whole_number(value, 0, INT32_MAX)) {
      (name == "uid" ? user : group) = value;
    } else if (name == "suid" || name == "dev" || name == "nr_inodes" || name == "nr_blocks" ||
               name == "noswap" || (name == "size" && value.ends_with('%'))) {
      losses.push_back(
          {Option::tmpfs, Severity::warning, "has the option " + option + ", which has no effect"});
    } else if (std::ranges::count(harmless_tmpfs_options, name) == 0) {
      losses.push_back(
          {Option::tmpfs, Severity::invalid,
           "has the option " + option + "; write options as in size=64m,mode=1770,uid=70"});
    }
  }
  mount.owner = group.empty() ? user : (user.empty() ? "0" : user) + ":" + group;
  return mount;
}

}  // namespace

void add_devices(const ContainerOptions& options, TaskSettings& settings, Losses& losses) {
  for (const Device& device : options.devices) {
    const std::string source = without_last_slashes(device.source);
    const std::string target = device.target.empty() ? source : without_last_slashes(device.target);
    std::string text = target == source ? source : source + ":" + target;
    if (!device.permissions.empty() && device.permissions != "rwm")
      text += ":" + device.permissions;
    if (source.starts_with("/dev/") && target.starts_with('/') &&
        device.permissions.find_first_not_of("rwm") == text.npos) {
      add_missing(settings.devices, {text});
    } else {
      losses.push_back({Option::devices, Severity::refusal,
                        "has the device '" + text + "'; write /dev/SOURCE[:/TARGET][:rwm]"});
    }
  }
}

void add_tmpfs_mounts(const ContainerOptions& options, const std::vector<std::string>& containers,
                      TaskSettings& settings, Losses& losses) {
  for (const Tmpfs& tmpfs : options.tmpfs) {
    VolumeMount mount = tmpfs_mount(tmpfs, losses);
    if (!mount.target.starts_with('/') || mount.target == "/") {
      losses.push_back({Option::tmpfs, Severity::refusal,
                        "has the target '" + mount.target + "'; write an absolute path below /"});
      continue;
    }
    mount.containers = containers;
    std::erase_if(settings.volumes, [&](const VolumeMount& other) {
      return other.target == mount.target && other.containers == containers;
    });
    settings.volumes.push_back(std::move(mount));
  }
  if (!(options.shm_size > 0)) return;
  const auto size = static_cast<std::uint64_t>(std::min(options.shm_size, 1e15));
  const auto shm = std::ranges::find(settings.volumes, "/dev/shm", &VolumeMount::target);
  if (shm == settings.volumes.end()) {
    settings.volumes.push_back({.kind = VolumeKind::tmpfs, .target = "/dev/shm", .size_max = size});
  } else if (shm->kind == VolumeKind::tmpfs) {
    shm->size_max = std::max(shm->size_max, size);
  }
}

}  // namespace cluster::container
