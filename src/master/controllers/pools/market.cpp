#include "master/controllers/pools/market.hpp"

#include <algorithm>
#include <utility>

#include "base/check.hpp"
#include "base/text/hex.hpp"
#include "master/jobs/group_rooms.hpp"

namespace cluster::pools {
namespace {

constexpr double reclaimed_price_factor = 1e4;

}  // namespace

// Until a machine of the type has joined, it is assumed to have all that the pool leaves open.
Offer expected_offer(const Workload& workload, const PoolSpec& pool, const PoolMachineType& type,
                     const PoolTypeStatus& learned) {
  const bool is_learned = !learned.resources.empty();
  const auto resources = Resources::parse(learned.resources);
  Offer offer{.pool = pool.name, .type = type.name, .price = type.price};
  Resources& total = offer.agent.total;
  total = is_learned && resources ? *resources : jobs::assumed_resources(type);
  offer.agent.attributes = type_attributes(pool, type);
  if (workload.uses_task_network()) {
    offer.agent.network = {
        .subnet = 10u << 24, .subnet_bits = 24, .range_bits = 8, .vxlan_port = 4789};
  }
  total -= workload.overhead_on(offer.agent);
  std::vector<AgentFeature> features;
  for (const std::string& name : is_learned ? learned.features : workload.needed_features())
    features.push_back({.name = name});
  offer.features = std::move(features);
  return offer;
}

Market::Market(const Step& step) : step_(step) {
  for (const auto& [name, pool] : step.pools) {
    if (!pool.is_readable || pool.settings.revision == 0) continue;
    // A pool that cannot list its machines could lose track of new ones.
    const bool grows = !pool.is_paused() && pool.settings.record.state == PoolState::active &&
                       pool.listed_at && pool.list_problem.empty();
    for (const PoolMachineType& type : pool.spec().types) {
      const PoolTypeStatus& status = pool.status.record.types.at(type.name);
      Offer offer = expected_offer(step.workload, pool.spec(), type, status);
      // The provider is short of such machines, so every other type that suits comes first.
      const bool is_reclaimed = status.problem == reclaimed_type_problem;
      if (is_reclaimed) offer.price = std::max(offer.price, 0.01) * reclaimed_price_factor;
      const bool sells = grows && (status.problem.empty() || is_reclaimed) &&
                         !pool.is_drained(offer.agent.attributes);
      (sells ? available_ : others_).push_back(std::move(offer));
    }
    for (const auto& [id, machine] : pool.machines)
      number_ = std::max(number_, machine.record.number);
  }
}

const Offer* Market::offer_of(const Machine& machine) const {
  for (const auto* some : {&available_, &others_}) {
    for (const Offer& offer : *some) {
      if (offer.pool == machine.record.pool && offer.type == machine.record.info.type)
        return &offer;
    }
  }
  return nullptr;
}

bool Market::is_available(const Offer* offer) const {
  return std::ranges::any_of(available_, [&](const Offer& one) { return &one == offer; });
}

Slots Market::slots() const {
  Slots all;
  for (const auto& [name, pool] : step_.pools) all[name] = pool.slots();
  return all;
}

void Market::request(const Offer& offer, std::string reason) {
  CLUSTER_CHECK(is_available(&offer), "only available types are requested", offer.type);
  Pool& pool = step_.pools.at(offer.pool);
  // A counter would repeat ids after a restore.
  std::string id;
  while (id.empty() || pool.machines.contains(id))
    id = offer.pool + "-" + hex_of(step_.random.next()).substr(0, machine_id_digits);
  Machine& machine = pool.machines[id];
  machine.record = {.info = {.id = id,
                             .type = offer.type,
                             .since = step_.wall,
                             .price = pool.find_type(offer.type)->price,
                             .reason = std::move(reason),
                             .status = "it is being created"},
                    .pool = offer.pool,
                    .number = ++number_,
                    .log = step_.log,
                    .fingerprint = pool.status.record.types.at(offer.type).fingerprint};
  machine.may_create = true;
}

}  // namespace cluster::pools
