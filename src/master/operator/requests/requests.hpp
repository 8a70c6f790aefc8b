// Handles the requests of operators' tools while this master leads. Pure.
//
// A change is checked, proposed as a command, and answered when the command has been applied. The
// answer belongs to that command alone: whatever others do to the same object has its own results.
// A query is passed on, to be answered from a view of the state on another thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "master/operator/requests/call.hpp"
#include "master/operator/requests/receipts.hpp"

namespace cluster::operators {

// Belongs to one term of the leading master.
class Requests {
 public:
  // `state` must outlive this object and all results of its proposals. Without `secrets`, no secret
  // can be stored, and without `random` no token made.
  explicit Requests(
      const ClusterState& state, RequestLimits limits = {},
      std::shared_ptr<SecretBox> secrets = nullptr, RandomSource random = {},
      const RequestTable& table = complete_requests(),
      std::shared_ptr<registry::ShareLedger> shares = std::make_shared<registry::ShareLedger>())
      : state_(state),
        table_(table),
        secrets_(std::move(secrets)),
        random_(std::move(random)),
        backlog_{limits, AbandonedJobs(state), std::move(shares)},
        receipts_(state) {}
  Requests(const Requests&) = delete;
  Requests& operator=(const Requests&) = delete;

  void on(master::Timestamp, master::Core&, const Request&, const Reply&, master::Effects&);
  // Returns true if `caller` has sent this change before; then `reply` gets its first response.
  // This needs no permission, which may have gone with the object that the change removed.
  bool replay(const Request&, const Caller& caller, const Reply&);
  // Call it after each applied entry. Answers requests that wait for these events.
  void on_applied(const std::vector<ClusterEvent>&);
  void on_time(Time now);  // Answers requests whose time to wait has passed.
  // Returns the commands that stop waiting jobs whose clients have gone. Call it with `on_time`.
  std::vector<StopJob> take_abandoned(master::Timestamp at) {
    return backlog_.abandoned.take_due(at);
  }
  Time deadline() const;
  // Ends the term: sends everybody who waits to `leader`. Results of proposals arrive separately.
  void stop(const std::optional<Endpoint>& leader);

  // Returns the queries that can be answered now, once.
  std::vector<Query> take_queries() { return std::exchange(backlog_.queries, {}); }
  bool has_queries() const { return !backlog_.queries.empty(); }
  std::size_t pending() const { return backlog_.pending(); }
  std::uint64_t refused() const { return backlog_.refused; }

 private:
  void end_waits(const std::function<bool(const WaitingQuery&)>& is_due);

  const ClusterState& state_;
  const RequestTable& table_;
  const std::shared_ptr<SecretBox> secrets_;
  const RandomSource random_;
  Backlog backlog_;
  Receipts receipts_;
};

}  // namespace cluster::operators
