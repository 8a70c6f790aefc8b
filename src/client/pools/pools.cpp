// The calls of `Client` for node pools.
#include <fmt/format.h>

#include <chrono>
#include <utility>

#include "api/model/pool.hpp"
#include "api/wire/member_messages.hpp"
#include "api/wire/pool_messages.hpp"
#include "base/reasons/reasons.hpp"
#include "client/agents/plain_calls.hpp"
#include "client/jobs/waiting.hpp"
#include "client/lookups/feature_objects.hpp"
#include "client/receipts.hpp"
#include "client/start.hpp"

namespace cluster::calls {
namespace {

constexpr Duration pool_poll_interval = std::chrono::milliseconds(250);

Op<PoolInfo> get_pool(Call call, std::string name) {
  auto pools = co_await list_pools(call, name);
  if (!pools) co_return pools.error();
  if (pools->empty() || name.empty()) co_return reasons::not_found("pool", name);
  co_return std::move(pools->front());
}

// Takes the machines from `now`, and the settings from the document that a change has written.
Result<PoolInfo> pool_as_changed(const DocumentRecord& own, const Result<PoolInfo>& now) {
  if (now ? now->revision == own.revision : now.error().code != Errc::not_found) return now;
  const auto record = parse_pool_document<PoolRecord>(own.value.view());
  if (!record) return record.error();
  PoolInfo pool = now ? *now : PoolInfo();
  pool.spec = record->spec;
  pool.state = record->state;
  pool.drained = record->drained;
  pool.revision = own.revision;
  return pool;
}

Op<PoolInfo> change_pool(Call call, wire::ChangePoolRequest request, ChangeOptions options) {
  // The masters check this too, but JSON cannot carry every invalid value to them.
  const std::string problem =
      request.action == wire::PoolAction::set ? problem_of(request.pool) : std::string();
  if (!problem.empty()) co_return Error{Errc::invalid_argument, problem};
  const auto done = co_await commit_with_row(call, request, options);
  if (!done) co_return done.error();
  auto pool = co_await get_pool(call, request.pool.name);
  if (!done->row.documents.empty()) pool = pool_as_changed(done->row.documents.front(), pool);
  if (!pool) co_return unreadable_result(pool.error());
  co_return pool;
}

Op<void> await_settled_pool(Call call, std::string name) {
  while (true) {
    const auto pool = co_await get_pool(call, name);
    if (!pool && pool.error().code == Errc::not_found) co_return Result<void>();
    if (!pool) {
      const auto paused = co_await pause_after(call, pool.error());
      if (!paused) co_return paused.error();
      continue;
    }
    if (pool->is_settled && pool->problems.empty()) co_return Result<void>();
    if (pool->is_settled)
      co_return Error{Errc::failed, fmt::format("{}", fmt::join(pool->problems, "; "))};
    if (pool->state == PoolState::paused)
      co_return Error{Errc::failed, "pool " + name + " is paused"};
    const auto slept = co_await call.sleep(pool_poll_interval);
    if (!slept) co_return slept.error();
  }
}

}  // namespace
}  // namespace cluster::calls

namespace cluster {

Op<PoolInfo> Client::PoolApi::set(PoolSpec pool, ChangeOptions options) const {
  return calls::start(client_, calls::change_pool, {.pool = std::move(pool)}, std::move(options));
}

Op<std::vector<PoolInfo>> Client::PoolApi::list() const {
  return calls::start(client_, calls::list_pools, std::string());
}

Op<PoolInfo> Client::PoolApi::get(std::string name) const {
  return calls::start(client_, calls::get_pool, std::move(name));
}

Op<PoolInfo> Client::PoolApi::pause(std::string name, ChangeOptions options) const {
  return calls::start(client_, calls::change_pool,
                      {.action = wire::PoolAction::pause, .pool = {.name = std::move(name)}},
                      std::move(options));
}

Op<PoolInfo> Client::PoolApi::resume(std::string name, ChangeOptions options) const {
  return calls::start(client_, calls::change_pool,
                      {.action = wire::PoolAction::resume, .pool = {.name = std::move(name)}},
                      std::move(options));
}

Op<void> Client::PoolApi::remove(std::string name, ChangeOptions options) const {
  wire::AdminBody request = wire::ChangePoolRequest{.action = wire::PoolAction::remove,
                                                    .pool = {.name = std::move(name)},
                                                    .is_forced = options.force};
  return calls::start(client_, calls::apply_change, std::move(request), std::move(options));
}

Op<void> Client::PoolApi::remove_machine(std::string name, std::string machine,
                                         ChangeOptions options) const {
  wire::AdminBody request = wire::ChangePoolRequest{.action = wire::PoolAction::remove_machine,
                                                    .pool = {.name = std::move(name)},
                                                    .subject = std::move(machine),
                                                    .is_forced = options.force};
  return calls::start(client_, calls::apply_change, std::move(request), std::move(options));
}

Op<void> Client::PoolApi::wait(std::string name) const {
  return calls::start(client_, calls::await_settled_pool, std::move(name));
}

}  // namespace cluster
