// The parts that the calls for agents, roles, secrets and permissions have in common.
#pragma once

#include <utility>
#include <vector>

#include "api/lists/access_lists.hpp"
#include "api/lists/resource_lists.hpp"
#include "client/call.hpp"

namespace cluster::calls {

// Sends a change that has no result.
inline Op<void> apply_change(Call call, wire::AdminBody request, ChangeOptions options) {
  co_return co_await call.change<void>(std::move(request), options);
}

// Returns the error of a call whose change was applied, but whose result could not be read.
inline Error unreadable_result(const Error& error) {
  return {error.code, "cannot read the result of the change: " + error.context, Outcome::maybe,
          error.reason};
}

template <class Row>
auto public_records(std::vector<Row> rows) {
  std::vector<decltype(operators::info_of(std::declval<Row>()))> records;
  records.reserve(rows.size());
  for (Row& row : rows) records.push_back(operators::info_of(std::move(row)));
  return records;
}

}  // namespace cluster::calls
