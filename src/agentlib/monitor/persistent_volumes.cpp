#include "agentlib/monitor/persistent_volumes.hpp"

#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <cstring>
#include <filesystem>
#include <utility>

#include "agentlib/container/remove_tree.hpp"
#include "agentlib/files/disk_use.hpp"
#include "agentlib/preparation/volume_health.hpp"
#include "agentlib/storage/identity_files.hpp"
#include "base/files/volume_names.hpp"
#include "base/task/spec_rules.hpp"

namespace cluster::agentlib {

std::vector<wire::VolumeRow> list_volumes(const std::string& directory, const VolumeUses& uses) {
  std::vector<wire::VolumeRow> rows;
  std::error_code error;
  for (std::filesystem::directory_iterator at(directory, error), end; !error && at != end;
       at.increment(error)) {
    const std::string name = at->path().filename().string();
    struct stat info {};
    if (!rules::is_scoped_id(name) || ::stat(at->path().c_str(), &info) != 0 ||
        !S_ISDIR(info.st_mode)) {
      continue;
    }
    const auto used = uses.find(name);
    const VolumeUse use = used == uses.end() ? VolumeUse{} : used->second;
    // The start of a task and the end of a writer set the time of the directory.
    rows.push_back({.name = name,
                    .bytes = disk_use(at->path().string() + "/."),
                    .used_at = WallTime(std::chrono::milliseconds(
                        info.st_mtim.tv_sec * 1000 + info.st_mtim.tv_nsec / 1'000'000)),
                    .tasks = use.tasks,
                    .bytes_max = use.bytes_max,
                    .problem = problem_of_volume_disk(directory, name)});
  }
  for (const std::string& name : remembered_volumes(directory)) {
    std::string problem = why_volume_is_missing(directory, name);
    if (problem.empty()) continue;
    const auto used = uses.find(name);
    rows.push_back({.name = name,
                    .tasks = used == uses.end() ? 0 : used->second.tasks,
                    .problem = std::move(problem)});
  }
  for (wire::VolumeRow& row : rows) add_identity(directory, row);
  std::ranges::sort(rows, {}, &wire::VolumeRow::name);
  return rows;
}

void add_identity(const std::string& directory, wire::VolumeRow& row) {
  const auto identity = read_identity(directory, row.name);
  if (!identity) {
    row.problem = identity.error().context;
    return;
  }
  row.role = identity->role;
  row.generation = identity->generation;
  row.is_stale = identity->superseded_by != 0;
  row.creator = identity->creator;
  row.created_at = identity->created_at;
}

Result<void> remove_volume(const std::string& directory, const std::string& name) {
  if (!rules::is_scoped_id(name)) {
    return Error{Errc::invalid_argument, rules::problem_of_scoped_id("the volume's name", name)};
  }
  // From now on, a new task with this name gets a new volume.
  const std::string doomed = directory + "/removed,";  // No volume can have this name.
  remove_tree(doomed);                                 // Left by an earlier attempt.
  const std::string path = directory + "/" + name;
  int code = std::rename(path.c_str(), doomed.c_str()) == 0 ? 0 : errno;
  // Even a new name may need a block.
  if ((code == ENOSPC || code == EDQUOT) && remove_tree(path)) code = 0;
  if (code != 0) {
    if (code == ENOENT && forget_volume(directory, name)) return remove_identity(directory, name);
    if (code == ENOENT) return Error{Errc::not_found, "this agent has no volume " + name};
    return Error{Errc::storage, "cannot remove the volume " + name + ": " + std::strerror(code)};
  }
  forget_volume(directory, name);
  // On a full disk, the roles of its snapshots can be stored only after its files are gone.
  const bool has_identity = !remove_identity(directory, name);
  if (remove_tree(doomed)) return has_identity ? remove_identity(directory, name) : Result<void>();
  return Error{Errc::storage, "some files of the volume " + name + " are left in " + doomed};
}

}  // namespace cluster::agentlib
