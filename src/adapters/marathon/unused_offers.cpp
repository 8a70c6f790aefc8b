#include "adapters/marathon/unused_offers.hpp"

#include <array>
#include <map>
#include <string>
#include <vector>

#include "api/lists/text.hpp"
#include "base/task/spec_rules.hpp"
#include "base/task/task_ports.hpp"
#include "master/planner/stage_check.hpp"
#include "node/gateway/agent_address.hpp"

namespace cluster::marathon {
namespace {

// An offer is counted for the first of these that applies to it.
constexpr std::array decline_reasons = {
    "UnfulfilledRole",  "UnfulfilledConstraint", "NoCorrespondingReservationFound",
    "AgentMaintenance", "InsufficientCpus",      "InsufficientMemory",
    "InsufficientDisk", "InsufficientGpus",      "InsufficientPorts"};

std::vector<std::string> reasons_against(planner::Obstacle obstacle, const StageSpec& stage,
                                         const Resources& free) {
  using planner::Obstacle;
  std::vector<std::string> reasons;
  const auto add = [&](bool applies, const char* reason) {
    if (applies) reasons.emplace_back(reason);
  };
  const auto lacks = [&](const char* name) {
    return free.scalar(name) < stage.resources.scalar(name);
  };
  add(obstacle == Obstacle::reserved || obstacle == Obstacle::held, "UnfulfilledRole");
  add(obstacle == Obstacle::rule || obstacle == Obstacle::feature || obstacle == Obstacle::spot,
      "UnfulfilledConstraint");
  add(obstacle == Obstacle::out_of_service || obstacle == Obstacle::unusable, "AgentMaintenance");
  add(lacks("cpus"), "InsufficientCpus");
  add(lacks("mem"), "InsufficientMemory");
  add(lacks("disk"), "InsufficientDisk");
  add(lacks("gpus"), "InsufficientGpus");
  add(count_ports(free) < stage.settings.network.ports.size() ||
          (stage.resources.compatible(free) && count_ports(stage.resources - free) > 0),
      "InsufficientPorts");
  return reasons;
}

Json offer_page(const AgentRecord& agent, const AgentResources& free, const std::string& own_role) {
  std::map<std::string, Resources> by_role = sum_by_role(free.reserved, {});
  std::erase_if(by_role,
                [&](const auto& one) { return !rules::is_role_within(own_role, one.first); });
  by_role["*"] = free.unreserved;
  Json resources = Json::array();
  for (const auto& [role, part] : by_role) {
    for (const char* name : {"cpus", "mem", "disk", "gpus"}) {
      resources.push_back({{"name", name},
                           {"role", role},
                           {"scalar", part.scalar(name).to_double()},
                           {"ranges", Json::array()},
                           {"set", Json::array()}});
    }
  }
  Json attributes = Json::array();
  for (const auto& [name, value] : agent.attributes) {
    if (!gateway::is_address_attribute(name))
      attributes.push_back({{"name", name}, {"text", value}});
  }
  return {{"id", agent.id.value()},
          {"agentId", agent.id.value()},
          {"hostname", gateway::reachable_hostname(agent)},
          {"resources", resources},
          {"attributes", attributes}};
}

}  // namespace

UnusedOffers unused_offers(const Reading& reading, const App& app) {
  UnusedOffers result;
  std::map<std::string, std::size_t> declined;
  if (app.job != nullptr) {
    planner::StageCheck check(reading.view().state, reading.view().live, *app.job, 0);
    for (const planner::Finding& one : check.examine()) {
      if (one.obstacle == planner::Obstacle::away) continue;
      ++result.processed;
      const Resources free = check.free_on(one.agent->id);
      const std::vector<std::string> reasons = reasons_against(one.obstacle, check.stage(), free);
      if (reasons.empty()) continue;
      ++declined[reasons.front()];
      result.offers.push_back({{"offer", offer_page(*one.agent, check.free_parts_on(one.agent->id),
                                                    role_of(check.stage()))},
                               {"reason", reasons},
                               {"timestamp", operators::iso_text(reading.view().live.at)}});
    }
  }
  std::size_t left = result.processed;
  for (const char* reason : decline_reasons) {
    result.summary.push_back(
        {{"reason", reason}, {"declined", declined[reason]}, {"processed", left}});
    left -= declined[reason];
  }
  return result;
}

}  // namespace cluster::marathon
