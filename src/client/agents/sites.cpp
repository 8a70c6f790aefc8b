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
#include "client/lookups/feature_objects.hpp"
#include "client/lookups/missing_feature.hpp"
#include "client/receipts.hpp"
#include "client/steps/call_host.hpp"
#include "client/steps/on_thread.hpp"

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

class SiteChange {
 public:
  SiteChange(const Call& call, const Site& site) : call_(call), site_(site) {}

  void plan_drain(const DrainAgentsOptions& options) {
    // Without the label, a task that restarts after its agent has closed would leave its volumes.
    AgentLabelChange label;
    label.labels[evacuation_label] = options.force ? evacuated_by_force : evacuated_by_operator;
    if (!options.keep_volumes) change_agents({.to = label}, [](const AgentInfo&) { return false; });
    // All agents close before any drains, so that no task moves to one that is drained next.
    change_agents({.to = Service::deactivated},
                  [](const AgentInfo& agent) { return agent.mode != AgentMode::active; });
    if (options.deadline > Duration()) {
      // These come first, because a pool would drain its agents without the deadline.
      change_agents(
          {.to = Service::draining, .drain_seconds = wire::drain_seconds_of(options.deadline)},
          [](const AgentInfo& agent) { return agent.mode == AgentMode::drained; });
      return change_pools(wire::PoolAction::drain);
    }
    change_pools(wire::PoolAction::drain);
    change_agents({.to = Service::draining},
                  [](const AgentInfo& agent) { return agent.mode >= AgentMode::draining; });
  }

  void plan_activation() {
    change_pools(wire::PoolAction::activate);  // Otherwise a pool would drain the agents again.
    change_agents({.to = Service::active},
                  [](const AgentInfo& agent) { return agent.mode == AgentMode::active; });
    AgentLabelChange label;
    label.remove = {evacuation_label};
    change_agents({.to = label}, [](const AgentInfo& agent) {
      return !is_evacuated(agent) || agent.mode != AgentMode::active;
    });
  }

  // Returns the agents as they are afterwards.
  Result<std::vector<AgentInfo>> run() {
    plan_.push_back({.run = [this] {
      const auto read = read_agents();
      return read ? read : unreadable_result(read.error());
    }});
    if (const auto done = steps_.run(plan_); !done) return done.error();
    return agents_;
  }

 private:
  using Service = AgentRecord::Service;

  void change_agents(wire::ChangeAgentRequest request, bool (*is_done)(const AgentInfo&)) {
    for (const AgentInfo& agent : site_.agents) {
      request.agent = agent.id;
      const auto check = [this, is_done, id = agent.id]() -> Result<bool> {
        if (const auto read = is_stale_ ? read_agents() : Result<void>(); !read)
          return read.error();
        const auto found = std::ranges::find(agents_, id, &AgentInfo::id);
        return found == agents_.end() || is_done(*found);
      };
      plan_.push_back({.is_done = check, .run = [this, request] { return send(request); }});
    }
  }

  void change_pools(wire::PoolAction action) {
    for (const std::string& pool : site_.pools) {
      const wire::ChangePoolRequest request{
          .action = action, .pool = {.name = pool}, .subject = site_.attribute};
      plan_.push_back({.run = [this, request] { return send(request); }});
    }
  }

  Result<void> send(wire::AdminBody request) {
    Result<void> done = call_.change<void>(std::move(request), {}).get();
    if (!done) is_stale_ = true;
    if (done || done.error().outcome == Outcome::maybe) {
      steps_.set_begun();
      steps_.advise("some agents may have changed, so repeat the operation to finish it",
                    Outcome::maybe);
    }
    return done;
  }

  Result<void> read_agents() {
    auto all = call_.ask<wire::AgentRows>(wire::GetAgents()).get();
    if (!all) return all.error();
    agents_ = agents_of_site(*std::move(all), site_.attribute);
    std::erase_if(agents_, [&](const AgentInfo& agent) {
      return std::ranges::count(site_.agents, agent.id, &AgentInfo::id) == 0;
    });
    is_stale_ = false;
    return {};
  }

  const Call& call_;
  const Site& site_;
  CallHost<> host_{call_};
  StepRunner steps_{host_};
  std::vector<OperationStep> plan_;
  std::vector<AgentInfo> agents_ = site_.agents;  // As they were read last.
  bool is_stale_ = false;  // A change has failed since then, and may have been applied.
};

// Leaves out the agents and pools that have joined the site since the call's first attempt.
Result<void> pin_site(const Call& call, const CallKey& key, Site& site) {
  std::vector<std::string> names = site.pools;
  for (const AgentInfo& agent : site.agents) names.push_back("agent " + agent.id.value());
  const auto pinned = pin_objects(call, key, names).get();
  if (!pinned) return pinned.error();
  const std::set<std::string> kept(pinned->begin(), pinned->end());
  std::erase_if(site.pools, [&](const std::string& pool) { return !kept.contains(pool); });
  std::erase_if(site.agents, [&](const AgentInfo& agent) {
    return !kept.contains("agent " + agent.id.value());
  });
  return {};
}

// Without `drain`, it activates the agents.
Result<std::vector<AgentInfo>> change_site(const Call& scoped, const std::string& attribute,
                                           const std::optional<DrainAgentsOptions>& drain,
                                           const CallKey& key) {
  const Call call = scoped.with_project({});
  if (attribute.find('=') == std::string::npos)
    return Error{Errc::invalid_argument, "write the attribute as NAME=VALUE, as in cloud=a"};
  const std::string problem =
      drain ? wire::problem_of_drain_seconds(wire::drain_seconds_of(drain->deadline)) : "";
  if (!problem.empty()) return Error{Errc::invalid_argument, problem};
  auto agents = call.ask<wire::AgentRows>(wire::GetAgents()).get();
  if (!agents) return agents.error();
  auto pools = list_pools(call, std::string()).get();
  if (!pools && is_feature_unused(pools.error())) pools = std::vector<PoolInfo>();
  if (!pools) return pools.error();
  Site site{attribute, agents_of_site(*agents, attribute), pools_of_site(*pools, attribute)};
  if (site.agents.empty() && site.pools.empty())
    return Error{Errc::not_found, "no agent or pool has " + attribute};
  const auto pinned = pin_site(call, key, site);
  if (!pinned) return pinned.error();
  SiteChange change(call, site);
  if (drain) {
    change.plan_drain(*drain);
  } else {
    change.plan_activation();
  }
  return change.run();
}

}  // namespace
}  // namespace cluster::calls

namespace cluster {

Op<std::vector<AgentInfo>> Client::AgentApi::drain_matching(std::string attribute,
                                                            DrainAgentsOptions options) const {
  const std::string within =
      options.deadline == Duration() ? "" : std::to_string(options.deadline.count());
  const auto key = calls::call_key(options.idempotency_key, "drain_agents" + within, attribute,
                                   options.keep_volumes, options.force);
  const calls::BlockingCall<std::vector<AgentInfo>> work =
      [key, site = std::move(attribute), drain = std::move(options)](const calls::Call& call) {
        return calls::change_site(call, site, drain, key);
      };
  return calls::start(client_, calls::once<std::vector<AgentInfo>>, key,
                      [work](const calls::Call& call) { return calls::run_on_thread(call, work); });
}

Op<std::vector<AgentInfo>> Client::AgentApi::activate_matching(std::string attribute) const {
  return calls::start_on_thread(client_, calls::change_site, std::move(attribute), std::nullopt,
                                calls::CallKey());
}

}  // namespace cluster
