// The records of `Client`'s calls about projects (docs/applications/projects.md).
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/backup_policy.hpp"
#include "cluster/fields.hpp"

namespace cluster {

enum class ProjectState : std::uint8_t {
  active = 0,
  removing = 1,   // Nothing new starts in it, and some of its work has not ended yet.
  removed = 2,    // Only its data is left. Its name stays reserved for its role.
  migrating = 3,  // A migration from or to this cluster keeps new work out.
  migrated = 4,   // It runs in another cluster. Its data here is outdated.
};
template <>
struct Words<ProjectState> {
  static constexpr std::array<std::string_view, 5> all{"active", "removing", "removed", "migrating",
                                                       "migrated"};
};

// A scope for the names of services, jobs, schedules, volumes and secrets.
struct ProjectInfo {
  std::string name{};
  std::string role{};  // Its tasks have this role or one below it. Empty for the default project.
  std::vector<std::string> allow_from{};       // Tasks of these projects may connect; "*": of all.
  std::map<std::string, std::string> notes{};  // The cluster only stores them.
  ProjectState state = ProjectState::active;
  std::uint32_t services = 0;  // The counts include what the caller may view.
  std::uint32_t jobs = 0;      // Counts unfinished jobs, except versions of services.
  std::uint32_t schedules = 0;
  std::uint32_t secrets = 0;
  std::uint64_t revision = 0;
  std::string default_resources{};  // See `ProjectOptions`.
  VolumeBackupPolicy backup{};
  std::string team{};  // The name of its team, if it has one.
  CLUSTER_FIELDS(name, role, allow_from, notes, state, services, jobs, schedules, secrets, revision,
                 default_resources, backup, team)
  friend bool operator==(const ProjectInfo&, const ProjectInfo&) = default;
};

struct ProjectOptions {
  // It never changes. Default: the only role in which the caller may run tasks, or else "*".
  std::string role{};
  std::vector<std::string> allow_from{};       // Tasks of these projects may connect; "*": of all.
  std::map<std::string, std::string> notes{};  // At most 64 KiB.
  // Each task that requests no cpus or no memory gets these amounts: "cpus:0.5;mem:256MiB".
  std::string default_resources{};
  VolumeBackupPolicy backup{};  // For all its volumes that have no policy of their own.
  CLUSTER_FIELDS(role, allow_from, notes, default_resources, backup)
};

struct ProjectChange {
  std::vector<std::string> allow{};            // These are added to `allow_from`.
  std::vector<std::string> disallow{};         // These are removed from it.
  std::map<std::string, std::string> notes{};  // These are set. An empty text removes its note.
  std::string default_resources{};             // An empty text keeps them, and "none" removes them.
  VolumeBackupPolicy backup{};                 // Replaces the policy, unless it is empty.
  CLUSTER_FIELDS(allow, disallow, notes, default_resources, backup)
  friend bool operator==(const ProjectChange&, const ProjectChange&) = default;
};

struct RemoveProjectOptions {
  bool volumes = false;  // Also deletes its volumes and secrets, and releases its name.
  bool backups = false;  // With `volumes`: also deletes their scheduled backups.
  CLUSTER_FIELDS(volumes, backups)
};

}  // namespace cluster
