#include "master/controllers/migration/requests/grown_cluster.hpp"

#include <algorithm>
#include <memory>
#include <utility>

#include "api/model/pool.hpp"
#include "master/controllers/pools/market.hpp"
#include "master/state/copy.hpp"

namespace cluster::operators {
namespace {

// Machines that have yet to join, or that are leaving, do not count.
std::size_t count_serving_machines(const pools::Workload& present, const std::string& pool) {
  const master::LiveView& live = present.live();
  return static_cast<std::size_t>(std::ranges::count_if(live.agents, [&](const AgentId& id) {
    const AgentRecord* agent = present.state().find(id);
    return agent != nullptr && agent->service == AgentRecord::Service::active &&
           has_attribute(agent->attributes, std::string(pool_attribute) + "=" + pool) &&
           live.volumes.contains(id) && present.blocking_problem(id).empty();
  }));
}

void add_planned_machine(GrownCluster& grown, const pools::Offer& offer) {
  AgentRecord agent = offer.agent;
  agent.hostname = "~new-" + std::to_string(grown.live.agents.size());
  agent.id = AgentId(agent.hostname);
  agent.attributes[pool_machine_attribute] = agent.hostname;
  grown.live.agents.push_back(agent.id);
  grown.live.features.emplace(agent.id, offer.features);
  grown.live.volumes[agent.id] = std::make_shared<VolumeReport>();
  grown.state.apply(grown.state.applied().next(), RegisterAgent{agent});
}

}  // namespace

GrownCluster with_pool_machines(const ClusterView& view, const master::LiveView& live,
                                const std::vector<Workload>& workloads, std::size_t volumes) {
  const ClusterState state = registry::copy_of(view);
  pools::Workload present(state, live);
  std::size_t wanted = volumes;
  for (const Workload& one : workloads) {
    wanted += std::max<std::size_t>(one.instances, 1);
    present.expect(one.job);
  }
  GrownCluster grown{.state = state, .live = live};
  for (const auto& pool : documents::pools.all(state)) {
    PoolStatusRecord status = documents::pool_statuses.find(state, pool.key()).or_empty();
    const std::size_t serving = count_serving_machines(present, pool.key());
    if (pool->state != PoolState::active || status.is_suspended ||
        serving >= pool->spec.machines_max)
      continue;
    const auto note = [&](const std::string& problem) {
      if (!problem.empty()) grown.problems.push_back("pool " + pool.key() + ": " + problem);
    };
    note(status.problem);
    for (const PoolMachineType& type : pool->spec.types) {
      note(status.types[type.name].problem);
      const pools::Offer offer =
          pools::expected_offer(present, pool->spec, type, status.types[type.name]);
      const auto is_drained = [&](const std::string& attribute) {
        return has_attribute(offer.agent.attributes, attribute);
      };
      if (std::ranges::any_of(pool->drained, is_drained)) continue;
      for (std::size_t i = 0; i < std::min(wanted, pool->spec.machines_max - serving); ++i)
        add_planned_machine(grown, offer);
    }
  }
  std::ranges::sort(grown.live.agents);
  return grown;
}

}  // namespace cluster::operators
