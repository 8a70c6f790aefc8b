// The records of `Client::create_team` (docs/applications/teams.md). A team is no stored object: it
// consists of a project, the quota of its role, and the grants of its members.
#pragma once

#include <chrono>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "cluster/fields.hpp"
#include "cluster/resources.hpp"
#include "cluster/types.hpp"

namespace cluster {

// A quota without a value stays as it is, and an empty map removes it.
struct TeamOptions {
  std::string role{};  // Default: the role of the existing project, or else the team's name.
  std::optional<std::map<std::string, Scalar>> limit{};      // The role may use this much.
  std::optional<std::map<std::string, Scalar>> guarantee{};  // The role is guaranteed this much.
  std::string default_resources{};                           // See `ProjectChange`.
  std::vector<std::string> members{};  // These users or groups ("group:web") are added.
  std::vector<std::string> rights{};   // They get these in the project. Default: "developer".
  Duration lifetime = std::chrono::hours(24);  // Invitations are valid for this long.
  std::vector<Endpoint> addresses{};           // See `JoinTokenOptions`.
  CLUSTER_FIELDS(role, limit, guarantee, default_resources, members, rights, lifetime, addresses)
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

}  // namespace cluster
