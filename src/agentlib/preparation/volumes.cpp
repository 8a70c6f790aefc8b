#include "agentlib/preparation/volumes.hpp"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <filesystem>

#include "agentlib/container/ids.hpp"
#include "agentlib/container/remove_tree.hpp"
#include "agentlib/container/users.hpp"
#include "agentlib/files/copy_layers.hpp"
#include "agentlib/files/file_access.hpp"
#include "agentlib/files/host_file.hpp"
#include "agentlib/files/layered_files.hpp"
#include "agentlib/identity/identity_mount.hpp"
#include "agentlib/preparation/host_mounts.hpp"
#include "agentlib/preparation/task_access.hpp"
#include "agentlib/preparation/volume_health.hpp"
#include "agentlib/storage/external_storage.hpp"
#include "agentlib/storage/identity_files.hpp"
#include "agentlib/storage/volume_inventory.hpp"
#include "base/files/confined_directory.hpp"
#include "base/files/record_fields.hpp"
#include "base/task/docker_socket.hpp"
#include "base/task/external_volumes.hpp"
#include "base/task/spec_rules.hpp"
#include "base/task/task_memory.hpp"
#include "base/task/task_needs.hpp"

namespace cluster::agentlib {

namespace {

constexpr std::string_view unfinished_prefix = "creating,";  // No volume can have such a name.

// Gives the directory its name. Returns false if another task has just created the volume.
Result<bool> complete_volume(const std::string& made, const std::string& path) {
  const auto exists = [&] {
    struct stat info {};
    return ::lstat(path.c_str(), &info) == 0;
  };
  const char* const from = made.c_str();
  int code = ::renameat2(AT_FDCWD, from, AT_FDCWD, path.c_str(), RENAME_NOREPLACE) == 0 ? 0 : errno;
  // Some network file systems have only the plain call.
  if (code == EINVAL && !exists()) code = ::rename(from, path.c_str()) == 0 ? 0 : errno;
  if (code != 0 && !exists()) return system_error("create " + path, code);
  return code == 0;
}

// The volume's directory stays, because other tasks have mounted it. It gets the owner and the mode
// of `owner`, unless that is null.
Result<void> move_into_volume(const std::string& made, const std::string& path,
                              const struct stat* owner) {
  std::error_code error;
  for (std::filesystem::directory_iterator at(made, error), last; !error && at != last;
       at.increment(error)) {
    const auto moved =
        complete_volume(at->path().string(), (path / at->path().filename()).string());
    if (!moved) return moved.error();
  }
  if (error) return system_error("read " + made, error.value());
  if (owner == nullptr || (::chown(path.c_str(), owner->st_uid, owner->st_gid) == 0 &&
                           ::chmod(path.c_str(), owner->st_mode & ALLPERMS) == 0))
    return {};
  return system_error("set the owner of " + path, errno);
}

// Returns the path without links, below the sandbox as its supervisor knows it.
Result<std::string> resolve_in_sandbox(const std::string& sandbox, const std::string& plain) {
  auto real = find_allowed(sandbox + "/" + plain, {sandbox});
  if (!real) return real;
  std::error_code error;
  return sandbox + real->substr(std::filesystem::canonical(sandbox, error).string().size());
}

// Makes an empty file on which another one can be mounted.
Result<std::string> make_file_in(ConfinedDirectory& root, const std::string& sandbox,
                                 const std::string& plain) {
  auto place = root.find(plain);
  if (!place) return std::move(place).error();
  const OwnedFile file(::openat(place->directory, place->name.c_str(),
                                O_WRONLY | O_CREAT | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC, 0644));
  if (!file) return path_error("create a place for it", errno);
  return resolve_in_sandbox(sandbox, plain);
}

// True for a file system that was just made, and for a new directory of root.
bool is_unused_storage(const std::string& path) {
  struct stat info {};
  if (::stat(path.c_str(), &info) != 0 || info.st_uid != 0) return false;
  std::error_code error;
  for (std::filesystem::directory_iterator at(path, error), last; !error && at != last;
       at.increment(error)) {
    if (at->path().filename() != "lost+found") return false;
  }
  return !error;
}

// Without root, it depends on the container: see kept_layers.hpp.
uid_t id_of_image_root(const Image& image) {
  struct stat info {};
  const bool varies = ::geteuid() != 0 && ::stat(image.layers.front().c_str(), &info) == 0;
  return varies ? info.st_uid : image_ids().outside;
}

class VolumePreparation {
 public:
  VolumePreparation(const TaskSpec& task, std::string sandbox, const VolumeOptions& options,
                    ConfinedDirectory root, const Image* image, const std::stop_token& cancel)
      : task_(task),
        sandbox_(std::move(sandbox)),
        options_(options),
        root_(std::move(root)),
        image_(image),
        cancel_(cancel) {}

  Result<PreparedVolumes> run() {
    for (const VolumeMount& volume : task_.settings.volumes) {
      if (auto added = add(volume); !added) {
        Error error = std::move(added).error();
        error.context = "volume " + volume.target + ": " + error.context;
        return error;
      }
    }
    return std::move(prepared_);
  }

  Result<PreparedVolumes> show(const std::vector<MountPlan>& files) {
    for (MountPlan file : files) {
      const std::string target = file.target;
      file.read_only = !task_.settings.image.empty() || options_.has_mounts;  // Not for links.
      if (auto shown = show(std::move(file)); !shown) {
        Error error = std::move(shown).error();
        error.context = "the file " + target + ": " + error.context;
        return error;
      }
    }
    return std::move(prepared_);
  }

 private:
  Result<void> add(const VolumeMount& volume) {
    MountPlan mount{.target = volume.target, .read_only = volume.read_only};
    mount.no_exec = volume.no_exec;
    mount.sub_path = volume.sub_path;
    if (std::uint32_t group = 0; volume.kind != VolumeKind::host && !volume.read_only &&
                                 parse_number(task_.settings.volume_group, group))
      mount.group = group;
    if (volume.kind == VolumeKind::tmpfs && !volume.source.empty() && options_.has_mounts) {
      mount.source = volume.source;
    } else if (volume.kind == VolumeKind::tmpfs) {
      mount.type = "tmpfs";
      mount.options = tmpfs_options(volume, task_);
    } else if (is_docker_socket(volume)) {
      mount = {.target = volume.target,
               .source = identities_directory(agent_directory()) + "/" + task_.id.value() + "/" +
                         identity_docker_link,
               .read_only = true};
    } else if (is_time_zone_mount(volume)) {
      mount.source = real_host_path(volume.source);
      mount.read_only = mount.is_optional = true;
    } else {
      auto source = find_source(volume);
      if (!source) return std::move(source).error();
      mount.source = *std::move(source);
      if (volume.kind == VolumeKind::persistent && volume.csi.id.empty())
        prepared_.managed.push_back(mount.source);
      if (image_ != nullptr && is_root_volume(volume)) {
        prepared_.root = mount.source;
        return {};
      }
      // Without root or an image, the task has the machine's ids anyway.
      if (volume.map_ids && image_ != nullptr && ::geteuid() == 0) {
        mount.maps_ids = may_map_ids(mount.source, options_.host_paths, agent_directory(), user());
        if (!mount.maps_ids && !volume.read_only) {
          return Error{Errc::permission,
                       "map_ids lets the task write as the machine's root; the agent's operator "
                       "allows that with `--host-path " +
                           mount.source + ":map-ids`"};
        }
      }
    }
    return show(std::move(mount));
  }

  std::string agent_directory() const {
    return std::filesystem::path(options_.directory).parent_path().string();
  }
  HostPathUser user() const {
    return {.project = task_.settings.project,
            .role = task_.job_role,
            .job = task_.job ? task_.job->job.value() : std::string()};
  }

  // Makes it available at its target.
  Result<void> show(MountPlan mount) {
    if (!task_.settings.image.empty()) {
      prepared_.mounts.push_back(std::move(mount));
      return {};
    }
    return options_.has_mounts ? mount_in_sandbox(std::move(mount)) : link_in_sandbox(mount);
  }

  Result<std::string> find_source(const VolumeMount& volume) {
    switch (volume.kind) {
      case VolumeKind::host:
        return find_host_mount(volume, options_.host_paths, agent_directory(), user());
      case VolumeKind::persistent:
        return is_external(volume) ? find_external(volume) : find_healthy(volume);
      default: break;
    }
    return with_file_access([&] { return find_in_sandbox(volume); });
  }

  Result<std::string> find_in_sandbox(const VolumeMount& volume) {
    auto plain = plain_path(volume.source);
    if (!plain) return plain;
    if (std::error_code error; !std::filesystem::is_regular_file(sandbox_ + "/" + *plain, error)) {
      if (auto made = root_.open_directory(*plain); !made) return std::move(made).error();
    }
    // A link in the sandbox must not lead the mount out of it.
    return resolve_in_sandbox(sandbox_, *plain);
  }

  Result<std::string> find_external(const VolumeMount& volume) {
    std::string path = options_.external->mount_of(volume.source);
    if (!volume.read_only && is_unused_storage(path)) prepared_.empty_external.push_back(path);
    return path;
  }

  // A full disk keeps no task away, because the task may be the one that makes room.
  Result<std::string> find_healthy(const VolumeMount& volume) {
    const std::string& name = volume.source;
    if (options_.external && options_.external->has(name)) {
      return Error{Errc::invalid_argument,
                   name + " is an external volume; give it its csi, or choose another name"};
    }
    if (!rules::is_scoped_id(name)) {
      return Error{Errc::invalid_argument, "\"" + name +
                                               "\" is no name for a persistent volume: use up to "
                                               "255 letters, digits, '.', '_' and '-'"};
    }
    std::string problem = volume.read_only ? "" : why_volume_is_read_only(options_.directory, name);
    // The agent's other tasks can run, so this is no failure of its disk.
    if (!problem.empty()) return Error{Errc::permission, std::move(problem)};
    // A disk may have been mounted there since the agent has started.
    if (auto closed = close_volumes_directory(options_.directory); !closed && !volume.read_only)
      return closed.error();
    if (std::error_code error;
        volume.must_exist && !std::filesystem::exists(options_.directory + "/" + name, error)) {
      return Error{Errc::invalid_argument,
                   name + " must exist, but this agent does not have it; create or restore it"};
    }
    const auto claim = claim_of_task(task_, name);
    if (!claim) return claim.error();
    if (auto claimed = claim_local_volume(options_.directory, name, *claim); !claimed)
      return claimed.error();
    auto path = with_file_access([&] { return find_persistent(volume); });
    if (!path) return path;
    remember_volume(options_.directory, name);
    // An operator may have replaced the directory by a link to another disk.
    std::error_code error;
    if (!std::filesystem::is_symlink(*path, error)) return path;
    std::string target = std::filesystem::canonical(*path, error).string();
    if (error) return system_error("follow the link " + *path, error.value());
    return target;
  }

  Result<std::string> find_persistent(const VolumeMount& volume) {
    const std::string path = options_.directory + "/" + volume.source;
    // The image's files at the target do not belong at the top of a volume that is mounted in part.
    const std::string target = volume.sub_path.empty() ? volume.target : "/";
    const bool has_own_files = !volume.initial_files.empty();
    struct stat info {};
    std::vector<std::string> contents;
    const bool is_new = ::lstat(path.c_str(), &info) != 0;
    // A task without an image may have created an external volume, to which no image can write.
    const bool is_unused = volume.keep && !volume.read_only && image_ != nullptr && !is_new &&
                           ::geteuid() == 0 && info.st_uid < image_ids().outside &&
                           takes_files_later(path);
    const uid_t earlier_owner = info.st_uid;
    if (image_ != nullptr && target != "/" && !has_own_files &&
        (is_new || takes_files_later(path))) {
      contents = LayeredFiles(image_->layers).find_directory(target);
    }
    if (is_new && has_own_files) {
      if (auto made = fill_from_sandbox(path, volume.initial_files); !made) return made.error();
    } else if (!contents.empty()) {
      std::ranges::reverse(contents);
      if (auto made = fill_new(path, contents); !made) return std::move(made).error();
    } else if (::mkdir(path.c_str(), 0755) == 0) {
      prepared_.created.push_back(path);
    } else if (errno != EEXIST) {
      return system_error("create " + path, errno);
    }
    if (is_unused && ::lstat(path.c_str(), &info) == 0 && info.st_uid == earlier_owner)
      prepared_.created.push_back(path);
    if (is_new) {  // After a power failure, the masters must not expect a volume that is not there.
      const OwnedFile parent(
          ::open(options_.directory.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
      if (!parent || ::fsync(parent.get()) != 0)
        return system_error("sync " + options_.directory, errno);
    }
    ::utimensat(AT_FDCWD, path.c_str(), nullptr, 0);  // `cluster volumes` shows it as the last use.
    return path;
  }

  // Another service of the task's project may have created the volume from an image without files.
  bool takes_files_later(const std::string& path) const {
    std::error_code error;
    return !task_.settings.project.empty() && !std::filesystem::is_symlink(path, error) &&
           std::filesystem::is_empty(path, error) && !error;
  }

  // Another task may create the volume meanwhile, and then its files stay.
  Result<void> fill_from_sandbox(const std::string& path, const std::string& directory) {
    const auto files = resolve_in_sandbox(sandbox_, directory);
    if (std::error_code error; !files || !std::filesystem::is_directory(*files, error))
      return Error{Errc::invalid_argument, "the sandbox has no directory " + directory};
    std::string place = place_of_unfinished(options_.directory);
    if (::mkdtemp(place.data()) == nullptr) return system_error("create " + place, errno);
    const std::string made = place + "/volume";
    const auto copied = copy_layers({*files}, made, cancel_);
    const auto completed = copied ? complete_volume(made, path) : Result<bool>(copied.error());
    remove_tree(place);
    if (!completed) return completed.error();
    if (*completed) prepared_.filled.push_back(path);
    return {};
  }

  // No task sees a new volume before it has all of the image's files.
  Result<void> fill_new(const std::string& path, const std::vector<std::string>& contents) {
    std::string place = place_of_unfinished(options_.directory);
    if (::mkdtemp(place.data()) == nullptr) return system_error("create " + place, errno);
    const std::string made = place + "/volume";
    auto copied = copy_layers(contents, made, cancel_);
    struct stat info {};
    if (copied && ::lstat(made.c_str(), &info) != 0) copied = system_error("read " + made, errno);
    // A directory that the image gives to one of its users keeps that owner.
    const bool is_of_root = info.st_uid == id_of_image_root(*image_);
    if (copied) {
      auto completed = complete_volume(made, path);
      if (!completed) copied = completed.error();
      if (completed && !*completed && takes_files_later(path))
        copied = move_into_volume(made, path, is_of_root ? nullptr : &info);
      if (completed && *completed && is_of_root) prepared_.created.push_back(path);
    }
    remove_tree(place);
    return copied;
  }

  Result<void> mount_in_sandbox(MountPlan mount) {
    auto plain = plain_path(mount.target);
    if (!plain) return std::move(plain).error();
    std::error_code error;
    const bool is_file =
        !mount.source.empty() && !std::filesystem::is_directory(mount.source, error);
    if (!is_file) {
      if (auto made = root_.open_directory(*plain); !made) return std::move(made).error();
    }
    auto target =
        is_file ? make_file_in(root_, sandbox_, *plain) : resolve_in_sandbox(sandbox_, *plain);
    if (!target) return std::move(target).error();
    mount.target = *std::move(target);
    prepared_.mounts.push_back(std::move(mount));
    return {};
  }

  Result<void> link_in_sandbox(const MountPlan& mount) {
    if (mount.source.empty() || mount.read_only) {
      return Error{Errc::unsupported,
                   "memory and read-only volumes need mounts, which this machine does not allow"};
    }
    auto place = root_.find(mount.target);
    if (!place) return std::move(place).error();
    ::unlinkat(place->directory, place->name.c_str(), 0);  // An earlier run may have left a link.
    if (::symlinkat(mount.source.c_str(), place->directory, place->name.c_str()) != 0) {
      return path_error("link it into the sandbox", errno);
    }
    return {};
  }

  const TaskSpec& task_;
  const std::string sandbox_;
  const VolumeOptions& options_;
  ConfinedDirectory root_;
  const Image* const image_;
  const std::stop_token& cancel_;
  PreparedVolumes prepared_;
};

}  // namespace

Result<PreparedVolumes> prepare_volumes(const TaskSpec& task, const std::string& sandbox,
                                        const VolumeOptions& options, const Image* image,
                                        const std::stop_token& cancel) {
  if (task.settings.volumes.empty()) return PreparedVolumes{};
  auto root = ConfinedDirectory::open(sandbox);
  if (!root) return std::move(root).error();
  auto prepared = VolumePreparation(task, sandbox, options, *std::move(root), image, cancel).run();
  const bool has_persistent =
      std::ranges::count(task.settings.volumes, VolumeKind::persistent, &VolumeMount::kind) > 0;
  if (options.inventory && has_persistent) options.inventory->refresh();
  return prepared;
}

std::string place_of_unfinished(const std::string& directory) {
  return directory + "/" + std::string(unfinished_prefix) + "XXXXXX";
}

Result<void> show_files(const std::vector<MountPlan>& files, const TaskSpec& task,
                        const std::string& sandbox, const VolumeOptions& options,
                        PreparedVolumes& volumes) {
  if (files.empty()) return {};
  auto root = ConfinedDirectory::open(sandbox);
  if (!root) return std::move(root).error();
  const std::stop_token never;
  auto shown =
      VolumePreparation(task, sandbox, options, *std::move(root), nullptr, never).show(files);
  if (!shown) return std::move(shown).error();
  volumes.mounts.insert(volumes.mounts.end(), shown->mounts.begin(), shown->mounts.end());
  return {};
}

std::vector<std::string> find_unfinished_volumes(const VolumeOptions& options) {
  std::vector<std::string> found;
  std::error_code error;
  for (std::filesystem::directory_iterator at(options.directory, error), last; !error && at != last;
       at.increment(error)) {
    const std::string name = at->path().filename().string();
    if (name.starts_with(unfinished_prefix)) found.push_back(at->path().string());
  }
  return found;
}

Result<void> prepare_secret_files(LaunchOrder& order, const TaskSettings& settings) {
  if (!settings.image.empty()) return {};
  for (SecretPlace& secret : order.secrets) {
    if (secret.file.empty()) continue;
    auto fail = [&](Error error) {
      error.context = "secret " + secret.name + ": " + error.context;
      return error;
    };
    auto root = ConfinedDirectory::open(order.sandbox);
    if (!root) return fail(std::move(root).error());
    auto plain = plain_path(secret.file);
    if (!plain) return fail(std::move(plain).error());
    auto place = make_file_in(*root, order.sandbox, *plain);
    if (!place) return fail(std::move(place).error());
    secret.file = *std::move(place);
  }
  return {};
}

std::string tmpfs_options(const VolumeMount& volume, const TaskSpec& task) {
  std::string options = "mode=" + (volume.mode.empty() ? "1777" : volume.mode);
  const Scalar limit = memory_limit_of(task.settings, task.resources);
  const auto memory = static_cast<std::uint64_t>(limit.in_thousandths() / 1000) << 20;
  const std::uint64_t size = volume.size_max != 0 ? volume.size_max : memory / 2;
  if (size != 0) options += ",size=" + std::to_string(size);
  const std::size_t colon = volume.owner.find(':');
  if (!volume.owner.empty()) options += ",uid=" + volume.owner.substr(0, colon);
  if (colon != std::string::npos) options += ",gid=" + volume.owner.substr(colon + 1);
  return options;
}

Result<void> adopt_rootless_volumes(const PreparedVolumes& volumes, const ContainerPlan& plan,
                                    const TaskSettings& settings, const Image* image) {
  for (const std::string& path : volumes.managed) {
    struct stat info {};
    if (::lstat(path.c_str(), &info) != 0 || info.st_uid != id_of_next_user) continue;
    TaskUser user;
    if (plan.sets_user) user = {.user = plan.user, .group = plan.group};
    // A container that shares files has seen the agent's user as their owner.
    if (image != nullptr && !settings.file_owner.empty() && user.user == 0) {
      if (const auto owner = find_user(settings.file_owner, read_accounts(image->layers)))
        user = *owner;
    }
    const int code = image == nullptr
                         ? give_files_of_next_user(path, outside_id(plan.users, user.user),
                                                   outside_id(plan.groups, user.group))
                         : give_files_of_next_user(path, outside_id(image_ids(), user.user),
                                                   outside_id(image_ids(), user.group));
    if (code != 0) return system_error("give the volume " + path + " to the task's user", code);
  }
  return {};
}

Result<void> give_volumes(const PreparedVolumes& volumes, const ContainerPlan& plan) {
  if (!can_set_owners() || !plan.sets_user) return {};
  const auto give = [&](const std::string& path) {
    return with_file_access([&] {
      return ::chown(path.c_str(), outside_id(plan.users, plan.user),
                     outside_id(plan.groups, plan.group)) == 0;
    });
  };
  if (plan.has_empty_root && ::geteuid() == 0) {
    for (const std::string& path : volumes.managed) {
      const int code = give_files_of_root(path, plan.user, plan.group);
      // External storage may be read-only, or keep its owners.
      if (code != 0 && code != EROFS && code != EPERM)
        return system_error("give the volume " + path + " to the task's user", code);
    }
  }
  for (const std::string& path : volumes.empty_external) give(path);
  for (const std::string& path : volumes.filled) {
    const int code =
        give_tree(path, outside_id(plan.users, plan.user), outside_id(plan.groups, plan.group));
    if (code != 0) return system_error("give the volume " + path + " to the task's user", code);
  }
  for (const std::string& path : volumes.created) {
    if (!give(path)) {
      return system_error("give the volume " + path + " to the task's user", errno);
    }
  }
  return {};
}

}  // namespace cluster::agentlib
