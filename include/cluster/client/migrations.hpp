// The records of `Client`'s calls that migrate and export projects (docs/operations/migration.md).
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/fields.hpp"
#include "cluster/types.hpp"

namespace cluster {

// The source has the states from `copying` to `aborted`, and the target the later ones.
enum class MigrationState : std::uint8_t {
  none = 0,
  copying = 1,   // The project runs as usual.
  draining = 2,  // Services run, but changes and new batches are rejected.
  stopping = 3,  // Tasks are stopped, and none can start.
  released = 4,  // The target has all data, and may start.
  migrated = 5,
  aborted = 6,    // The project runs here again.
  receiving = 7,  // No task can start yet.
  starting = 8,
  arrived = 9,
  discarded = 10,  // The migration was aborted.
};

// The latest migration of a project, as one of its two clusters records it.
struct MigrationInfo {
  std::string project{};
  std::string id{};  // Both clusters have the same.
  MigrationState state = MigrationState::none;
  std::string peer{};  // The id of the other cluster.
  std::string by{};    // The user who has begun it.
  WallTime changed_at{};
  CLUSTER_FIELDS(project, id, state, peer, by, changed_at)
  friend bool operator==(const MigrationInfo&, const MigrationInfo&) = default;
};

enum class MigrationStep : std::uint8_t {
  plan = 0,     // Checks both clusters, and changes nothing.
  copy = 1,     // Copies everything while the project runs.
  drain = 2,    // Suspends schedules, and waits for batches.
  stop = 3,     // Stops the source's services.
  sync = 4,     // Copies the last difference.
  release = 5,  // The source gives up the project.
  start = 6,    // The target starts it.
  finish = 7,   // Waits until its services are ready.
};

struct MigrationOptions {
  MigrationStep until = MigrationStep::finish;  // The call ends after this step.
  // Migrates although host paths or external volumes stay behind, or instances lack room.
  bool force = false;
  CLUSTER_FIELDS(until, force)
};

struct AbortMigrationOptions {
  // Restarts the source on its own data, and so loses the target's writes. If the target does not
  // respond, the caller guarantees that it runs nothing.
  bool force = false;
  CLUSTER_FIELDS(force)
};

struct MigrationEvent {
  MigrationStep step = MigrationStep::plan;
  std::string text{};
  bool is_warning = false;
  std::uint64_t read_bytes = 0;     // After a pass over the volumes: the source has read so much.
  std::uint64_t changed_bytes = 0;  // The target has written so much in that pass.
  CLUSTER_FIELDS(step, text, is_warning, read_bytes, changed_bytes)
};

struct ProjectExportOptions {
  // Also writes the files and their uploads to this new or empty directory of this machine.
  std::string directory{};
  CLUSTER_FIELDS(directory)
};

struct ProjectExport {
  std::map<std::string, std::string> files{};  // Job files by their names: "web.toml".
  std::vector<std::string> warnings{};  // These name what the files lack, such as secret values.
  CLUSTER_FIELDS(files, warnings)
};

template <>
struct Words<MigrationState> {
  static constexpr std::array<std::string_view, 11> all{
      "none",    "copying",   "draining", "stopping", "released", "migrated",
      "aborted", "receiving", "starting", "arrived",  "discarded"};
};
template <>
struct Words<MigrationStep> {
  static constexpr std::array<std::string_view, 8> all{"plan", "copy",    "drain", "stop",
                                                       "sync", "release", "start", "finish"};
};

}  // namespace cluster
