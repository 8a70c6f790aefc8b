#include "agentlib/images/kept_ids.hpp"

#include <linux/capability.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <deque>
#include <filesystem>
#include <utility>

#include "agentlib/container/capabilities.hpp"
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

// Searches breadth first, so that one large directory such as node_modules hides nothing.
bool has_tree_entry_of_id(const std::string& top, std::uint32_t owner) {
  int entries_left = 100'000;
  for (std::deque<std::string> paths{top}; !paths.empty(); paths.pop_front()) {
    struct stat info {};
    if (::lstat(paths.front().c_str(), &info) != 0) continue;
    if (info.st_uid == owner) return true;
    if (!S_ISDIR(info.st_mode) || entries_left <= 0) continue;
    std::error_code error;
    for (std::filesystem::directory_iterator at(paths.front(), error), last;
         !error && at != last && entries_left-- > 0; at.increment(error)) {
      paths.push_back(at->path().string());
    }
  }
  return false;
}

// Without this capability, root can write to the files of the agent's user only as their owner.
bool overrides_file_modes(const TaskSettings& settings) {
  const auto has_it = [](const std::vector<std::string>& names) {
    const auto set = parse_capabilities(names);
    return set && (*set >> CAP_DAC_OVERRIDE & 1) != 0;
  };
  return has_it(settings.add_capabilities) || !has_it(settings.drop_capabilities);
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
                                      const std::string& writable_layer, const PrepareCall& call) {
  if (!has_subordinate_ids()) return KeptIds{};
  const Accounts accounts = read_accounts(image.layers);
  const auto decision = decide_program(
      {.spec = container, .image = &image.config, .arguments = {""}, .accounts = accounts});
  if (!decision) return decision.error();
  const TaskUser& user = decision->user;
  const bool has_owners = std::ranges::all_of(image.layers, has_subordinate_owners);
  const bool can_share = has_owners && (user.user != 0 || overrides_file_modes(container.settings));
  KeptIds alone;  // These ids apply to a container that shares no files.
  if (user.user != 0 && (uses_own_files_ || !has_owners) &&
      !has_files_of(rootless_owner(subordinate_ids().users, user.user)))
    alone = {.user = user.user, .group = user.group};
  KeptIds kept = can_share ? shared_ids(container, accounts) : KeptIds{};
  if (alone.user != 0 && alone.user != kept.user) kept = alone;
  // An init container that runs as root prepares files for the main one.
  if (user.user == 0 && !is_first_) kept = of_main_;
  if (!writable_layer.empty()) {
    const auto converted = convert_writable_layer(writable_layer, alone, kept, call.cancel);
    if (!converted) return converted.error();
  }
  if (std::exchange(is_first_, false)) of_main_ = kept;
  for (std::string& layer : image.layers) {
    auto fitting = layer_for(kept, layer, call.cancel);
    if (!fitting) return std::move(fitting).error();
    layer = *std::move(fitting);
  }
  return kept;
}

KeptIds KeptIdsChoice::shared_ids(const TaskSpec& container, const Accounts& accounts) const {
  if (container.settings.file_owner.empty()) return {};
  const auto owner = find_user(container.settings.file_owner, accounts);
  if (!owner || owner->user == 0) return {};
  // The user would lose the files that it has written with its subordinate id.
  const std::uint32_t id = rootless_owner(subordinate_ids().users, owner->user);
  const bool has_files = with_file_access([&] {
    const auto has_some = [&](const std::string& path) { return has_tree_entry_of_id(path, id); };
    return std::ranges::any_of(volumes_, has_some) || std::ranges::any_of(binds_, has_some);
  });
  return has_files ? KeptIds{} : KeptIds{.user = owner->user, .group = owner->group};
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
