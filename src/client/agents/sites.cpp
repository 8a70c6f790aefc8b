// Drains and activates all agents with an attribute, together with the pools that add such agents.
// The steps follow from the present state, so an interrupted call can be repeated.
#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "api/model/evacuation.hpp"
#include "api/model/pool.hpp"
#include "api/wire/pool_messages.hpp"
#include "api/wire/resource_messages.hpp"
#include "client/agents/plain_calls.hpp"
#include "client/agents/pools.hpp"
#include "client/receipts.hpp"
#include "client/start.hpp"

namespace cluster::calls {
namespace {

struct Site {
  std::string attribute;
  std::vector<AgentInfo> agents;
  std::vector<std::string> pools;
};

std::vector<AgentInfo> agents_of_site(wire::AgentRows all, const std::string& attribute) {
  std::vector<AgentInfo> agents = public_records(std::move(all.rows));
  std::erase_if(agents, [&](const AgentInfo& agent) {
    std::map<std::string, std::string> values{{"hostname", agent.hostname},
                                              {"agent", agent.id.value()}};
    values.insert(agent.labels.begin(), agent.labels.end());
    values.insert(agent.attributes.begin(), agent.attributes.end());
    return agent.state == AgentPresence::gone || !has_attribute(values, attribute);
  });
  return agents;
}

std::vector<std::string> pools_of_site(const std::vector<PoolInfo>& all,
                                       const std::string& attribute) {
  std::vector<std::string> names;
  for (const PoolInfo& pool : all) {
    const auto matches = [&](const PoolMachineType& type) {
      return has_attribute(type_attributes(pool.spec, type), attribute);
    };
    if (std::ranges::any_of(pool.spec.types, matches) ||
        std::ranges::count(pool.drained, attribute) > 0)
      names.push_back(pool.spec.name);
  }
  return names;
}

std::vector<wire::AdminBody> steps_for_site(const Site& site,
                                            const std::optional<DrainAgentsOptions>& drain) {
  using Service = AgentRecord::Service;
  std::vector<wire::AdminBody> steps;
  // Without the label, a task that restarts after its agent has closed would leave its volumes.
  AgentLabelChange label;
  if (drain)
    label.labels[evacuation_label] = drain->force ? evacuated_by_force : evacuated_by_operator;
  if (!drain) label.remove = {evacuation_label};
  for (const AgentInfo& agent : site.agents) {
    if (drain ? !drain->keep_volumes : is_evacuated(agent) && agent.mode == AgentMode::active)
      steps.emplace_back(wire::ChangeAgentRequest{.agent = agent.id, .to = label});
  }
  // All agents close before any drains, so that no task moves to one that is drained next.
  const Service first = drain ? Service::deactivated : Service::active;
  for (const AgentInfo& agent : site.agents) {
    if ((agent.mode == AgentMode::active) == drain.has_value())
      steps.emplace_back(wire::ChangeAgentRequest{.agent = agent.id, .to = first});
  }
  for (const std::string& pool : site.pools) {
    steps.emplace_back(wire::ChangePoolRequest{
        .action = drain ? wire::PoolAction::drain : wire::PoolAction::activate,
        .pool = {.name = pool},
        .subject = site.attribute});
  }
  if (!drain) return {steps.rbegin(), steps.rend()};  // Otherwise a pool would drain them again.
  for (const AgentInfo& agent : site.agents) {
    if (agent.mode < AgentMode::draining)
      steps.emplace_back(wire::ChangeAgentRequest{.agent = agent.id, .to = Service::draining});
  }
  return steps;
}

// Leaves out the agents and pools that have joined the site since the call's first attempt.
Op<void> pin_site(Call call, CallKey key, Site* site) {
  std::vector<std::string> names = site->pools;
  for (const AgentInfo& agent : site->agents) names.push_back("agent " + agent.id.value());
  const auto pinned = co_await pin_objects(call, key, names);
  if (!pinned) co_return pinned.error();
  const std::set<std::string> kept(pinned->begin(), pinned->end());
  std::erase_if(site->pools, [&](const std::string& pool) { return !kept.contains(pool); });
  std::erase_if(site->agents, [&](const AgentInfo& agent) {
    return !kept.contains("agent " + agent.id.value());
  });
  co_return Result<void>();
}

// Without `drain`, it activates the agents.
Op<std::vector<AgentInfo>> change_site(Call scoped, std::string attribute,
                                       std::optional<DrainAgentsOptions> drain, CallKey key) {
  const Call call = scoped.with_project({});
  if (attribute.find('=') == std::string::npos)
    co_return Error{Errc::invalid_argument, "write the attribute as NAME=VALUE, as in cloud=a"};
  auto agents = co_await call.ask<wire::AgentRows>(wire::GetAgents());
  if (!agents) co_return agents.error();
  const auto pools = co_await list_pools(call, std::string());
  if (!pools) co_return pools.error();
  Site site{attribute, agents_of_site(*agents, attribute), pools_of_site(*pools, attribute)};
  if (site.agents.empty() && site.pools.empty())
    co_return Error{Errc::not_found, "no agent or pool has " + attribute};
  const auto pinned = co_await pin_site(call, key, &site);
  if (!pinned) co_return pinned.error();
  const std::vector<wire::AdminBody> steps = steps_for_site(site, drain);
  const ChangeOptions options;
  for (const wire::AdminBody& step : steps) {
    const auto done = co_await call.change<void>(step, options);
    if (done) continue;
    Error error = done.error();
    if (&step != steps.data()) error.outcome = Outcome::maybe;
    co_return error;
  }
  agents = co_await call.ask<wire::AgentRows>(wire::GetAgents());
  if (!agents) co_return unreadable_result(agents.error());
  std::vector<AgentInfo> changed = agents_of_site(*agents, attribute);
  std::erase_if(changed, [&](const AgentInfo& agent) {
    return std::ranges::count(site.agents, agent.id, &AgentInfo::id) == 0;
  });
  co_return changed;
}

}  // namespace
}  // namespace cluster::calls

namespace cluster {

Op<std::vector<AgentInfo>> Client::drain_agents(std::string attribute,
                                                DrainAgentsOptions options) const {
  const auto key = calls::call_key(options.idempotency_key, "drain_agents", attribute,
                                   options.keep_volumes, options.force);
  return calls::start(
      *this, calls::once<std::vector<AgentInfo>>, key,
      [key, site = std::move(attribute), drain = std::move(options)](const calls::Call& call) {
        return calls::change_site(call, site, drain, key);
      });
}

Op<std::vector<AgentInfo>> Client::activate_agents(std::string attribute) const {
  return calls::start(*this, calls::change_site, std::move(attribute), std::nullopt,
                      calls::CallKey());
}

}  // namespace cluster
