#include "master/controllers/pools/requests/pool_query.hpp"

#include <map>
#include <string>
#include <utility>

#include "api/model/pool.hpp"
#include "cluster/text.hpp"

namespace cluster::operators {
namespace {

PoolInfo describe_pool(const ClusterView& state, const std::string& name,
                       const DocumentRecord& document) {
  const auto record = documents::pools.read(&document).copy();
  const auto status = documents::pool_statuses.find(state, name).copy();
  PoolInfo pool{.spec = {.name = name}, .revision = document.revision};
  if (!record || !status) {
    pool.problems.push_back((record ? status.error() : record.error()).context);
    return pool;
  }
  pool.spec = record->spec;
  const bool is_suspended = status->is_suspended && status->resumes == record->resumes;
  pool.state = is_suspended ? PoolState::paused : record->state;
  pool.drained = record->drained;
  if (status->observed != document.revision) return pool;
  pool.is_full = status->is_full;
  pool.is_settled = true;
  if (!status->problem.empty()) pool.problems.push_back(status->problem);
  for (const auto& [type, its] : status->types) {
    if (its.problem.empty() || its.problem == reclaimed_type_problem) continue;
    pool.problems.push_back("type " + type + " is not used until " + utc_text(its.retry_at) + ": " +
                            its.problem);
  }
  return pool;
}

}  // namespace

wire::PoolRows pool_rows(const View& view, const wire::GetPools& request,
                         const registry::CallerRights&) {
  std::map<std::string, PoolInfo> pools;
  for (const DocumentRecord* row : documents::pools.rows(view.state, request.name)) {
    const std::string name = row->name.substr(PoolRecord::prefix.size());
    if (request.name.empty() || name == request.name)
      pools[name] = describe_pool(view.state, name, *row);
  }
  for (const auto& machine : documents::pool_machines.all(view.state)) {
    if (!pools.contains(machine->pool)) continue;
    const PoolMachineState state = machine->info.state;
    if (state == PoolMachineState::deleted) continue;
    PoolInfo& pool = pools.at(machine->pool);
    if (!machine->is_forced && machine->info.status.ends_with(forced_removal_advice(*machine))) {
      pool.problems.push_back("machine " + machine->info.id + " is kept: " + machine->info.status);
    } else {
      pool.is_settled &= pool.state != PoolState::removing && machine->must_leave.empty() &&
                         (state == PoolMachineState::joined || state == PoolMachineState::unknown);
    }
    pool.cost_per_hour += machine->info.price;
    pool.machines.push_back(machine->info);
  }
  wire::PoolRows response;
  for (auto& [name, pool] : pools) {
    pool.is_settled &= pool.state != PoolState::removing || !pool.machines.empty();
    response.rows.push_back(std::move(pool));
  }
  return response;
}

}  // namespace cluster::operators
