// The effects of a removed team's document (ADR 0098). They share its entry, so no failover can
// leave a part of them undone.
#include <iterator>
#include <string>
#include <utility>
#include <vector>

#include "base/task/framework_names.hpp"
#include "formats/state_rules.hpp"
#include "master/state/access_objects.hpp"
#include "master/state/apply.hpp"
#include "master/state/teams.hpp"

namespace cluster {
namespace {

template <class Rows, class Predicate>
std::vector<typename Rows::Key> keys_of_rows_where(const Rows& rows, Predicate is_chosen) {
  std::vector<typename Rows::Key> keys;
  for (const auto& [key, row] : rows) {
    if (is_chosen(row)) keys.push_back(key);
  }
  return keys;
}

}  // namespace

void RegistryApply::end_team(const std::string& team) {
  const TeamState stage = documents::teams.find(state_, team).or_empty().state;
  if (state_.format_ < registry::format_of_team_records || stage == TeamState::active ||
      team.empty())
    return;
  const auto is_its_token = [&](const TokenRecord& token) {
    return registry::is_only_in_team(state_, team, token.principal, token.groups);
  };
  for (const std::string& id : keys_of_rows_where(tables_.tokens, is_its_token))
    erase(tables_.tokens, id);
  const auto is_its_grant = [&](const GrantRecord& grant) {
    return registry::team_of(tables_, grant) == team;
  };
  for (const std::string& id : keys_of_rows_where(tables_.grants, is_its_grant))
    erase(tables_.grants, id);
  tell(Kind::access_changed);

  // The quota limits the team's work until that has ended.
  if (stage != TeamState::removed && stage != TeamState::deleted) return;
  const auto is_its_role = [&](const RoleRecord& role) {
    return rules::is_role_within(role.name, team);
  };
  for (const std::string& role : keys_of_rows_where(tables_.roles, is_its_role)) {
    erase(tables_.roles, role);
    tell(Kind::role_changed).role = role;
  }
  if (stage == TeamState::deleted) forget_team(team);
}

void RegistryApply::forget_team(const std::string& team) {
  // A row that has outlived its job has no role, and would pass to the next job with that id.
  const auto is_its = [&](const std::string& role, const std::string& name) {
    if (!role.empty()) return rules::is_role_within(role, team);
    const std::string_view project = project_of_name(name);
    return !project.empty() && !documents::projects.find(state_, project).exists();
  };
  TaskHistory kept;
  for (TaskHistory& history = tables_.history; !history.empty();) {
    const TaskRecord& task = history.front();
    const std::string role =
        registry::object_of(tables_, task.job, state_.find(task.key.framework)).role;
    if (is_its(role, task.job
                         ? task.job->job.value()
                         : name_in_framework(task.key.framework.value(), task.key.task.value()))) {
      registry::subtract(state_.digest_, registry::history_row_of(task));
      history.pop_front();
    } else {
      history.move_front_to(kept);
    }
  }
  tables_.history = std::move(kept);
  index_history(state_);
  state_.history_shares_ = {};

  const auto is_its_job = [&](const JobRecord& job) {
    return is_terminal(job.state) && rules::is_role_within(role_of(job.spec), team);
  };
  for (const JobId& id : keys_of_rows_where(tables_.jobs, is_its_job)) forget_job(id);
  const auto is_its_event = [&](const EventRecord& event) {
    return is_its(event.first.role,
                  event.first.job.empty() ? event.first.service : event.first.job);
  };
  for (const std::string& key : keys_of_rows_where(tables_.events, is_its_event))
    erase(tables_.events, key);
  auto& removed = state_.removed_frameworks_;
  for (auto at = removed.begin(); at != removed.end();) {
    const bool is_forgotten =
        rules::is_role_within(state_.find(at->second)->role, team) && forget_framework(at->second);
    at = is_forgotten ? removed.erase(at) : std::next(at);
  }
}

}  // namespace cluster
