#include "agentlib/images/kept_ids.hpp"

#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <utility>

#include "agentlib/container/decision.hpp"
#include "agentlib/container/subordinate_ids.hpp"
#include "agentlib/files/file_access.hpp"
#include "agentlib/images/image/kept_layers.hpp"
#include "agentlib/preparation/host_mounts.hpp"
#include "base/task/external_volumes.hpp"

namespace cluster::agentlib {
namespace {

bool belongs_to_id(const std::string& path, std::uint32_t owner) {
  struct stat info {};
  return ::lstat(path.c_str(), &info) == 0 && info.st_uid == owner;
}

bool has_entry_of_id(const std::string& directory, std::uint32_t owner) {
  int entries_left = 1000;
  std::error_code error;
  for (std::filesystem::directory_iterator at(directory, error), last;
       !error && at != last && entries_left-- > 0; at.increment(error)) {
    if (belongs_to_id(at->path().string(), owner)) return true;
  }
  return false;
}

}  // namespace

KeptIdsChoice::KeptIdsChoice(const TaskSettings& task, const std::string& directory) {
  if (!has_subordinate_ids()) return;
  for (const VolumeMount& volume : task.volumes) {
    if (volume.kind == VolumeKind::host && !is_time_zone_mount(volume)) {
      binds_.push_back(real_host_path(volume.source));
      uses_own_files_ = true;
    }
    if (volume.kind != VolumeKind::persistent) continue;
    // Without Docker's process model, tasks of different users can share a volume.
    if (!task.own_system_files || is_external(volume)) uses_own_files_ = true;
    std::error_code missing;
    const std::string path = std::filesystem::canonical(directory + "/" + volume.source, missing);
    if (missing) continue;
    volumes_.push_back(path);
    if (belongs_to_id(path, ::geteuid())) uses_own_files_ = true;
  }
}

Result<KeptIds> KeptIdsChoice::choose(const TaskSpec& container, Image& image,
                                      const PrepareCall& call) {
  if (!has_subordinate_ids()) return KeptIds{};
  const auto decision = decide_program({.spec = container,
                                        .image = &image.config,
                                        .arguments = {""},
                                        .accounts = read_accounts(image.layers)});
  if (!decision) return decision.error();
  const TaskUser& user = decision->user;
  // An init container that runs as root prepares files for the main one.
  KeptIds kept = of_main_;
  if (user.user != 0) {
    const bool keeps =
        (uses_own_files_ || !std::ranges::all_of(image.layers, has_subordinate_owners)) &&
        !has_files_of(rootless_owner(subordinate_ids().users, user.user));
    kept = keeps ? KeptIds{.user = user.user, .group = user.group} : KeptIds{};
  }
  if (std::exchange(is_first_, false)) of_main_ = kept;
  for (std::string& layer : image.layers) {
    auto fitting = layer_for(kept, layer, call.cancel);
    if (!fitting) return std::move(fitting).error();
    layer = *std::move(fitting);
  }
  return kept;
}

// The entries of a bind mount do not count: a project's directory may hold another service's data.
bool KeptIdsChoice::has_files_of(std::uint32_t owner) const {
  return with_file_access([&] {
    const auto is_owned = [&](const std::string& path) { return belongs_to_id(path, owner); };
    return std::ranges::any_of(binds_, is_owned) ||
           std::ranges::any_of(volumes_, [&](const std::string& path) {
             return is_owned(path) || has_entry_of_id(path, owner);
           });
  });
}

}  // namespace cluster::agentlib
