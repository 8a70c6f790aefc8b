#include "container/container_root.hpp"

#include <dirent.h>
#include <fcntl.h>
#include <linux/openat2.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdlib>

#include "container/container_path.hpp"
#include "container/file_systems.hpp"
#include "container/machine_cgroups.hpp"
#include "container/oci_hooks.hpp"
#include "container/unshifted_mounts.hpp"
#include "container/volume_contents.hpp"

using cluster::agentlib::LinkPlan;
using cluster::agentlib::MountPlan;
using cluster::agentlib::SecretPlace;
using cluster::agentlib::write_all;

namespace {

constexpr unsigned clone_tree = OPEN_TREE_CLONE | OPEN_TREE_CLOEXEC | AT_RECURSIVE;

// Sets attributes of the mount `tree` and of all mounts below it.
bool restrict_tree(int tree, std::uint64_t attributes) {
  mount_attr change{};
  change.attr_set = attributes;
  return ::mount_setattr(tree, "", AT_EMPTY_PATH | AT_RECURSIVE, &change, sizeof change) == 0;
}

// Such a file system becomes read-only after it has got the places of the mounts within it.
bool is_sealed_later(const MountPlan& mount) { return mount.type == "tmpfs" && mount.read_only; }

bool is_own_cgroup(const MountPlan& mount) { return mount.type.starts_with("cgroup"); }

// Programs check these to find out that they run in a container, and what is mounted. An image
// with something else at their place still starts.
void add_container_marks() {
  find_place("/.dockerenv", PathKind::file, true);
  if (const auto etc = find_place("/etc", PathKind::directory, true)) {
    [[maybe_unused]] const int linked = ::symlink("/proc/mounts", (*etc + "/mtab").c_str());
  }
}

// An image could name a directory of the machine as /proc/self/fd/N, for its command or its working
// directory. `descriptors` is that directory of /proc.
void close_directories(DIR* descriptors) {
  while (const dirent* entry = ::readdir(descriptors)) {
    const int file = std::atoi(entry->d_name);
    struct stat info {};
    if (file != ::dirfd(descriptors) && ::fstat(file, &info) == 0 && S_ISDIR(info.st_mode)) {
      ::close(file);
    }
  }
  ::closedir(descriptors);
}

}  // namespace

void ContainerRoot::open(const MappedMounts& mapped) {
  if (::mount(nullptr, "/", nullptr, MS_REC | MS_PRIVATE, nullptr) != 0) {
    report_.fail(LaunchStep::container, "separate its mounts");
  }
  for (const MountPlan& mount : plan_.mounts) {
    const bool is_plain = mount.type == "bind" && !mount.maps_ids;
    trees_.push_back(is_plain ? open_source(mount) : mapped.trees()[trees_.size()]);
  }
  for (const std::string& layer : plan_.layers) layers_.push_back(open_directory(layer));
  if (has_host_users(plan_)) return unshift(mapped.inverse_ids());
  if (plan_.upper.empty()) return;
  upper_ = open_directory(plan_.upper);
  work_ = open_directory(plan_.work);
}

void ContainerRoot::unshift(int ids) {
  std::vector<int> parked;
  const auto park = [&](int directory) {
    return parked.emplace_back(::open_tree(directory, "", clone_tree | AT_EMPTY_PATH));
  };
  for (std::size_t i = 0; i < trees_.size(); ++i) {
    const MountPlan& mount = plan_.mounts[i];
    if (trees_[i] >= 0 && mount.has_devices)
      trees_[i] = copy_device_node(trees_[i], mount, report_);
    if (trees_[i] < 0 || !mount.is_shifted) continue;
    if (!mount.sub_path.empty()) trees_[i] = park(trees_[i]);
    // Monitoring tools mount /proc and /sys, which cannot be mapped.
    if (map_mount_ids(trees_[i], ids) || mount.read_only) continue;
    report_.fail(LaunchStep::setting, "map the ids of " + mount.source + " for host_users");
  }
  const auto mapped = [&](int directory) {
    const int tree = park(directory);
    if (!map_mount_ids(tree, ids)) report_.fail(LaunchStep::container, "map the ids of its image");
    return tree;
  };
  for (int& layer : layers_) layer = mapped(layer);
  if (!plan_.upper.empty()) {
    // overlayfs needs both on one mount.
    const std::size_t name = plan_.upper.rfind('/') + 1;
    const int both = mapped(open_directory(plan_.upper.substr(0, name)));
    constexpr int flags = O_PATH | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC;
    upper_ = ::openat(both, plan_.upper.substr(name).c_str(), flags);
    work_ = ::openat(both, plan_.work.substr(name).c_str(), flags);
  }
  if (!park_mounts(parked, order_.sandbox)) report_.fail(LaunchStep::container, "mount its layers");
}

int ContainerRoot::open_directory(const std::string& path) const {
  // A writable layer may be in a volume, where another task could replace it by a link.
  const bool is_writable =
      plan_.upper.empty() ? path != order_.sandbox : path == plan_.upper || path == plan_.work;
  int file =
      ::open(path.c_str(), O_PATH | O_DIRECTORY | O_CLOEXEC | (is_writable ? O_NOFOLLOW : 0));
  if (file < 0) report_.fail(LaunchStep::container, "open " + path);
  return file;
}

// The task may have replaced any part of this path by a link, which must not lead out.
int ContainerRoot::open_in_sandbox(const std::string& path) const {
  const int sandbox = open_directory(order_.sandbox);
  open_how how{};
  how.flags = O_PATH | O_CLOEXEC;
  how.resolve = RESOLVE_BENEATH;
  const std::string inside = path.substr(order_.sandbox.size() + 1);
  const long file = ::syscall(SYS_openat2, sandbox, inside.c_str(), &how, sizeof how);
  ::close(sandbox);
  return static_cast<int>(file);
}

// Returns a mount, or the volume's directory if only a part of it is wanted.
int ContainerRoot::open_source(const MountPlan& mount) const {
  // Without OPEN_TREE_CLONE, this is like O_PATH, but also triggers automounts.
  const int source =
      mount.source.starts_with(order_.sandbox + "/")
          ? open_in_sandbox(mount.source)
          : ::open_tree(AT_FDCWD, mount.source.c_str(), OPEN_TREE_CLOEXEC | AT_SYMLINK_NOFOLLOW);
  if (source < 0 && errno == ENOENT && mount.is_optional) return -1;
  if (source < 0) {
    const bool is_own = mount.source.starts_with(order_.sandbox + "/");
    report_.fail(is_own ? LaunchStep::setting : LaunchStep::container,
                 "take " + mount.source + " from the machine");
  }
  return mount.sub_path.empty() ? clone_source(source, mount) : source;
}

// Takes the steps that need the ids of the container.
int ContainerRoot::complete_tree(int opened, const MountPlan& mount) const {
  if (mount.type != "bind") {
    MountPlan made = mount;
    if (is_sealed_later(mount)) made.read_only = false;
    opened = make_file_system(made, report_);
    if (opened < 0 && !mount.source.empty()) opened = open_source(mount);
  }
  if (mount.group) share_with_group(opened, *mount.group);
  if (mount.sub_path.empty()) return opened;
  const int part = open_sub_path(opened, mount.sub_path);
  if (part < 0) {
    report_.fail(LaunchStep::setting,
                 "mount the sub_path " + mount.sub_path +
                     (errno == EXDEV ? ", which leads out of its volume" : ""));
  }
  ::close(opened);
  return clone_source(part, mount);
}

void ContainerRoot::attach_mounts() const {
  std::vector<int> to_seal;
  for (std::size_t i = 0; i < trees_.size(); ++i) {
    if (trees_[i] < 0) continue;
    if (is_sealed_later(plan_.mounts[i])) to_seal.push_back(::dup(trees_[i]));
    attach(trees_[i], plan_.mounts[i].target);
    if (plan_.mounts[i].target == "/sys" && std::ranges::any_of(plan_.mounts, is_own_cgroup))
      remove_machine_cgroups(report_);
  }
  for (std::size_t i = 0; i < secrets_.size(); ++i) {
    if (secrets_[i] >= 0) attach(secrets_[i], order_.secrets[i].file);
  }
  make_links();
  for (const int tree : to_seal) {
    mount_attr change{};
    change.attr_set = MOUNT_ATTR_RDONLY;
    if (::mount_setattr(tree, "", AT_EMPTY_PATH, &change, sizeof change) != 0) {
      report_.fail(LaunchStep::container, "make a tmpfs read-only");
    }
    ::close(tree);
  }
}

void ContainerRoot::make_links() const {
  for (const LinkPlan& link : plan_.links) {
    const std::size_t name = link.target.rfind('/');
    const auto place =
        find_place(link.target.substr(0, name), PathKind::directory, plan_.has_empty_root);
    if (place && ::symlink(link.leads_to.c_str(), (*place + link.target.substr(name)).c_str()) == 0)
      continue;
    if (errno != EEXIST) report_.fail(LaunchStep::setting, "make the link " + link.target);
  }
}

// Closes `source`.
int ContainerRoot::clone_source(int source, const MountPlan& mount) const {
  const int tree = ::open_tree(source, "", clone_tree | AT_EMPTY_PATH);
  ::close(source);
  const std::uint64_t attributes = MOUNT_ATTR_NOSUID | (mount.read_only ? MOUNT_ATTR_RDONLY : 0) |
                                   (mount.no_exec ? MOUNT_ATTR_NOEXEC : 0) |
                                   (mount.has_devices ? 0 : MOUNT_ATTR_NODEV);
  if (tree < 0 || !restrict_tree(tree, attributes)) {
    report_.fail(LaunchStep::container, "take " + mount.source + " from the machine");
  }
  return tree;
}

void ContainerRoot::enter(const std::function<void()>& on_mounted) {
  DIR* const descriptors = ::opendir("/proc/self/fd");
  if (descriptors == nullptr) report_.fail(LaunchStep::container, "list its open files");
  // The kernel allows a new /proc in a user namespace only while the machine's is visible.
  for (std::size_t i = 0; i < trees_.size(); ++i) {
    trees_[i] = complete_tree(trees_[i], plan_.mounts[i]);
  }
  make_secrets();
  int machine_root = -1;
  if (has_own_root(plan_)) {
    mount_root();
    if (plan_.hooks.empty()) {
      replace_root("/proc");
    } else {
      machine_root = enter_root_for_now();
    }
    if (plan_.has_own_system_files) add_container_marks();
  } else if (plan_.read_only) {
    const int root = ::open("/", O_PATH | O_DIRECTORY | O_CLOEXEC);
    if (!restrict_tree(root, MOUNT_ATTR_RDONLY)) {
      report_.fail(LaunchStep::container, "make the machine's files read-only");
    }
  }
  for (const std::string& path : plan_.volumes) make_volume(path);
  attach_mounts();
  if (machine_root >= 0) {
    if (::fchdir(machine_root) != 0 || ::chroot(".") != 0)
      report_.fail(LaunchStep::container, "return to the machine's root for its hooks");
    ::close(machine_root);
    on_mounted();
    replace_root(hook_root);
  }
  for (const std::string& path : plan_.masked) mask(path);
  for (const std::string& path : plan_.read_only_paths) protect(path);
  close_directories(descriptors);
  enter_directory();
  if (plan_.has_empty_root || (plan_.read_only && !plan_.layers.empty())) {
    mount_attr change{};
    change.attr_set = MOUNT_ATTR_RDONLY;
    if (::mount_setattr(AT_FDCWD, "/", 0, &change, sizeof change) != 0) {
      report_.fail(LaunchStep::container, "make its root read-only");
    }
  }
}

// Writes the values to memory that is mounted on /proc for this moment only, and takes a mount of
// each file. So they are never on a disk, and nobody else sees them.
void ContainerRoot::make_secrets() {
  for (const SecretPlace& secret : order_.secrets) {
    const std::string path = "/proc/" + std::to_string(secrets_.size());
    secrets_.push_back(-1);
    if (secret.file.empty()) continue;
    const int memory = make_file_system(
        {.target = secret.file, .type = "tmpfs", .options = "mode=700,nr_inodes=20"}, report_);
    if (::move_mount(memory, "", AT_FDCWD, "/proc", MOVE_MOUNT_F_EMPTY_PATH) != 0) {
      report_.fail(LaunchStep::container, "mount memory for secrets");
    }
    ::close(memory);
    const int file = ::open(path.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0400);
    const auto mode = static_cast<mode_t>(std::strtoul(secret.mode.c_str(), nullptr, 8));
    const bool is_written = file >= 0 && (secret.mode.empty() || ::fchmod(file, mode) == 0) &&
                            write_all(file, secret.value) == 0 &&
                            ::fchown(file, plan_.user, plan_.group) == 0;
    ::close(file);
    secrets_.back() = ::open_tree(AT_FDCWD, path.c_str(), clone_tree);
    if (!is_written || secrets_.back() < 0 || !restrict_tree(secrets_.back(), MOUNT_ATTR_RDONLY) ||
        ::umount2("/proc", MNT_DETACH) != 0) {
      report_.fail(LaunchStep::container, "write the secret " + secret.name + " to memory");
    }
  }
}

// Mounts the new root on /proc, which exists on every machine and which every user can reach.
void ContainerRoot::mount_root() const {
  if (upper_ >= 0) {
    mount_overlay();
  } else if (plan_.has_empty_root) {
    if (::mount("tmpfs", "/proc", "tmpfs", MS_NOSUID | MS_NODEV, "mode=755,size=64k") != 0)
      report_.fail(LaunchStep::container, "mount its root");
  } else {
    const int tree = ::open_tree(layers_[0], "", clone_tree | AT_EMPTY_PATH);
    if (tree < 0 || !restrict_tree(tree, MOUNT_ATTR_NODEV) ||
        ::move_mount(tree, "", AT_FDCWD, "/proc", MOVE_MOUNT_F_EMPTY_PATH) != 0) {
      report_.fail(LaunchStep::container, "mount " + plan_.layers[0] + " as its root");
    }
  }
}

// Hooks need the machine's files, including its /proc. Returns the machine's root.
int ContainerRoot::enter_root_for_now() const {
  const int machine_root = ::open("/", O_PATH | O_DIRECTORY | O_CLOEXEC);
  if (machine_root < 0 ||
      ::mount("tmpfs", hook_bundle, "tmpfs", MS_NOSUID | MS_NODEV, "mode=755") != 0 ||
      ::mkdir(hook_root, 0755) != 0 ||
      ::mount("/proc", hook_root, nullptr, MS_MOVE, nullptr) != 0 || ::chroot(hook_root) != 0 ||
      ::chdir("/") != 0) {
    report_.fail(LaunchStep::container, std::string("mount its root at ") + hook_root);
  }
  return machine_root;
}

void ContainerRoot::replace_root(const char* path) const {
  if (::chdir(path) != 0 || ::syscall(SYS_pivot_root, ".", ".") != 0 ||
      ::umount2(".", MNT_DETACH) != 0 || ::chdir("/") != 0) {
    report_.fail(LaunchStep::container, "enter its root");
  }
}

void ContainerRoot::mount_overlay() const {
  // The kernel takes one page of options. Seen from this directory, the names of the layers are
  // short numbers, without ':' and ','.
  std::string lower;
  for (auto layer = layers_.rbegin(); layer != layers_.rend(); ++layer) {
    lower += (lower.empty() ? "" : ":") + std::to_string(*layer);
  }
  std::string options = "lowerdir=" + lower + ",upperdir=" + std::to_string(upper_) +
                        ",workdir=" + std::to_string(work_) + ",userxattr";
  // In a user namespace there is no index either, so a writable layer can serve both kinds of task.
  if (has_host_users(plan_)) options += ",index=off";
  if (::chdir("/proc/self/fd") != 0 ||
      ::mount("overlay", "/proc", "overlay", MS_NODEV, options.c_str()) != 0) {
    report_.fail(LaunchStep::container,
                 "combine the " + std::to_string(layers_.size()) + " layers of its image");
  }
}

// A mount of its own stays writable when the root becomes read-only.
void ContainerRoot::make_volume(const std::string& path) const {
  const auto place = find_place(path, PathKind::directory, true);
  if (!place) report_.fail(LaunchStep::setting, "create its volume " + path);
  if (!plan_.read_only) return;
  const int tree = ::open_tree(AT_FDCWD, place->c_str(), OPEN_TREE_CLONE | OPEN_TREE_CLOEXEC);
  if (tree < 0) report_.fail(LaunchStep::container, "mount its volume " + path);
  attach(tree, *place);
}

bool ContainerRoot::may_create(const std::string& path) const {
  return !plan_.layers.empty() || path == order_.sandbox || path.starts_with(order_.sandbox + "/");
}

void ContainerRoot::attach(int tree, const std::string& target) const {
  if (plan_.layers.empty() && target.starts_with(order_.sandbox + "/")) {
    return attach_in_sandbox(tree, target);
  }
  struct stat info {};
  const bool is_file = ::fstat(tree, &info) == 0 && !S_ISDIR(info.st_mode);
  const auto place = find_place(target, is_file ? PathKind::file : PathKind::directory,
                                plan_.has_empty_root || may_create(target));
  struct stat found {};
  const bool has_other_kind =
      place && ::stat(place->c_str(), &found) == 0 && S_ISDIR(found.st_mode) == is_file;
  if (has_other_kind) errno = is_file ? EISDIR : ENOTDIR;
  // The obstacle comes from the image or the job, and would be there on every machine.
  if (!place || has_other_kind ||
      ::move_mount(tree, "", AT_FDCWD, place->c_str(), MOVE_MOUNT_F_EMPTY_PATH) != 0) {
    report_.fail(LaunchStep::setting, "mount anything at " + target);
  }
  ::close(tree);
}

// The agent has made the target.
void ContainerRoot::attach_in_sandbox(int tree, const std::string& target) const {
  const int place = open_in_sandbox(target);
  if (place < 0 ||
      ::move_mount(tree, "", place, "", MOVE_MOUNT_F_EMPTY_PATH | MOVE_MOUNT_T_EMPTY_PATH) != 0) {
    report_.fail(LaunchStep::setting, "mount anything at " + target);
  }
  ::close(place);
  ::close(tree);
}

void ContainerRoot::mask(const std::string& path) const {
  struct stat info {};
  if (::stat(path.c_str(), &info) != 0) return;
  if (S_ISDIR(info.st_mode)) {
    const MountPlan nothing{
        .target = path, .type = "tmpfs", .options = "nr_inodes=1", .read_only = true};
    attach(make_file_system(nothing, report_), path);
    return;
  }
  const int tree = ::open_tree(AT_FDCWD, "/dev/null", clone_tree);
  // A volume of the task may have replaced /dev.
  if (tree < 0)
    report_.fail(errno == ENOENT ? LaunchStep::setting : LaunchStep::container, "hide " + path);
  attach(tree, path);
}

void ContainerRoot::protect(const std::string& path) const {
  const int tree = ::open_tree(AT_FDCWD, path.c_str(), clone_tree);
  if (tree < 0 && errno == ENOENT) return;
  if (tree < 0 || !restrict_tree(tree, MOUNT_ATTR_RDONLY)) {
    report_.fail(LaunchStep::container, "make " + path + " read-only");
  }
  attach(tree, path);
}

void ContainerRoot::enter_directory() const {
  const std::string& path = plan_.directory.empty() ? order_.sandbox : plan_.directory;
  if (::chdir(path.c_str()) == 0) return;
  const auto place = errno == ENOENT && may_create(path)
                         ? find_place(path, PathKind::directory, true)
                         : std::nullopt;
  if (!place || ::chdir(place->c_str()) != 0) {
    report_.fail(LaunchStep::setting, "enter its directory " + path);
  }
}
