// The document that stores a team (ADR 0098). Its key is the team's role. Members, quota and
// projects are not listed here: they are the grants, the quota and the projects of that role.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "api/model/document_kind.hpp"
#include "cluster/client/teams.hpp"
#include "cluster/fields.hpp"
#include "cluster/result.hpp"

namespace cluster {

struct TeamRecord {
  std::string name{};
  std::string id{};  // It is the id of its first project.
  std::string role{};
  TeamState state = TeamState::active;  // A deleted team's record keeps its role from being reused.
  bool outranks_others = false;
  std::map<std::string, std::string> newer{};  // Fields that only newer versions know.
  CLUSTER_FIELDS(name, id, role, state, outranks_others)
  friend bool operator==(const TeamRecord&, const TeamRecord&) = default;
};

std::string to_json(const TeamRecord&);
Result<TeamRecord> parse_team_record(std::string_view json);

namespace documents {
inline constexpr DocumentKind<TeamRecord> teams{
    .prefix = "team/", .decode = parse_team_record, .encode = to_json};
}  // namespace documents

}  // namespace cluster
