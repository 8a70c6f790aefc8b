// Requests about node pools. They record an intent, and the controller
// (src/master/controllers/pools) does the rest.
#include <cstddef>
#include <string>
#include <utility>

#include "api/model/pool.hpp"
#include "api/wire/pool_messages.hpp"
#include "base/reasons/reasons.hpp"
#include "master/controllers/pools/requests/pool_query.hpp"
#include "master/operator/requests/request_kinds.hpp"

namespace cluster::operators {
namespace {

using wire::PoolAction;

constexpr std::size_t drained_attributes_max = 100;
constexpr std::size_t pool_subject_size_max = 500;

std::string pool_change_text(const wire::ChangePoolRequest& request) {
  const bool is_machine = request.action == PoolAction::remove_machine;
  const std::string text = std::string(is_machine ? "remove machine" : word_of(request.action)) +
                           (request.subject.empty() ? "" : " " + request.subject + " of") +
                           " pool " + request.pool.name + (request.is_forced ? " by force" : "");
  return text.substr(0, 300);
}

RequestNeeds needs_for(const Context&, const wire::ChangePoolRequest& request) {
  RequestNeeds all = needs(pool_change_text(request), Right::agents);
  // A spec decides what the masters do with their cloud credentials.
  if (request.action == PoolAction::set) all.needs.push_back({Right::members, {}});
  return all;
}

bool pool_has_machines(const ClusterState& state, const std::string& pool) {
  return std::ranges::any_of(
      documents::pool_machines.rows(state, pool), [&](const DocumentRecord* row) {
        const auto machine = documents::pool_machines.read(row);
        return !machine ||
               (machine->pool == pool && machine->info.state != PoolMachineState::deleted);
      });
}

Result<ChangedDocument> changed_pool(const ClusterState& state,
                                     const wire::ChangePoolRequest& request,
                                     const DocumentRecord* known) {
  const std::string& name = request.pool.name;
  if (known == nullptr && request.action != PoolAction::set)
    return reasons::not_found("pool", name);
  auto pool = documents::pools.read(known).copy();
  if (!pool) return std::move(pool).error();
  if (request.action == PoolAction::set) {
    if (known != nullptr && pool->spec.provider != request.pool.provider &&
        pool_has_machines(state, name)) {
      return Error{Errc::invalid_argument, "pool " + name + " has machines of the provider " +
                                               pool->spec.provider + "; create another pool"};
    }
    pool->spec = request.pool;
    if (pool->state == PoolState::removing) pool->state = PoolState::active;
  } else if (request.action == PoolAction::remove) {
    if (request.is_forced) return ChangedDocument();
    pool->state = PoolState::removing;
    ++pool->resumes;
  } else if (request.action == PoolAction::pause) {
    pool->state = PoolState::paused;
  } else if (request.action == PoolAction::resume) {
    pool->state = PoolState::active;
    ++pool->resumes;
  } else {
    std::erase(pool->drained, request.subject);
    if (request.action == PoolAction::drain) pool->drained.push_back(request.subject);
    if (pool->drained.size() > drained_attributes_max ||
        request.subject.size() > pool_subject_size_max)
      return Error{Errc::too_large, "a pool has at most 100 drained attributes of 500 bytes"};
  }
  return ChangedDocument{.value = Bytes(encode_pool_document(*pool))};
}

Result<ChangedDocument> leaving_machine(const wire::ChangePoolRequest& request,
                                        const DocumentRecord* known) {
  const Error missing{Errc::not_found,
                      "pool " + request.pool.name + " has no machine " + request.subject};
  if (known == nullptr) return missing;
  auto machine = documents::pool_machines.read(known).copy();
  if (!machine) return std::move(machine).error();
  if (machine->pool != request.pool.name) return missing;
  if (machine->info.state == PoolMachineState::unknown && !request.is_forced) {
    return Error{Errc::invalid_argument,
                 "machine " + request.subject +
                     " may belong to a copy of this cluster; if it does not, use --force"};
  }
  machine->must_leave = "an operator has removed it";
  machine->is_forced |= request.is_forced;
  return ChangedDocument{.value = Bytes(encode_pool_document(*machine))};
}

void change_pool(const Call& call, const wire::ChangePoolRequest& request) {
  if (request.action == PoolAction::set && !call.is_valid(problem_of(request.pool))) return;
  if (!call.has_room()) return;
  if (request.action == PoolAction::remove_machine) {
    return call.change_document(
        pool_document<PoolMachineRecord>(request.subject), pool_change_text(request),
        [request](const DocumentRecord* known) { return leaving_machine(request, known); });
  }
  call.change_document(pool_document<PoolRecord>(request.pool.name), pool_change_text(request),
                       [&state = call.state, request](const DocumentRecord* known) {
                         return changed_pool(state, request, known);
                       });
}

}  // namespace

RequestKind handle_with(Handler<wire::GetPools> handler) { return handler.answers<pool_rows>(); }
RequestKind handle_with(Handler<wire::ChangePoolRequest> handler) {
  return handler.needs<needs_for>().performs<change_pool>();
}

}  // namespace cluster::operators
