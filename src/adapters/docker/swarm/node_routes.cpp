// The routes below /nodes and /swarm. Each agent is a node.
#include <chrono>
#include <cstdint>
#include <utility>

#include "adapters/docker/common/fields.hpp"
#include "adapters/docker/resources/objects.hpp"
#include "adapters/docker/swarm/routes.hpp"
#include "adapters/docker/swarm/service_conversion.hpp"

namespace cluster::docker {
namespace {

struct SwarmNode {
  std::string id{};
  std::string name{};
  AgentInfo agent{};
};

Result<std::vector<SwarmNode>> list_nodes(const Scope& scope) {
  auto agents = scope.client.agent_api().list().get();
  if (!agents) return agents.error();
  std::vector<SwarmNode> nodes;
  for (AgentInfo& agent : *agents) {
    if (agent.state != AgentPresence::gone)
      nodes.push_back({agent.id.value(), agent.hostname, std::move(agent)});
  }
  return nodes;
}

std::string availability_of(const AgentInfo& agent) {
  return agent.mode == AgentMode::active        ? "active"
         : agent.mode == AgentMode::deactivated ? "pause"
                                                : "drain";
}

std::string node_role_of(const AgentInfo& agent) {
  return is_manager_node(agent) ? "manager" : "worker";
}

Json node_json(const AgentInfo& agent) {
  Labels labels = agent.labels;
  labels.erase(node_role_label);
  const Json resources = {{"NanoCPUs", agent.total.cpus().in_thousandths() * 1'000'000},
                          {"MemoryBytes", agent.total.mem().in_thousandths() / 1000 * (1 << 20)}};
  const char* state = agent.state != AgentPresence::registered ? "down"
                      : agent.is_connected                     ? "ready"
                                                               : "disconnected";
  return {{"ID", agent.id.value()},
          {"Version", {{"Index", agent.revision}}},
          {"CreatedAt", time_text(agent.since)},
          {"UpdatedAt", time_text(agent.since)},
          {"Spec",
           {{"Labels", labels},
            {"Role", node_role_of(agent)},
            {"Availability", availability_of(agent)}}},
          {"Description",
           {{"Hostname", agent.hostname},
            {"Platform", {{"OS", "linux"}}},
            {"Resources", resources},
            {"Engine", {{"EngineVersion", agent.version}, {"Labels", agent.attributes}}}}},
          {"Status", {{"State", state}, {"Addr", agent.endpoint.host}}}};
}

Result<Reply> get_nodes(Request& request) {
  const auto filters =
      Filters::parse(request.query, {"id", "label", "membership", "name", "node.label", "role"});
  if (!filters) return filters.error();
  const auto node_labels = Filters::parse(
      {{"filters", printed(Json{{"label", filters->values("node.label")}})}}, {"label"});
  if (!node_labels) return node_labels.error();
  const auto nodes = list_nodes(request);
  if (!nodes) return nodes.error();
  Json list = Json::array();
  for (const SwarmNode& node : *nodes) {
    if (filters->is_prefix_of("id", node.id) && filters->is_prefix_of("name", node.name) &&
        filters->equals("role", node_role_of(node.agent)) &&
        filters->equals("membership", "accepted") && filters->match_labels(node.agent.attributes) &&
        node_labels->match_labels(node.agent.labels))
      list.push_back(node_json(node.agent));
  }
  return json_reply(list);
}

Result<Reply> inspect_node(Request& request) {
  const auto node = select_object(list_nodes(request), "node", request.name);
  if (!node) return node.error();
  return json_reply(node_json(node->agent));
}

Result<AgentInfo> set_availability(const Scope& scope, const AgentInfo& agent,
                                   const std::string& wanted) {
  const std::string& id = agent.id.value();
  if (wanted == availability_of(agent)) return agent;
  if (wanted == "drain") return scope.client.agent_api().drain(id).get();
  // A drain cannot be cancelled. If it takes too long, the next call says so.
  if (agent.mode == AgentMode::draining)
    static_cast<void>(scope.client.with({.timeout = std::chrono::minutes(1), .cancel = scope.stop})
                          .agent_api()
                          .wait_until_drained(id)
                          .get());
  auto active = scope.client.agent_api().activate(id).get();
  return active && wanted == "pause" ? scope.client.agent_api().deactivate(id).get() : active;
}

Reply announce_node(const Scope& scope, const char* action, const SwarmNode& node) {
  static_cast<void>(
      scope.records.write({event_record("node", action, node.id, {{"name", node.name}})}));
  return empty_reply(200);
}

Result<Reply> update_node(Request& request) {
  const auto node = select_object(list_nodes(request), "node", request.name);
  if (!node) return node.error();
  if (const auto current = check_object_version(request, node->agent.revision); !current)
    return current.error();
  Findings findings;
  ObjectReader in(request.body, "", findings);
  const std::string availability = in.text("Availability", availability_of(node->agent));
  if (!has_word("active pause drain", availability))
    in.fatal("Availability", "must be active, pause or drain");
  const std::string role = in.text("Role", node_role_of(node->agent));
  if (role != "worker" && role != "manager") in.fatal("Role", "must be worker or manager");
  AgentLabelChange change{.labels = in.map("Labels")};
  if (role == "manager") change.labels[node_role_label] = role;
  in.skip({"Name"});  // Swarm does not use it either.
  in.finish();
  if (const auto checked = warnings_of(request.body, findings); !checked) return checked.error();
  for (const auto& [name, value] : node->agent.labels) {
    if (!change.labels.contains(name)) change.remove.push_back(name);
  }
  Result<AgentInfo> agent = node->agent;
  if (change.labels != agent->labels)
    agent = request.client.agent_api()
                .label(node->id, change, {.expected_revision = agent->revision})
                .get();
  if (agent) agent = set_availability(request, *agent, availability);
  if (!agent) return agent.error();
  return announce_node(request, "update", *node);
}

Result<Reply> delete_node(Request& request) {
  const auto node = select_object(list_nodes(request), "node", request.name);
  if (!node) return node.error();
  if (node->agent.state == AgentPresence::registered && !query_flag(request.query, "force"))
    return Error{Errc::invalid_argument, "node " + node->id + " is not down and can't be removed"};
  if (const auto removed = request.client.agent_api().remove(node->id).get(); !removed)
    return removed.error();
  return announce_node(request, "remove", *node);
}

Json swarm_json(const Scope& scope) {
  return {{"ID", scope.project},
          {"Version", {{"Index", 1}}},
          {"Spec",
           {{"Name", "default"},
            {"Labels", Json::object()},
            {"Orchestration", {{"TaskHistoryRetentionLimit", 5}}}}}};
}

Result<Reply> refuse_swarm_change(Request&) {
  return error_reply(503,
                     "This node is already part of a swarm. Use `cluster join` and `cluster "
                     "members` to change the cluster.");
}

}  // namespace

Result<Json> swarm_info(const Scope& scope) {
  const auto nodes = list_nodes(scope);
  if (!nodes) return nodes.error();
  return Json{
      {"NodeID", nodes->empty() ? "" : nodes->front().id},  // `docker node` calls it "self".
      {"NodeAddr", nodes->empty() ? "" : nodes->front().agent.endpoint.host},
      {"LocalNodeState", "active"},
      {"ControlAvailable", true},
      {"Error", ""},
      {"RemoteManagers", nullptr},
      {"Nodes", nodes->size()},
      {"Cluster", swarm_json(scope)}};
}

Routes swarm_routes() {
  Routes routes{{"GET", "/nodes", get_nodes},
                {"GET", "/nodes/*", inspect_node},
                {"POST", "/nodes/*/update", update_node},
                {"DELETE", "/nodes/*", delete_node},
                {"GET", "/swarm", [](Request& request) { return json_reply(swarm_json(request)); }},
                {"POST", "/swarm/*", refuse_swarm_change}};
  for (const Routes& more : {task_routes(), service_routes(), secret_routes()})
    routes.insert(routes.end(), more.begin(), more.end());
  return routes;
}

}  // namespace cluster::docker
