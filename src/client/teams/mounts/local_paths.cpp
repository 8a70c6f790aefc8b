#include "client/teams/mounts/local_paths.hpp"

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <filesystem>
#include <map>

#include "api/model/colocation.hpp"
#include "base/bytes/sha256.hpp"
#include "base/files/host_paths.hpp"
#include "base/files/own_tree.hpp"
#include "base/files/owned_file.hpp"
#include "base/files/whole_file.hpp"
#include "client/steps/problems.hpp"

namespace cluster::transfers {
namespace {

struct LocalMountUse {
  JobSpec* job;
  TaskSettings* settings;
  VolumeMount* mount;
};

// Git needs a placeholder to keep an empty directory. One that cannot be read may have files.
bool has_own_files(const std::string& directory) {
  std::error_code error;
  for (std::filesystem::directory_iterator at(directory, error), last; !error && at != last;
       at.increment(error)) {
    const std::string name = at->path().filename().string();
    if (name != ".gitkeep" && name != ".keep" && name != ".gitignore") return true;
  }
  return error == std::errc::permission_denied;
}

// Describes an entry of a directory without its times. The text is empty if it cannot be read.
std::string contents_of_entry(const std::filesystem::path& path) {
  std::error_code error;
  const auto status = std::filesystem::symlink_status(path, error);
  if (error) return {};
  if (std::filesystem::is_symlink(status))
    return "link " + std::filesystem::read_symlink(path, error).string();
  if (!std::filesystem::is_regular_file(status)) return "directory";
  const auto bytes = agentlib::read_file(path.string());
  return bytes ? "file " + sha256_hex(*bytes) : "";
}

// Returns the relative paths of everything in a directory. Parents come first.
Result<std::set<std::string>> entries_below(const std::string& directory) {
  std::set<std::string> entries;
  std::error_code error;
  for (std::filesystem::recursive_directory_iterator at(directory, error), last;
       !error && at != last; at.increment(error)) {
    entries.insert(at->path().lexically_relative(directory).string());
  }
  if (error) return agentlib::system_error("read " + directory, error.value());
  return entries;
}

// `shown` is the relative path. Returns what the user has to know.
Result<std::string> replace_mounts_of(const std::string& path, const std::string& shown,
                                      const std::vector<LocalMountUse>& uses, bool was_volume,
                                      bool was_filled) {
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
  if (is_written && is_file) {
    const auto writer =
        std::ranges::find_if(uses, [](const LocalMountUse& use) { return !use.mount->read_only; });
    return Error{Errc::invalid_argument,
                 writer->job->name + " may write to the file " + shown +
                     ", but a remote cluster cannot keep its changes; mount it with :ro to upload "
                     "it, or mount its directory"};
  }
  const bool has_files = is_file || has_own_files(path);
  const bool is_volume = is_written || (was_volume && !(was_filled && has_files));
  const std::string name = volume_named_after(shown);
  const Upload upload{.source = path, .path = upload_path_of_volume(name)};
  for (const auto& [job, settings, mount] : uses) {
    *mount = {.kind = is_volume ? VolumeKind::persistent : VolumeKind::sandbox,
              .source = is_volume ? name : upload.path,
              .target = mount->target,
              .read_only = mount->read_only,
              .initial_files = is_volume && has_files ? upload.path : ""};
    if (is_volume && job->service_settings.every_agent) {
      mount->shared = true;
    } else if (is_volume) {
      join_colocation_group(*settings, application_group);
    }
    if (has_files && std::ranges::count(settings->uploads, upload) == 0)
      settings->uploads.push_back(upload);
  }
  if (!is_volume)
    return shown + " is uploaded" +
           (was_volume ? "; what tasks wrote stays in the volume " + name : "");
  if (was_volume) return shown + " stays the volume " + name;
  return shown + " becomes the volume " + name + (has_files ? ", which begins with its files" : "");
}

}  // namespace

Result<std::vector<std::string>> replace_local_mounts(const std::vector<JobSpec*>& jobs,
                                                      const std::string& directory,
                                                      const std::vector<std::string>& paths,
                                                      std::set<std::string>& volume_paths,
                                                      const std::set<std::string>& filled_paths) {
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
    auto note = replace_mounts_of(path, shown, its, volume_paths.contains(shown),
                                  filled_paths.contains(shown));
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

std::string upload_path_of_volume(const std::string& volume) { return "mounts/" + volume; }

Result<std::string> digest_of_directory(const std::string& path) {
  const auto entries = entries_below(path);
  if (!entries) return entries.error();
  Sha256 sum;
  for (const std::string& entry : *entries) {
    const std::string contents = contents_of_entry(std::filesystem::path(path) / entry);
    if (contents.empty()) return Error{Errc::failed, "cannot read " + path + "/" + entry};
    sum.add(entry + '\0' + contents + '\0');
  }
  return sum.hex().substr(0, 32);
}

ScratchDirectory::~ScratchDirectory() {
  if (!path_.empty()) agentlib::remove_own_tree(path_);
}

Result<std::string> ScratchDirectory::new_path() {
  if (path_.empty()) {
    std::error_code ignored;
    std::string path = std::filesystem::temp_directory_path(ignored) / "cluster-mount-XXXXXX";
    if (::mkdtemp(path.data()) == nullptr) return agentlib::system_error("create " + path, errno);
    path_ = path;
  }
  return path_ + "/" + std::to_string(++count_);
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
