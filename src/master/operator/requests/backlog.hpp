// The requests that the leading master has accepted and not answered yet.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <vector>

#include "master/operator/request.hpp"
#include "master/operator/requests/abandoned_jobs.hpp"
#include "master/state/access_control.hpp"
#include "master/state/cluster_state.hpp"
#include "master/state/share_ledger.hpp"

namespace cluster::operators {

struct Query {
  wire::AdminBody body;
  Reply reply;
  registry::CallerRights rights;  // For lists: only these rows are shown.
  std::stop_token cancel{};       // See `Request`.
};

// A query that is answered after some change of the state, or at a time.
struct WaitingQuery {
  Request request;
  Reply reply;
  Time until;
  std::function<bool(const ClusterEvent&)> is_news;
};

struct Backlog {
  std::size_t pending() const { return waiting.size() + *changes; }

  const RequestLimits limits;
  AbandonedJobs abandoned;
  const std::shared_ptr<registry::ShareLedger> shares;
  std::vector<Query> queries{};  // They can be answered now.
  std::vector<WaitingQuery> waiting{};
  // The number of changes that are being committed. Their results may outlive this object.
  const std::shared_ptr<std::size_t> changes = std::make_shared<std::size_t>(0);
  std::uint64_t refused = 0;  // Because too many requests waited.
};

}  // namespace cluster::operators
