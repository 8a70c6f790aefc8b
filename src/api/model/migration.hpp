// The document in which a cluster stores its side of a project's latest migration (ADR 0046).
//
// Its first line is the gate, which the state and the schedulers read without parsing the JSON
// after it. So they obey it even if a newer version has written the rest.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "api/model/document_kind.hpp"
#include "cluster/client/migrations.hpp"
#include "cluster/fields.hpp"
#include "cluster/result.hpp"

namespace cluster {

inline constexpr const char* migration_documents = "migration/";  // The project's name follows.

enum class ProjectGate : std::uint8_t {
  open,
  draining,  // No scheduled run begins, and operators' changes are rejected.
  fenced,    // In addition, services stop and no task is launched.
};

struct VolumeBinding {
  enum class Kind : std::uint8_t {
    instance = 0,  // This instance of the service `name` returns to the volume.
    group = 1,     // The co-location group `name` runs beside it.
    mount = 2,     // Tasks of the service or schedule `name` mount it if they run on its agent.
  };
  Kind kind = Kind::instance;
  std::string name{};
  std::uint32_t instance = 0;
  CLUSTER_FIELDS(kind, name, instance)
  friend auto operator<=>(const VolumeBinding&, const VolumeBinding&) = default;
};

// Different agents may have volumes of the same name.
struct MigratedVolume {
  std::string name{};
  std::string from{};  // The agent in the source.
  std::string to{};    // The agent in the target, once it is chosen.
  std::string role{};
  std::uint64_t generation = 0;  // In the source; 0: no instance returns to it.
  std::vector<VolumeBinding> bindings{};
  CLUSTER_FIELDS(name, from, to, role, generation, bindings)
  friend bool operator==(const MigratedVolume&, const MigratedVolume&) = default;
};

// A copy that stays in this cluster while its project is away, and to which no instance returns. It
// has no generation that could protect its successor from a late request, so requests name its id.
struct OldVolumeCopy {
  std::string name{};
  std::string agent{};
  std::string id{};
  CLUSTER_FIELDS(name, agent, id)
  friend bool operator==(const OldVolumeCopy&, const OldVolumeCopy&) = default;
};

struct MigrationRecord {
  MigrationInfo info{};
  // The id of the project's first migration. It tells a returning project from one of equal name.
  std::string lineage{};
  std::string arrived_by{};  // In the source: the migration that has brought the project here.
  bool is_return = false;    // It aborts a migration whose target had started.
  bool has_started = false;  // Tasks may have run here during this migration.
  bool has_data = false;     // The project has ever run here, so a forced abort can restart it.
  // Identifies the contents that the source has released, or the target has installed completely.
  std::string checksum{};
  std::vector<MigratedVolume> volumes{};
  bool has_stopped = false;  // The fenced source has seen all agents without a task of the project.
  std::vector<OldVolumeCopy> old_copies{};
  // The rest is for the target.
  std::uint64_t move = 0;  // Agents receive the volumes as those of a move with this number.
  bool is_new = false;     // The cluster had no such project before.
  bool is_purged = false;  // An abort has removed that project again.
  std::map<std::string, std::string> newer{};  // Fields that only newer versions know.
  CLUSTER_FIELDS(info, lineage, arrived_by, is_return, has_started, has_data, checksum, volumes,
                 move, is_new, is_purged, has_stopped, old_copies)
  friend bool operator==(const MigrationRecord&, const MigrationRecord&) = default;
};

ProjectGate gate_of(const MigrationRecord&);
ProjectGate gate_in_document(std::string_view value);

std::string encode_migration(const MigrationRecord&);
Result<MigrationRecord> decode_migration(std::string_view value);

template <>
struct Words<VolumeBinding::Kind> {
  static constexpr std::array<std::string_view, 3> all{"instance", "group", "mount"};
};

namespace documents {
inline constexpr DocumentKind<MigrationRecord> migrations{
    .prefix = migration_documents, .decode = decode_migration, .encode = encode_migration};
}  // namespace documents

}  // namespace cluster
