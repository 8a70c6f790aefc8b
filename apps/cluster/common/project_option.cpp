#include "project_option.hpp"

#include <algorithm>
#include <initializer_list>

namespace cluster::app {

ProjectUse project_use_of(std::string_view command) {
  constexpr std::string_view list = " list";
  if (command.ends_with(list)) command.remove_suffix(list.size());
  const auto is_one_of = [&](std::initializer_list<std::string_view> commands) {
    return std::ranges::find(commands, command) != commands.end();
  };
  const bool takes_names =
      is_one_of(
          {"run", "submit", "plan", "why", "job", "jobs remove", "result", "outputs", "retry"}) ||
      is_one_of({"tasks", "task", "tasks remove", "kill", "logs", "exec", "attach", "cp", "top",
                 "usage"}) ||
      is_one_of({"deploy", "services remove", "instances", "versions", "scale", "scaling"}) ||
      is_one_of({"jobs hold", "jobs resume", "jobs throttle"}) ||
      is_one_of({"restart", "rollback", "promote", "pause", "resume", "cancel"}) ||
      is_one_of({"schedules", "schedules pause", "schedules resume", "schedules run",
                 "schedules remove"}) ||
      is_one_of({"volumes", "volumes assign", "volumes backup", "volumes backups", "volumes copy",
                 "volumes forget-backup", "volumes grow", "volumes move", "volumes protection",
                 "volumes recover", "volumes remove", "volumes remove-backups", "volumes restore",
                 "volumes restores", "volumes cancel-restore", "volumes snapshot",
                 "volumes use"}) ||
      is_one_of({"secrets set", "secrets remove", "events", "can-i", "services"}) ||
      is_one_of({"jobs show", "routes show", "secrets show", "wait", "build"});
  if (takes_names) return ProjectUse::names;
  if (is_one_of({"status", "projects", "jobs", "routes", "secrets", "migrations"}) ||
      is_one_of({"quota", "quota show", "roles", "reservations", "apis env", "apis proxy"}) ||
      is_one_of({"rights", "rights grant", "rights revoke", "rights remove", "join-tokens",
                 "join-tokens create"}))
    return ProjectUse::scope;
  if (is_one_of({"projects create", "projects show", "projects set", "projects remove",
                 "projects stop", "projects start", "teams create", "teams show", "teams remove",
                 "migrate", "export"}))
    return ProjectUse::argument;
  constexpr std::string_view show = " show";
  if (!command.ends_with(show)) return ProjectUse::none;
  // The name selects the object, so a project that only filters the list has no effect.
  const ProjectUse of_list = project_use_of(command.substr(0, command.size() - show.size()));
  return of_list == ProjectUse::scope ? ProjectUse::none : of_list;
}

}  // namespace cluster::app
