// The document that stores on which agents the co-location groups of a project run
// (`TaskSettings::colocate`). It outlives their services, as the volumes do.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "api/model/document_kind.hpp"
#include "cluster/fields.hpp"
#include "cluster/result.hpp"
#include "cluster/task_settings.hpp"

namespace cluster {

inline constexpr const char* colocation_documents = "colocation/";  // The project's name follows.
inline constexpr const char* application_group = "volumes";  // That of a Compose application.
// A group whose name begins with this may lose its agent once all its jobs have ended.
inline constexpr const char* temporary_group_prefix = "temporary.";
// Such a temporary group prefers the agent that has most of the project's volumes.
inline constexpr const char* volume_group_prefix = "temporary.volumes.";
// The writable layers of containers are volumes whose names begin with this.
inline constexpr const char* layer_volume_prefix = "layer-";

// Tasks that mount this volume run on its agent, also without a group.
struct FollowedVolume {
  std::string agent{};
  std::string role{};  // Tasks that may not use the volume do not follow it.
  CLUSTER_FIELDS(agent, role)
  friend bool operator==(const FollowedVolume&, const FollowedVolume&) = default;
};

struct ColocationRecord {
  std::map<std::string, std::string> groups{};  // The ids of agents, by group.
  // The same by volume, so that a task finds its data after it has changed its group.
  std::map<std::string, std::string> volumes{};
  std::map<std::string, FollowedVolume> followed{};  // Tasks without a group use these volumes.
  std::map<std::string, std::string> newer{};        // Fields that only newer versions know.
  // The page with the highest turn names the one that takes new entries (docs/PROTOCOL.md).
  std::uint64_t turn = 0;
  std::uint64_t next_page = 0;
  CLUSTER_FIELDS(groups, volumes, followed, turn, next_page)
  friend bool operator==(const ColocationRecord&, const ColocationRecord&) = default;
};

// Unless the task has a group, it joins this one. It then waits for an unreachable agent.
void join_colocation_group(TaskSettings&, const std::string& group);
// Returns a readable name that differs for different paths. Deployed volumes depend on its form.
std::string volume_named_after(std::string_view path);

std::string to_json(const ColocationRecord&);
Result<ColocationRecord> parse_colocation_record(std::string_view json);

namespace documents {
inline constexpr DocumentKind<ColocationRecord> colocations{
    .prefix = colocation_documents, .decode = parse_colocation_record, .encode = to_json};
}  // namespace documents

}  // namespace cluster
