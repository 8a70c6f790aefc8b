#include "client/teams/mounts/local_paths.hpp"

#include <algorithm>
#include <array>
#include <filesystem>
#include <map>
#include <string_view>

#include "api/model/colocation.hpp"
#include "base/files/host_paths.hpp"
#include "client/steps/problems.hpp"

namespace cluster::transfers {
namespace {

struct LocalMountUse {
  JobSpec* job;
  TaskSettings* settings;
  VolumeMount* mount;
};

bool has_name_of_data(const std::filesystem::path& path) {
  constexpr std::array<std::string_view, 9> names{"db",  "database", "storage", "uploads", "media",
                                                  "log", "logs",     "backup",  "backups"};
  const std::string name = path.filename().string();
  return name.ends_with("data") || std::ranges::count(names, name) > 0;
}

// Git needs a placeholder to keep an empty directory.
bool has_own_files(const std::string& directory) {
  std::error_code error;
  for (std::filesystem::directory_iterator at(directory, error), last; !error && at != last;
       at.increment(error)) {
    const std::string name = at->path().filename().string();
    if (name != ".gitkeep" && name != ".keep" && name != ".gitignore") return true;
  }
  return false;
}

bool is_data_mount(const LocalMountUse& use) {
  const VolumeMount& mount = *use.mount;
  return !mount.read_only &&
         (mount.target.starts_with("/var/lib/") || has_name_of_data(mount.target));
}

// `shown` is the relative path. Returns what the user has to know.
Result<std::string> replace_mounts_of(const std::string& path, const std::string& shown,
                                      const std::vector<LocalMountUse>& uses, bool was_volume) {
  std::error_code ignored;
  const auto status = std::filesystem::status(path, ignored);
  const bool is_missing = status.type() == std::filesystem::file_type::not_found;
  const bool is_file = std::filesystem::is_regular_file(status);
  if (is_missing ? !was_volume && !uses.front().mount->create
                 : !is_file && !std::filesystem::is_directory(status)) {
    return Error{Errc::not_found, uses.front().job->name + " mounts " + path +
                                      ", which is neither a file nor a directory"};
  }
  if (was_volume && is_file) {
    return Error{Errc::conflict, shown + " is a file now, but was deployed as a volume; rename it"};
  }
  const bool is_written =
      std::ranges::any_of(uses, [](const LocalMountUse& use) { return !use.mount->read_only; });
  const bool has_files = is_file || has_own_files(path);
  const bool is_volume =
      was_volume ||
      (is_written && !is_file &&
       (!has_files || has_name_of_data(shown) || std::ranges::any_of(uses, is_data_mount)));
  const std::string name = volume_named_after(shown);
  for (const auto& [job, settings, mount] : uses) {
    *mount = {.kind = is_volume ? VolumeKind::persistent : VolumeKind::sandbox,
              .source = is_volume ? name : "mounts/" + name,
              .target = mount->target,
              .read_only = mount->read_only};
    const Upload upload{.source = path, .path = mount->source};
    if (is_volume && job->service_settings.every_agent) {
      mount->shared = true;
    } else if (is_volume) {
      join_colocation_group(*settings, application_group);
    } else if (has_files && std::ranges::count(settings->uploads, upload) == 0) {
      settings->uploads.push_back(upload);
    }
  }
  if (is_volume) {
    return shown + (was_volume ? " stays" : " becomes") + " the volume " + name +
           (has_files ? ", without its local files; copy them with `cluster cp`, or rename it "
                        "and mount it read-only to upload it"
                      : "");
  }
  return shown + " is uploaded" +
         (is_written ? "; each task gets a copy, and its changes are not kept" : "");
}

}  // namespace

Result<std::vector<std::string>> replace_local_mounts(const std::vector<JobSpec*>& jobs,
                                                      const std::string& directory,
                                                      const std::vector<std::string>& paths,
                                                      std::set<std::string>& volume_paths) {
  std::map<std::string, std::vector<LocalMountUse>> uses;
  for (JobSpec* job : jobs) {
    for (StageSpec& stage : job->stages) {
      for (VolumeMount& mount : stage.settings.volumes) {
        if (mount.kind != VolumeKind::host || !agentlib::is_within_paths(mount.source, paths))
          continue;
        uses[mount.source].push_back({job, &stage.settings, &mount});
      }
    }
  }
  std::vector<std::string> notes;
  std::vector<std::string> volumes;
  std::vector<Error> problems;
  for (const auto& [path, its] : uses) {
    const std::string shown = relative_mount_path(path, directory);
    auto note = replace_mounts_of(path, shown, its, volume_paths.contains(shown));
    if (!note) {
      problems.push_back(note.error());
      continue;
    }
    if (agentlib::is_within_paths(path, volumes))
      *note += "; it is separate from the volume of its parent directory";
    if (its.front().mount->kind == VolumeKind::persistent) {
      volumes.push_back(path);
      volume_paths.insert(shown);
    }
    notes.push_back(*std::move(note));
  }
  if (auto checked = calls::join_problems(problems); !checked) return checked.error();
  return notes;
}

std::string relative_mount_path(const std::string& path, const std::string& directory) {
  std::string shown = std::filesystem::path(path).lexically_relative(directory).string();
  if (shown.empty()) shown = path;
  if (shown != "." && !shown.starts_with("..") && !shown.starts_with('/')) shown.insert(0, "./");
  return shown;
}

bool is_local_directory(const std::string& path) {
  std::error_code ignored;
  return std::filesystem::is_directory(path, ignored);
}

LocalMountPoint find_mount_point(const std::string& directory, const VolumeMount& above,
                                 const std::string& path) {
  const auto place = directory / std::filesystem::path(path).lexically_relative(above.target);
  std::error_code error;
  const bool is_free = std::filesystem::exists(place, error)
                           ? std::filesystem::is_empty(place, error)
                           : !error && !above.read_only;
  return {place.string(), is_free};
}

std::vector<std::string> sibling_directories(const std::string& directory) {
  std::vector<std::string> all;
  std::error_code error;
  for (std::filesystem::directory_iterator
           at(std::filesystem::path(directory).parent_path(), error),
       last;
       !error && at != last; at.increment(error)) {
    all.push_back(at->path().string());
  }
  return all;
}

}  // namespace cluster::transfers
