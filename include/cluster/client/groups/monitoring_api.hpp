// The calls of `Client::monitoring_api()`. Programs include cluster/client.hpp.
#pragma once

#include <utility>
#include <vector>

#include "cluster/client/event_history.hpp"
#include "cluster/client/groups.hpp"
#include "cluster/client/monitoring.hpp"
#include "cluster/client/scaling.hpp"
#include "cluster/client/stream.hpp"
#include "cluster/client/tasks.hpp"
#include "cluster/client/usage_history.hpp"
#include "cluster/events.hpp"
#include "cluster/node_status.hpp"
#include "cluster/op.hpp"

namespace cluster {

// Status, metrics, usage and events.
class Client::MonitoringApi {
 public:
  explicit MonitoringApi(Client client) : client_(std::move(client)) {}

  // Says which tasks lack room and which agents are idle, for programs that add or remove machines.
  Op<Demand> demand() const;
  // Measures what running tasks use. Fails if agents are connected and none of them responds.
  Op<UsageReport> usage(UsageOptions options = {}) const;
  // Yields what tasks have used and reserved over time, for up to a week. Agents that do not
  // respond within 3 seconds are left out and named.
  Op<UsageHistory> usage_history(UsageHistoryOptions options = {}) const;
  // Summarizes the cluster. Without a leader it fails with `no_leader` if a majority of the masters
  // responds, and otherwise with `unreachable`.
  Op<ClusterStatus> status(ClusterStatusOptions query = {}) const;
  // Asks the node of `ClientOptions::socket` about itself, even before its cluster has formed.
  Op<NodeStatus> node_status() const;
  // Collects the metrics of all masters and connected agents.
  Op<ClusterMetrics> metrics() const;
  // Follows the cluster's state, as cluster/events.hpp describes. The first batch comes at once,
  // even if it is empty; after it, the stream waits while there is no leader.
  Stream<EventBatch> events(EventOptions query = {}) const;
  // Lists past deployments, failures, preemptions, drains, absences of agents and elections.
  Op<EventHistory> event_history(EventHistoryOptions filter = {}) const;
  // Yields that list, and then the events that are new or have repeated, without end.
  Stream<EventHistory> watch_event_history(EventHistoryOptions filter = {}) const;
  // Finds problems and says how to fix them, the most urgent first. An outage is a finding, not an
  // error.
  Op<std::vector<Finding>> diagnose(DiagnoseOptions query = {}) const;

 private:
  Client client_;
};

inline Client::MonitoringApi Client::monitoring_api() const { return MonitoringApi(*this); }

}  // namespace cluster
