// The records of `Client`'s calls about teams (docs/applications/teams.md).
#pragma once

#include <array>
#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/client/access_records.hpp"
#include "cluster/client/limits.hpp"
#include "cluster/client/roles.hpp"
#include "cluster/fields.hpp"
#include "cluster/resources.hpp"
#include "cluster/types.hpp"

namespace cluster {

// The amounts of a quota that are not named stay as they are, and an empty map removes all.
struct TeamOptions {
  // Default: the role of the existing project, or else the team's name. A number follows it if an
  // earlier team had that role: "shop.2".
  std::string role{};
  std::optional<std::map<std::string, Scalar>> limit{};      // The role may use this much.
  std::optional<std::map<std::string, Scalar>> guarantee{};  // The role is guaranteed this much.
  std::string default_resources{};                           // See `ProjectChange`.
  std::vector<std::string> members{};  // These users or groups ("group:web") are added.
  std::vector<std::string> rights{};   // They get these in the project. Default: "developer".
  Duration lifetime = std::chrono::hours(24);  // Invitations are valid for this long.
  std::vector<Endpoint> addresses{};           // See `JoinTokenOptions`.
  std::optional<TaskClass> class_max{};        // See `QuotaChange`.
  std::optional<bool> outranks_others{};  // Its classes and priorities count against other teams.
  CLUSTER_FIELDS(role, limit, guarantee, default_resources, members, rights, lifetime, addresses,
                 class_max, outranks_others)
};

struct TeamMember {
  std::string name{};
  // The member logs in with this join token. It is empty for a user who has a certificate, for a
  // group or an email address, and in a cluster without its own CA.
  std::string invitation{};
  CLUSTER_FIELDS(name, invitation)
};

struct TeamInfo {
  std::string project{};
  std::string role{};
  std::vector<TeamMember> members{};  // It lists only those that the call has named.
  CLUSTER_FIELDS(project, role, members)
};

enum class TeamState : std::uint8_t {
  active = 0,
  removing = 1,  // It has no members, and some of its work may not have ended.
  removed = 2,   // Only its data is left. Its name stays reserved.
  deleting = 3,  // Like `removing`, and its data is being deleted.
  deleted = 4,   // Its name is free. Lists omit it.
};
template <>
struct Words<TeamState> {
  static constexpr std::array<std::string_view, 5> all{"active", "removing", "removed", "deleting",
                                                       "deleted"};
};

struct TeamStatus {
  std::string name{};
  std::string id{};    // It tells the team from others that had its name.
  std::string role{};  // The team owns this role and those below it. No later team gets it.
  TeamState state = TeamState::active;
  std::vector<std::string> projects{};
  std::vector<GrantRecord> members{};  // Without the right "permissions": only the caller's grants.
  RoleInfo quota{};                    // It includes the highest class and the usage.
  bool outranks_others = false;
  std::vector<ShareUsage> shares{};  // Lists of teams leave it empty.
  CLUSTER_FIELDS(name, id, role, state, projects, members, quota, outranks_others, shares)
};

struct RemoveTeamOptions {
  bool volumes = false;  // Also deletes its volumes, secrets and ended jobs, and releases its name.
  bool backups = false;  // `volumes` needs this if there are scheduled backups, and deletes them.
  std::string id{};      // If it is set, a team with another id is left alone, with `conflict`.
  CLUSTER_FIELDS(volumes, backups, id)
};

}  // namespace cluster
