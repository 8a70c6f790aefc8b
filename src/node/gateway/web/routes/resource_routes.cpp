// The routes of agents, frameworks, roles and volumes.
#include "api/wire/resource_messages.hpp"
#include "base/shape.hpp"
#include "node/gateway/web/routes/bodies.hpp"
#include "node/gateway/web/routes/route_table.hpp"

namespace cluster::gateway {
namespace {

template <AgentRecord::Service to>
wire::AdminBody agent_action(const WebCall& call) {
  return wire::ChangeAgentRequest{.agent = AgentId(call.path[1]), .to = to};
}
wire::AdminBody agent_removal(const WebCall& call) {
  return wire::ChangeAgentRequest{.agent = AgentId(call.path[1]),
                                  .to = wire::ChangeAgentRequest::Gone{}};
}

void add_agent_routes(RouteTable& table) {
  using Mode = AgentRecord::Service;
  table.subject("Agents");
  table.get("agents", "agents", "List agents")
      .needs(Right::view)
      .offers("getAgents")
      .lists("AgentRow");
  table.get("agents/{agent}", "agent", "Describe an agent")
      .needs(Right::view)
      .by(WebHandler::agent)
      .returns("AgentDetails");
  table.get("agents/{agent}/drain-status", "drain_status", "Show the progress of a drain")
      .needs(Right::view)
      .calls();
  const auto change = [&](const char* path, const char* id, const char* summary) -> RouteTable& {
    return table.post(path, id, summary).needs_everywhere(Right::agents).guarded(key_and_revision);
  };
  change("agents/{agent}/drain", "drain_agent", "Move all tasks off an agent")
      .offers("changeAgent")
      .changes(agent_action<Mode::draining>);
  change("agents/{agent}/deactivate", "deactivate_agent", "Start no more tasks on an agent")
      .changes(agent_action<Mode::deactivated>);
  change("agents/{agent}/activate", "activate_agent", "Start tasks on an agent again")
      .changes(agent_action<Mode::active>);
  change("agents/{agent}/gone", "remove_agent", "Declare an agent permanently gone")
      .changes(agent_removal);
  change("agents/{agent}/labels", "label_agent", "Set or remove labels of an agent")
      .calls("labels remove")
      .spreads("change");
  change("agents/{agent}/maintenance", "schedule_maintenance", "Set a maintenance window")
      .calls("begins ends")
      .spreads("window", "begins ends");
  change("agents/{agent}/cancel-maintenance", "cancel_maintenance", "Remove a maintenance window")
      .calls();
  table.post("agents/{agent}/reserve", "reserve_resources", "Reserve a part of an agent")
      .needs(Right::agents)
      .offers("changeReservation")
      .calls("holders resources")
      .spreads("reservation", "holders resources")
      .guarded(key_and_revision);
  table.post("agents/{agent}/unreserve", "unreserve_resources", "Release a part of an agent")
      .needs(Right::agents)
      .calls("holders resources")
      .spreads("reservation", "holders resources")
      .guarded(key_and_revision);
  table.post("agents/{agent}/stop", "stop_agent", "Stop an agent's process")
      .note("`agent` is an id or a host name.")
      .needs_everywhere(Right::agents)
      .offers("stopAgent")
      .calls("kill_tasks");
}

void add_role_routes(RouteTable& table) {
  table.subject("Roles and frameworks");
  table.get("roles", "roles", "List roles").needs(Right::view).offers("getRoles").lists("RoleRow");
  table.get("roles/{role}", "role", "Describe a role").needs(Right::view).calls();
  table.post("roles/{role}/weight", "set_weight", "Set the weight of a role")
      .needs(Right::agents)
      .offers("setWeight")
      .changes(weight_of_role)
      .body(shape_of<WeightBody>(), "weight")
      .guarded(key_and_revision);
  table.post("roles/{role}/quota", "set_quota", "Set the guarantee or limit of a role")
      .note(
          "Amounts are written as `cpus:40;mem:64GiB`; one that is missing stays as it is. `force` "
          "guarantees more than the agents have.")
      .needs(Right::agents)
      .offers("setQuota")
      .changes(quota_of_role)
      .body(shape_of<QuotaBody>())
      .guarded(key_and_revision);
  table.post("roles/{role}/remove-quota", "remove_quota", "Remove the quota of a role")
      .needs(Right::agents)
      .calls()
      .guarded(key_and_revision);
  table.get("reservations", "reservations", "List reservations of whole agents")
      .needs(Right::view)
      .offers("getBookings")
      .lists("ReservationRow");
  table.post("reservations", "reserve_agents", "Reserve whole agents")
      .needs(Right::agents)
      .offers("changeBooking")
      .calls("role count resources attributes begins ends name")
      .spreads("spec", "role")
      .guarded(only_key);
  table.post("reservations/{name}/remove", "remove_reservation", "Remove a reservation")
      .needs(Right::agents)
      .calls()
      .guarded(only_key);
  table.get("frameworks", "frameworks", "List frameworks")
      .needs(Right::view)
      .offers("getFrameworks")
      .lists("FrameworkRow");
  table.get("frameworks/{framework}", "framework", "Describe a framework")
      .needs(Right::view)
      .by(WebHandler::framework)
      .returns("FrameworkDetails");
  table.post("frameworks/{framework}/remove", "remove_framework", "Remove a framework")
      .needs(Right::framework)
      .offers("removeFramework")
      .calls()
      .guarded(only_key);
}

void add_volume_routes(RouteTable& table) {
  table.subject("Volumes");
  table.get("volumes", "volumes", "List volumes")
      .needs(Right::view)
      .offers("getVolumes")
      .takes(project_parameter)
      .calls("agent");
  table.get("volume-backups", "volume_backups", "List recorded backups of volumes")
      .needs(Right::view)
      .offers("getVolumeBackups")
      .takes(project_parameter)
      .calls("name");
  table
      .post("volume-backups/{name}/forget", "forget_volume_backup", "Remove the record of a backup")
      .note("A dump needs `exec` for its service instead.")
      .needs(Right::run)
      .or_everywhere(Right::agents)
      .offers("recordVolumeBackups")
      .calls();
  table.post("volumes/{volume}/remove", "remove_volume", "Delete a volume")
      .needs(Right::run)
      .or_everywhere(Right::agents)
      .offers("removeVolume getReceipt keepNote")
      .calls("agent")
      .guarded(only_key);
  table.post("volumes/{volume}/assign", "assign_volume", "Give a volume to a role")
      .needs(Right::agents)
      .offers("changeVolume")
      .calls("agent")
      .guarded(only_key);
  table.post("volumes/{volume}/share", "share_volume", "Share a volume with all roles")
      .needs(Right::agents)
      .calls("agent")
      .guarded(only_key);
  table.post("volumes/{source}/snapshot", "snapshot_volumes", "Take a snapshot")
      .needs(Right::run)
      .or_everywhere(Right::agents)
      .offers("startVolumeOperation stepVolumeOperation")
      .calls("name agent")
      .guarded(only_key);
  table.post("volumes/{volume}/copy", "copy_volume", "Copy a volume")
      .needs(Right::run)
      .or_everywhere(Right::agents)
      .calls("to force agent")
      .guarded(only_key);
  const auto change = [&](const char* path, const char* id, const char* summary) -> RouteTable& {
    return table.post(path, id, summary).needs(Right::run).guarded(key_and_revision);
  };
  change("volumes/{volume}/grow", "grow_volume", "Enlarge a volume").calls("agent");
  change("volumes/{volume}/use", "use_volume", "Choose between copies of a volume")
      .calls("agent empty instance");
  change("volumes/{volume}/move", "move_volume", "Move an instance with its volumes").calls("to");
  change("volumes/{volume}/cancel-move", "cancel_volume_move", "Cancel a move").calls();
}

}  // namespace

void add_resource_routes(RouteTable& table) {
  add_agent_routes(table);
  add_role_routes(table);
  add_volume_routes(table);
}

}  // namespace cluster::gateway
