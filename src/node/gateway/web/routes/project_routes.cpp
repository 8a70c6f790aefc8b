// The routes of projects.
#include "node/gateway/web/routes/route_table.hpp"

namespace cluster::gateway {

void add_project_routes(RouteTable& table) {
  table.subject("Projects");
  table.get("projects", "projects", "List projects")
      .needs(Right::view)
      .offers("getProjects")
      .calls();
  table.post("projects", "create_project", "Create a project")
      .needs(Right::run)
      .offers("changeProject")
      .calls("role allow_from notes default_resources")
      .guarded(key_and_revision);
  table.post("teams", "create_team", "Create a team, or add members to it")
      .note("Creates a project, a quota, grants and invitations. It can be repeated.")
      .needs(Right::permissions)
      .calls("role limit guarantee default_resources members rights lifetime addresses");
  table.get("projects/{name}", "project", "Describe a project").needs(Right::view).calls();
  table.post("projects/{name}", "change_project", "Change the settings of a project")
      .needs(Right::run)
      .calls("allow disallow notes default_resources")
      .spreads("change")
      .guarded(key_and_revision);
  table
      .get("projects/{name}/export", "export_project",
           "Get a project's services and schedules as job files")
      .needs(Right::run)
      .offers("describeProject")
      .calls();
  table.get("migrations", "migrations", "List the migrations from and to this cluster")
      .needs(Right::view)
      .offers("getMigrations")
      .calls();
  table.post("projects/{name}/remove", "remove_project", "Stop and remove a project")
      .note("Responds when its tasks have ended. `volumes` also needs `view` and `secrets`.")
      .needs(Right::run)
      .calls("volumes")
      .guarded(key_and_revision);
}

}  // namespace cluster::gateway
