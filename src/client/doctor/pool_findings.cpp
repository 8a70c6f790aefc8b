#include "client/doctor/pool_findings.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <string>

#include "api/model/pool.hpp"
#include "client/lookups/feature_objects.hpp"

namespace cluster::calls {
namespace {

void look_at_spot_volumes(const PoolInfo& pool, std::vector<Finding>& findings) {
  for (const PoolMachineInfo& machine : pool.machines) {
    const auto type = std::ranges::find(pool.spec.types, machine.type, &PoolMachineType::name);
    if (type == pool.spec.types.end() || !is_spot_type(pool.spec, *type) ||
        machine.state != PoolMachineState::joined || !machine.status.starts_with(only_copy_status))
      continue;
    findings.push_back({.severity = FindingSeverity::advice,
                        .what = fmt::format("The provider may reclaim the spot machine {}, and {}.",
                                            machine.id, machine.status),
                        .todo = {fmt::format("Give a pool a type without spot. `cluster pools "
                                             "remove-machine {} {}` then moves the volumes.",
                                             pool.spec.name, machine.id)}});
  }
}

void look_at_pool(const PoolInfo& pool, std::vector<Finding>& findings) {
  const std::string& name = pool.spec.name;
  for (const std::string& problem : pool.problems) {
    findings.push_back({.severity = FindingSeverity::soon,
                        .what = fmt::format("Pool {} has a problem: {}.", name, problem),
                        .todo = {fmt::format("`cluster pools show {}` lists its machines, and "
                                             "`cluster events --kind pool` its history.",
                                             name)}});
  }
  if (pool.state == PoolState::paused && pool.problems.empty()) {
    findings.push_back(
        {.severity = FindingSeverity::advice,
         .what = fmt::format("Pool {} is paused, so it adds and replaces no machines.", name),
         .todo = {fmt::format("`cluster pools resume {}` continues.", name)}});
  }
  if (pool.is_full) {
    findings.push_back({.severity = FindingSeverity::advice,
                        .what = fmt::format("Tasks wait because pool {} has machines_max = {}.",
                                            name, pool.spec.machines_max),
                        .todo = {"Raise it in the pool's file, and set the pool again."}});
  }
  look_at_spot_volumes(pool, findings);
}

}  // namespace

Op<std::vector<Finding>> check_pools(Call call) {
  const auto pools = co_await list_pools(call, std::string());
  if (!pools) co_return pools.error();
  std::vector<Finding> findings;
  for (const PoolInfo& pool : *pools) look_at_pool(pool, findings);
  co_return findings;
}

}  // namespace cluster::calls
