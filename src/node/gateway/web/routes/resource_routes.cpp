// The routes of agents, frameworks, roles and volumes.
#include "api/wire/resource_messages.hpp"
#include "base/shape.hpp"
#include "node/gateway/web/routes/bodies.hpp"
#include "node/gateway/web/routes/route_table.hpp"

namespace cluster::gateway {
namespace {

void add_agent_routes(RouteTable& table) {
  table.subject("Agents");
  table.get("agents", "agents", "List agents").sends(wire::GetAgents()).lists("AgentRow");
  table.get("agents/{agent}", "agent", "Describe an agent")
      .needs(Right::view)
      .by(WebHandler::agent)
      .returns("AgentDetails");
  table.get("agents/{agent}/drain-status", "drain_status", "Show the progress of a drain")
      .needs(Right::view)
      .calls();
  const auto change = [&](const char* path, const char* id, const char* summary) -> RouteTable& {
    return table.post(path, id, summary).sends(wire::ChangeAgentRequest());
  };
  change("agents/{agent}/drain", "drain_agent", "Move all tasks off an agent");
  change("agents/{agent}/deactivate", "deactivate_agent", "Start no more tasks on an agent");
  change("agents/{agent}/activate", "activate_agent", "Start tasks on an agent again");
  change("agents/{agent}/gone", "remove_agent", "Declare an agent permanently gone");
}

void add_site_routes(RouteTable& table) {
  table.subject("Node pools");
  const auto change = [&](const char* path, const char* id, const char* summary) -> RouteTable& {
    return table.post(path, id, summary).needs_everywhere(Right::agents);
  };
  change("drain-agents", "drain_agents", "Evacuate all agents with an attribute")
      .calls("keep_volumes force deadline")
      .guarded(only_key);
  change("activate-agents", "activate_agents", "Activate all agents with an attribute").calls();
}

void add_role_routes(RouteTable& table) {
  table.subject("Roles and frameworks");
  table.get("roles", "roles", "List roles").sends(wire::GetRoles()).lists("RoleRow");
  table.post("roles/{role}/weight", "set_weight", "Set the weight of a role")
      .sends(wire::SetWeightRequest())
      .changes(weight_of_role)
      .body(shape_of<WeightBody>(), "weight");
  table.post("roles/{role}/quota", "set_quota", "Set the guarantee or limit of a role")
      .note(
          "Amounts are written as `cpus:40;mem:64GiB`; a missing `guarantee` or `limit` stays. "
          "Resources that they do not name lose their amounts, unless `keep_others` is set. "
          "`force` allows more than the agents have, and resources that none has.")
      .sends(wire::SetQuotaRequest())
      .changes(quota_of_role)
      .body(shape_of<QuotaBody>());
  table.get("reservations", "reservations", "List reservations of whole agents")
      .sends(wire::GetBookings())
      .lists("ReservationRow");
  table.get("frameworks", "frameworks", "List frameworks")
      .sends(wire::GetFrameworks())
      .lists("FrameworkRow");
  table.get("frameworks/{framework}", "framework", "Describe a framework")
      .needs(Right::view)
      .by(WebHandler::framework)
      .returns("FrameworkDetails");
}

void add_volume_routes(RouteTable& table) {
  table.subject("Volumes");
  table.post("volumes/{volume}/copy", "copy_volume", "Copy a volume")
      .needs(Right::run)
      .or_everywhere(Right::agents)
      .calls("to force agent")
      .guarded(only_key);
}

}  // namespace

void add_resource_routes(RouteTable& table) {
  add_agent_routes(table);
  add_site_routes(table);
  add_role_routes(table);
  add_volume_routes(table);
}

}  // namespace cluster::gateway
