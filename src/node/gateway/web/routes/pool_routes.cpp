// The routes of node pools, and of drains by attribute.
#include "node/gateway/web/routes/route_table.hpp"

namespace cluster::gateway {

void add_pool_routes(RouteTable& table) {
  table.subject("Node pools");
  table.get("pools", "pools", "List node pools with their machines")
      .needs_everywhere(Right::view)
      .offers("getPools")
      .calls();
  table.get("pools/{name}", "pool", "Describe a node pool").needs_everywhere(Right::view).calls();
  const auto change = [&](const char* path, const char* id, const char* summary) -> RouteTable& {
    return table.post(path, id, summary).needs_everywhere(Right::agents);
  };
  change("pools", "set_pool", "Create or replace a node pool")
      .note("It also needs the right `members`.")
      .offers("changePool")
      .calls()
      .guarded(key_and_revision);
  change("pools/{name}/pause", "pause_pool", "Stop adding and removing machines")
      .calls()
      .guarded(key_and_revision);
  change("pools/{name}/resume", "resume_pool", "Add and remove machines again")
      .calls()
      .guarded(key_and_revision);
  change("pools/{name}/remove", "remove_pool", "Drain and delete all machines of a pool")
      .calls("force")
      .guarded(key_and_revision);
  change("pools/{name}/machines/{machine}/remove", "remove_pool_machine",
         "Drain and delete one machine")
      .calls("force")
      .guarded(key_and_revision);
  change("drain-agents", "drain_agents", "Evacuate all agents with an attribute")
      .calls("keep_volumes force")
      .guarded(only_key);
  change("activate-agents", "activate_agents", "Activate all agents with an attribute").calls();
}

}  // namespace cluster::gateway
