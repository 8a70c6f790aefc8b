// Decides when each agent gets which changes (api/wire/discovery_messages.hpp). Pure.
//
// A change costs time only for the agents that follow its project. They get it in the next round,
// and the more a round has cost, the later the next one begins. Urgent requests do not wait for it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <stop_token>
#include <string>
#include <unordered_map>
#include <utility>
#include <vector>

#include "master/operator/changes/discovery_table.hpp"
#include "master/operator/changes/instance_limits.hpp"
#include "master/operator/request.hpp"

namespace cluster::operators {

struct DiscoveryAnswer {
  PendingUpdate pending;
  Reply reply;
};

class DiscoveryWaits {
 public:
  // The references must outlive this object. `now` is the beginning of the term.
  DiscoveryWaits(const ClusterState&, InstanceTable&, Time now, const InstanceLimits&);

  void on(Time now, const wire::GetInstances&, std::stop_token cancel, Reply);
  void on(const ClusterEvent& event) { table_.mark(event); }
  void on_connection(const AgentId&);

  // Call it when `deadline` is reached. Each call does a limited amount of work.
  std::vector<DiscoveryAnswer> answer_due(Time now, const InstanceSources&);
  Time deadline() const;

  void stop(const wire::AdminBody& response);  // Ends the term.
  std::size_t waiting() const { return waiting_; }
  // Counts the visited rows and agents. Tests use it to check what a change costs.
  std::uint64_t visits() const { return visits_; }

 private:
  using Id = std::uint64_t;
  struct Poll {
    std::vector<wire::KnownTopic> known;
    Reply reply;
    std::stop_token cancel;
    Time until;
    bool is_probe = false;
    std::uint64_t pass = 0;  // It is not answered before this pass has ended.
  };
  struct Follower {
    AgentId agent{};
    std::vector<Poll> polls{};
    std::map<std::string, Time> projects{};  // With the time until which it follows each.
    bool is_new = true;
    bool has_other_tasks = true;  // `projects` is outdated.
    Time wake_at{};               // Its entry in `timers_`.
  };

  Time end_of_returns() const;
  bool are_agents_returning(Time now, const InstanceSources&);
  bool has_round_work() const;
  void end_pass();
  void serve(Time now, Id, std::ptrdiff_t& budget, std::vector<DiscoveryAnswer>&);
  void update_projects(Time now, Id, Follower&);
  void unfollow(Id, const std::string& project);
  void set_timer(Id, Follower&, Time);
  void forget(Id);

  const ClusterState& state_;
  const InstanceTable& instances_;
  const InstanceLimits limits_;
  const Time began_at_;
  DiscoveryTable table_;

  std::unordered_map<AgentId, Id> ids_;
  std::unordered_map<Id, Follower> followers_;
  std::unordered_map<std::string, std::set<Id>> by_project_;
  std::set<std::pair<Time, Id>> timers_;
  std::set<Id> urgent_;   // These become due with the next pass, ...
  std::set<Id> batched_;  // ... these with the next round, ...
  std::set<Id> held_;     // ... and these when all agents have reported.
  std::set<Id> due_;
  Id last_id_ = 0;
  std::size_t waiting_ = 0;
  std::uint64_t visits_ = 0;

  std::uint64_t pass_ = 0;  // The last one that has begun.
  bool is_in_pass_ = false;
  bool is_round_ = false;
  Time next_round_ = Time::min();

  // These are used while agents return to a new leader.
  AgentId awaited_;  // All agents before this one have connected.
  bool has_connections_ = false;
  Time connected_at_;
};

}  // namespace cluster::operators
