// Holds the open requests of agents at the leader or at a mirror, and answers them. Pure.
//
// The owner updates its topics in passes. A request is answered only after a pass that began after
// its arrival. A change costs time only for the agents that follow its project. They get it in the
// next pass that is a round, and the more a round has cost, the later the next one begins.
// While responses exceed their share of the thread, most rounds leave out deferrable changes.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <stop_token>
#include <string>
#include <unordered_map>
#include <utility>
#include <vector>

#include "master/operator/changes/instance_limits.hpp"
#include "master/operator/changes/topic_table.hpp"
#include "master/operator/request.hpp"

namespace cluster::operators {

struct DiscoveryAnswer {
  PendingUpdate pending;
  Reply reply;
};

// The result of the last pass.
struct DiscoverySource {
  TopicTable& topics;
  std::function<std::set<std::string>(const AgentId&)> projects_for;
  std::function<bool(const AgentId&)> is_known;  // Nothing is kept about other agents.
  std::string cluster;
  Time held_until;  // Only probes are answered before this time.
};

class DiscoveryPolls {
 public:
  explicit DiscoveryPolls(const InstanceLimits& limits) : limits_(limits) {}

  void on(Time now, const wire::GetInstances&, std::stop_token cancel, Reply);
  void stop(const wire::AdminBody& response);  // Sends it to all that wait.

  // These tell why a pass is needed.
  bool has_urgent() const { return !urgent_.empty(); }
  bool has_batched() const { return !batched_.empty() || !deferred_.empty(); }
  bool has_held() const { return !held_.empty(); }
  Time next_timer() const { return timers_.empty() ? time_never : timers_.begin()->first; }
  Time next_round() const { return next_round_; }

  // No answers may be due. The pass is a round if one is wanted and its time has come.
  void begin_pass(Time now, bool wants_round);
  // The agents in `changed` may need other projects than before.
  void end_pass(TopicTable&, const std::set<AgentId>& changed, bool is_complete);
  bool has_begun() const { return pass_ > 0; }
  bool is_in_pass() const { return is_in_pass_; }

  bool has_due() const { return !is_in_pass_ && !due_.empty(); }
  // Adds answers until `budget` is spent.
  void answer_due(Time now, const DiscoverySource&, std::ptrdiff_t& budget,
                  std::vector<DiscoveryAnswer>&);
  void rest(Time now, std::ptrdiff_t cost);  // Delays the next round if this pass is one.

  std::size_t waiting() const { return waiting_; }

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

  void serve(Time now, const DiscoverySource&, Id, std::ptrdiff_t& budget,
             std::vector<DiscoveryAnswer>&);
  void update_projects(Time now, const DiscoverySource&, Id, Follower&);
  void unfollow(Id, const std::string& project);
  void set_timer(Id, Follower&, Time);
  void forget(Id);

  const InstanceLimits limits_;
  std::unordered_map<AgentId, Id> ids_;
  std::unordered_map<Id, Follower> followers_;
  std::unordered_map<std::string, std::set<Id>> by_project_;
  std::set<std::pair<Time, Id>> timers_;
  std::set<Id> urgent_;    // These become due with the next pass, ...
  std::set<Id> batched_;   // ... these with the next round, ...
  std::set<Id> deferred_;  // ... these with the next one that defers nothing, ...
  std::set<Id> held_;      // ... and these when all agents have reported.
  std::set<Id> due_;
  Id last_id_ = 0;
  std::size_t waiting_ = 0;

  std::uint64_t pass_ = 0;  // The last one that has begun.
  bool is_in_pass_ = false;
  bool is_round_ = false;
  bool is_deferring_ = false;
  Time next_round_ = Time::min();
  Time full_round_at_ = Time::min();  // When the last round began that deferred nothing.
  Time busy_until_ = Time::min();     // The responses so far exceed their share until this time.
};

}  // namespace cluster::operators
