// The calls of `Client::project_api()`. Programs include cluster/client.hpp.
#pragma once

#include <string>
#include <utility>
#include <vector>

#include "cluster/client/applications.hpp"
#include "cluster/client/groups.hpp"
#include "cluster/client/limits.hpp"
#include "cluster/client/options.hpp"
#include "cluster/client/projects.hpp"
#include "cluster/client/teams.hpp"
#include "cluster/op.hpp"

namespace cluster {

// Projects and teams.
class Client::ProjectApi {
 public:
  explicit ProjectApi(Client client) : client_(std::move(client)) {}

  // Creates a project, or activates a removed one of the same role again with the data that it has
  // kept. Fails with `already_exists` otherwise.
  Op<ProjectInfo> create(std::string name, ProjectOptions settings = {},
                         ChangeOptions options = {}) const;
  // Creates the project `name`, sets the quota of its role, grants the members their rights in it,
  // and invites those who cannot log in yet. Repeat it after an interruption, to add members or to
  // change the amounts. It needs the rights of "admin".
  Op<TeamInfo> create_team(std::string name, TeamOptions settings = {}) const;
  // Lists the teams by name, including removed ones that have kept data.
  Op<std::vector<TeamStatus>> list_teams() const;
  // Describes a team, or fails with `not_found`.
  Op<TeamStatus> get_team(std::string name) const;
  // Ends the team's grants, invitations and tokens, stops its work, waits for its end, and removes
  // its quota. Its data stays by default. An interrupted call can be repeated. It needs the rights
  // of "admin".
  Op<void> remove_team(std::string name, RemoveTeamOptions removal = {}) const;
  // Lists the projects by name, including "default" and removed ones that have kept data.
  Op<std::vector<ProjectInfo>> list() const;
  // Yields an entry of `list`, or fails with `not_found`.
  Op<ProjectInfo> get(std::string name) const;
  // Changes which projects may connect to this one, or its notes.
  Op<ProjectInfo> change(std::string name, ProjectChange change, ChangeOptions options = {}) const;
  // Pauses the project's schedules, stops its services with dependents first, and waits for their
  // end. Batches continue. An interrupted call can be repeated.
  Op<ProjectTransition> stop(std::string name, ProjectTransitionOptions options = {}) const;
  // Undoes `stop` in the order of the dependencies, and runs exited services again. If a service
  // fails, its dependents stay stopped, and the call fails with `failed`.
  Op<ProjectTransition> start(std::string name, ProjectTransitionOptions options = {}) const;
  // Removes the project's schedules and services, stops its jobs, and waits for their end. Its
  // volumes and secrets stay by default. An interrupted call can be repeated.
  Op<void> remove(std::string name, RemoveProjectOptions removal = {},
                  ChangeOptions options = {}) const;
  // Lists the cluster's limits, and how much of their shares the visible teams use.
  Op<LimitList> limits(LimitListOptions filter = {}) const;
  // Changes how much of these limits a team may use. A lower share refuses only growth.
  Op<void> set_shares(ShareChange change, ChangeOptions options = {}) const;

 private:
  Client client_;
};

inline Client::ProjectApi Client::project_api() const { return ProjectApi(*this); }

}  // namespace cluster
