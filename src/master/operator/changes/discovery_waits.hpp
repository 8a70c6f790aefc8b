// Runs the passes of the leader's discovery (api/wire/discovery_messages.hpp), and answers agents
// and mirrors after each. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <stop_token>
#include <vector>

#include "master/operator/changes/discovery_polls.hpp"
#include "master/operator/changes/discovery_table.hpp"
#include "master/operator/changes/instance_limits.hpp"
#include "master/operator/mirror/mirror_feed.hpp"
#include "master/operator/request.hpp"

namespace cluster::operators {

class DiscoveryWaits {
 public:
  // The references must outlive this object. `now` is the beginning of the term, and no other term
  // has the same `term`.
  DiscoveryWaits(const ClusterState&, InstanceTable&, Time now, const InstanceLimits&,
                 std::uint64_t term);

  void on(Time now, const wire::GetInstances&, std::stop_token cancel, Reply);
  void on(const ClusterEvent& event) { table_.mark(event); }
  void on_connection(const AgentId&);

  // Call it when `deadline` is reached. Each call does a limited amount of work.
  std::vector<DiscoveryAnswer> answer_due(Time now, const InstanceSources&);
  Time deadline() const;

  void stop(const wire::AdminBody& response);  // Ends the term.
  std::size_t waiting() const { return polls_.waiting(); }
  // Counts the visited rows and agents. Tests use it to check what a change costs.
  std::uint64_t visits() const { return visits_; }

 private:
  Time end_of_returns() const;
  bool are_agents_returning(Time now, const InstanceSources&);
  bool has_round_work() const;
  Time work_deadline() const;
  void work(Time now, const InstanceSources&, std::vector<DiscoveryAnswer>&);

  const ClusterState& state_;
  const InstanceTable& instances_;
  const InstanceLimits limits_;
  const Time began_at_;
  DiscoveryTable table_;
  DiscoveryPolls polls_;
  MirrorFeed mirrors_;
  std::uint64_t visits_ = 0;

  // These are used while agents return to a new leader.
  AgentId awaited_;  // All agents before this one have connected.
  bool has_connections_ = false;
  Time connected_at_;
  Time first_pass_at_ = Time::min();
};

}  // namespace cluster::operators
