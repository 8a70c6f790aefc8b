// Container instances are agents. Every ECS cluster has all of them.
#include <algorithm>
#include <utility>

#include "adapters/ecs/definition/placement.hpp"
#include "adapters/ecs/operations.hpp"
#include "base/text/text_pattern.hpp"
#include "cluster/rules.hpp"

namespace cluster::ecs {
namespace {

Result<Json> change_attributes(const Call& call, bool is_removal) {
  if (const auto cluster = open_cluster(call); !cluster) return cluster.error();
  std::map<std::string, AgentLabelChange> changes;
  call.in.each("attributes", [&](const Json& item, const std::string& at) {
    ObjectReader in(item, at, call.in.findings());
    AgentLabelChange& change = changes[last_part(in.text("targetId"))];
    if (is_removal) return change.remove.push_back(in.text("name"));
    change.labels[in.text("name")] = in.text("value");
  });
  if (auto valid = call.validate(); !valid) return valid.error();
  for (const auto& [agent, change] : changes) {
    const auto done = call.client.agent_api().label(agent, change).get();
    if (!done)
      return done.error().code == Errc::not_found
                 ? fault("TargetNotFoundException", done.error().context)
                 : done.error();
  }
  return pick(call.request, "attributes");
}

}  // namespace

Result<Json> describe_instance(const EcsCluster& cluster, const std::string& id) {
  if (!rules::is_id(id)) return Error{Errc::not_found, "no container instance " + id};
  const auto agent = cluster.client.agent_api().get(id).get();
  if (!agent) return agent.error();
  const auto record = load(*cluster.records, "container-instance/" + id);
  if (!record) return record.error();
  Json json = instance_json(cluster, *agent);
  json.update(pick(record->value, "tags"));
  return json;
}

Result<Json> describe_container_instances(const Call& call) {
  return describe_all(call, "containerInstances", "container-instance", 100, describe_instance);
}

Result<Json> list_container_instances(const Call& call) {
  const auto cluster = open_cluster(call);
  if (!cluster) return cluster.error();
  auto agents = call.client.agent_api().list().get();
  if (!agents) return agents.error();
  if (const std::string filter = call.in.text("filter"); !filter.empty()) {
    const auto conditions = parse_expression(filter);
    if (!conditions) return invalid("filter " + conditions.error().context);
    for (const PlacementRule& rule : *conditions) {
      const TextPattern pattern(rule.value);
      if (!pattern.problem().empty()) return invalid("filter: " + pattern.problem());
      std::erase_if(*agents, [&](const AgentInfo& agent) {
        Tags all = attributes_of(agent);
        all["agent"] = agent.id.value();
        return (all.contains(rule.attribute) && pattern.matches(all[rule.attribute])) !=
               (rule.rule == PlacementOperator::like);
      });
    }
  }
  const std::string states = read_choice(
      call.in, "status", "ACTIVE DRAINING INACTIVE REGISTERING DEREGISTERING REGISTRATION_FAILED",
      "ACTIVE DRAINING");
  std::map<std::string, Json> arns;
  for (const AgentInfo& agent : *agents) {
    if (has_word(states, status_of(agent)))
      arns[agent.id.value()] = cluster->arn("container-instance", agent.id.value());
  }
  return page(call.in, "containerInstanceArns", arns);
}

Result<Json> update_container_instances_state(const Call& call) {
  if (const auto cluster = open_cluster(call); !cluster) return cluster.error();
  const std::vector<std::string> names = call.names("containerInstances", 10);
  const std::string status = call.in.text("status");
  if (status != "ACTIVE" && status != "DRAINING") return invalid("status is ACTIVE or DRAINING");
  if (auto valid = call.validate(); !valid) return valid.error();
  for (const std::string& name : names) {
    const std::string id = last_part(name);
    const auto done = status == "ACTIVE" ? call.client.agent_api().activate(id, call.once(id)).get()
                                         : call.client.agent_api().drain(id, call.once(id)).get();
    if (!done && done.error().code != Errc::not_found) return done.error();
  }
  return describe_container_instances(call);
}

Result<Json> list_attributes(const Call& call) {
  const auto cluster = open_cluster(call);
  if (!cluster) return cluster.error();
  const std::string type = call.in.text("targetType");
  if (type != "container-instance") return invalid("targetType is container-instance");
  const std::string wanted_name = call.in.text("attributeName");
  const std::string wanted_value = call.in.text("attributeValue");
  if (wanted_name.empty() && !wanted_value.empty())
    return invalid("attributeValue needs an attributeName");
  const auto agents = call.client.agent_api().list().get();
  if (!agents) return agents.error();
  std::map<std::string, Json> found;
  for (const AgentInfo& agent : *agents) {
    if (status_of(agent) == "INACTIVE") continue;
    for (const auto& [name, value] : attributes_of(agent)) {
      if (!wanted_name.empty() && name != wanted_name) continue;
      if (!wanted_value.empty() && value != wanted_value) continue;
      found[agent.id.value() + " " + name] = {{"name", name},
                                              {"value", value},
                                              {"targetType", type},
                                              {"targetId", cluster->arn(type, agent.id.value())}};
    }
  }
  return page(call.in, "attributes", found);
}

Result<Json> put_attributes(const Call& call) { return change_attributes(call, false); }

Result<Json> delete_attributes(const Call& call) { return change_attributes(call, true); }

}  // namespace cluster::ecs
