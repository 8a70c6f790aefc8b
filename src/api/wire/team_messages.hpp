// Requests of operators' tools about teams, on the admin lane (admin_body.hpp). They are encoded as
// JSON.
#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "api/wire/admin_body.hpp"
#include "cluster/client/projects.hpp"
#include "cluster/client/teams.hpp"
#include "cluster/fields.hpp"

namespace cluster::wire {

// The response is TeamRows. Either member selects one team.
struct GetTeams {
  std::string name{};
  std::string role{};
  CLUSTER_FIELDS(name, role)
  friend bool operator==(const GetTeams&, const GetTeams&) = default;
};

enum class TeamAction : std::uint8_t {
  store = 0,    // Makes a team of the role of the project `name`, unless it is one.
  change = 1,   // Sets `outranks_others`.
  restore = 2,  // Activates a removed team.
  remove = 3,   // Ends its members' access. The sender stops what runs, and deletes the data.
  finish = 4,   // Completes a removal. It fails if something is left.
};
// The response is Done.
struct ChangeTeamRequest {
  std::string name{};
  std::string role{};  // It selects the team, so a late request cannot reach a successor.
  TeamAction action = TeamAction::store;
  bool outranks_others = false;
  bool volumes = false;  // See `RemoveTeamOptions`.
  bool backups = false;
  CLUSTER_FIELDS(name, role, action, outranks_others, volumes, backups)
  friend bool operator==(const ChangeTeamRequest&, const ChangeTeamRequest&) = default;
};

struct TeamBackup {
  std::string volume{};
  std::string id{};
  CLUSTER_FIELDS(volume, id)
  friend bool operator==(const TeamBackup&, const TeamBackup&) = default;
};

// The objects of a team's role that a removal has yet to end, in any project.
struct TeamRemains {
  std::vector<std::string> schedules{};
  std::vector<std::string> services{};
  std::vector<std::string> jobs{};
  std::vector<std::string> frameworks{};
  std::vector<std::string> bookings{};
  bool has_work = false;  // It is also true while the work that was stopped is ending.
  std::vector<TeamBackup> backups{};
  CLUSTER_FIELDS(schedules, services, jobs, frameworks, bookings, has_work, backups)
  friend bool operator==(const TeamRemains&, const TeamRemains&) = default;
};

struct TeamRow {
  std::string name{};
  std::string id{};
  std::string role{};
  TeamState state = TeamState::active;
  bool outranks_others = false;
  std::vector<ProjectInfo> projects{};
  std::vector<GrantRecord> members{};
  TeamRemains remains{};  // It needs `GetTeams::role`, and `view` for the whole cluster.
  CLUSTER_FIELDS(name, id, role, state, outranks_others, projects, members, remains)
  friend bool operator==(const TeamRow&, const TeamRow&) = default;
};

struct TeamRows {
  std::vector<TeamRow> rows{};
  std::string free_role{};  // A new team of `GetTeams::name` gets it. It needs `permissions`.
  CLUSTER_FIELDS(rows, free_role)
  friend bool operator==(const TeamRows&, const TeamRows&) = default;
};

inline RequestDescriptor descriptor_of(const GetTeams&) {
  static constexpr MethodRoute routes[] = {
      {.http = "GET teams", .call = "teams", .summary = "List teams"},
      {.http = "GET teams/{name}", .call = "team", .summary = "Describe a team"}};
  return {.effect = only_reads(),
          .is_json = true,
          .permission = for_some(Right::view, "list teams"),
          .routes = {"Projects", routes}};
}

inline RequestDescriptor descriptor_of(const ChangeTeamRequest&) {
  static constexpr MethodRoute routes[] = {
      {.http = "POST teams/{name}/remove",
       .call = "remove_team",
       .summary = "End a team's access and its work",
       .note = "Responds when its tasks have ended. It needs the rights of `admin`.",
       .options = "volumes backups id"}};
  return {.effect = changes_despite_migration(),
          .is_json = true,
          .permission = for_cluster(Right::permissions),
          .routes = {"Projects", routes}};
}

// These messages, and the union members of `AdminMessage` that encode them.
using TeamRequests =
    NamedTypes<Named<"getTeams", GetTeams>, Named<"changeTeam", ChangeTeamRequest>>;
using TeamAnswers = NamedTypes<JsonAnswer<"teams", TeamRows>>;
template <In<TeamRequests, TeamAnswers> T>
inline constexpr bool is_admin_body<T> = true;

}  // namespace cluster::wire

template <>
struct cluster::Words<cluster::wire::TeamAction> {
  static constexpr std::array<std::string_view, 5> all{"store", "change", "restore", "remove",
                                                       "finish"};
};
