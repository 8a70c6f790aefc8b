// Finds what the removal of a team has yet to end. It scans the tables of a state or a view.
#pragma once

#include <map>
#include <string>

#include "api/model/booking.hpp"
#include "api/model/volume_backups.hpp"
#include "api/wire/team_messages.hpp"
#include "master/state/access_objects.hpp"
#include "master/state/teams.hpp"

namespace cluster::operators {

template <class Tables>
wire::TeamRemains remains_of_team(const Tables& tables, const std::string& team) {
  const auto is_its = [&](const std::string& role) { return rules::is_role_within(role, team); };
  wire::TeamRemains left;
  for (const auto& schedule : documents::schedules.all(tables)) {
    if (is_its(registry::object_of(*schedule).role)) left.schedules.push_back(schedule->name);
  }
  for (const auto& booking : documents::bookings.all(tables)) {
    if (is_its(booking->role)) left.bookings.push_back(booking->name);
  }
  left.has_work = !left.schedules.empty() || !left.bookings.empty();
  for (const auto& service : documents::services.all(tables)) {
    if (!is_its(registry::object_of(tables, *service).role)) continue;
    left.has_work = true;
    if (!service->is_stopping) left.services.push_back(service->name);
  }
  for (const auto& [id, job] : tables.jobs) {
    // A service that has moved to another role takes its old versions along.
    if (is_terminal(job.state) || !is_its(role_of(job.spec)) ||
        documents::services.find(tables, job.spec.service).exists())
      continue;
    left.has_work = true;
    if (job.state == JobState::active) left.jobs.push_back(id.value());
  }
  for (const auto& [id, framework] : tables.frameworks) {
    if (!is_its(framework.role)) continue;
    const auto task = tables.tasks.lower_bound(TaskKey{id, TaskId()});
    const bool is_open = framework.state != FrameworkRecord::State::removed;
    left.has_work |= is_open || (task != tables.tasks.end() && task->first.framework == id);
    if (is_open) left.frameworks.push_back(id.value());
  }
  for (const auto& history : documents::volume_backups.all(tables)) {
    // The volumes in the default project and in those of others stay, and so do their backups.
    const std::string_view name = project_of_name(history->volume);
    const auto project = documents::projects.find(tables, name);
    if (!name.empty() && !history->backups.empty() &&
        is_its(project ? project->role : history->identity.role))
      left.backups.push_back({history->volume, history->identity.id});
  }
  return left;
}

// Returns by role the teams of which only grants are left, as release 1.0 leaves a removed one.
template <class Tables>
std::map<std::string, TeamRecord> abandoned_teams(const Tables& tables) {
  std::map<std::string, TeamRecord> teams;
  for (const auto& [id, grant] : tables.grants) {
    const std::string name(project_of_name(grant.job));
    const bool is_membership = !name.empty() && name != default_project && !grant.role.empty() &&
                               !grant.role.ends_with('*');
    if (is_membership && !documents::projects.find(tables, name).exists() &&
        registry::team_of_role(tables, grant.role).empty())
      teams.try_emplace(grant.role, TeamRecord{.name = name, .role = grant.role});
  }
  return teams;
}

}  // namespace cluster::operators
