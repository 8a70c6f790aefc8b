// A leader learns more than the replicated state has: how launches proceed, who is connected, and
// what agents report of living tasks.
//
// It keeps the times of recent launches (`cluster task` shows them), counts launches and ends for
// the metrics, and tells one observer what has changed. All of it ends with the leader's term.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <unordered_map>
#include <utility>
#include <vector>

#include "api/model/records.hpp"
#include "api/wire/task_span.hpp"
#include "base/metrics/metrics.hpp"
#include "master/effects.hpp"
#include "master/state/cluster_state.hpp"

namespace cluster::master {

// Names what has changed; the other ids are empty.
struct LiveChange {
  AgentId agent;
  FrameworkId framework;
  TaskKey task;
  bool is_load = false;  // Only the utilization of the agent has changed.

  friend bool operator==(const LiveChange&, const LiveChange&) = default;
};

class Activity {
 public:
  // Called during an input of the core, which must not be changed then. Null: nobody observes.
  void observe(std::function<void(const LiveChange&)> observer) { observer_ = std::move(observer); }
  // The same for a second observer, which hears only of `on_connection`.
  void observe_connections(std::function<void(const AgentId&)> observer) {
    connection_observer_ = std::move(observer);
  }

  // The stages of a launch on the masters' side.
  void on_accepted(Timestamp, const TaskKey&);
  void on_committed(Timestamp, const TaskKey&);
  void on_sent(Timestamp, const TaskKey&);
  // An agent has reported a new status of a living task, or stages of its launch.
  void on_report(Timestamp, const TaskKey&, const TaskStatus&);
  void on_spans(const TaskKey&, const std::vector<wire::TaskSpan>&);
  // The end of a task is committed.
  void on_ended(const ClusterState&, const TaskKey&);

  // The result of `Core::is_connected` may have changed.
  void on_connection(const AgentId& agent) {
    if (connection_observer_) connection_observer_(agent);
    on_agent(agent);
  }
  // It has other problems than before.
  void on_agent(const AgentId& agent) { tell({.agent = agent}); }
  void on_load(const AgentId& agent) { tell({.agent = agent, .is_load = true}); }
  void on_framework(const FrameworkId& framework) { tell({.framework = framework}); }

  // Returns the stages of the launch in the order of their begin; none if the launch was not recent
  // or had another leader.
  std::vector<wire::TaskSpan> spans_of(const TaskKey&) const;
  // Returns the states that the agent has reported, under the same condition.
  std::vector<TaskDetails::Step> steps_of(const TaskKey&) const;

  Metrics metrics() const;

 private:
  struct Launch {
    std::uint64_t number = 0;  // The entry in `order_` has this key.
    Time accepted_at{};
    WallTime accepted{};
    WallTime committed{};
    WallTime sent{};
    bool has_started = false;
    std::vector<wire::TaskSpan> of_agent;
    std::vector<TaskDetails::Step> steps;
  };

  Launch* find(const TaskKey&);
  Launch& add(const TaskKey&);
  void tell(const LiveChange& change) {
    if (observer_) observer_(change);
  }

  std::function<void(const LiveChange&)> observer_;
  std::function<void(const AgentId&)> connection_observer_;
  std::unordered_map<TaskKey, Launch> launches_;
  std::deque<std::pair<std::uint64_t, TaskKey>> order_;  // Oldest first.
  std::uint64_t last_number_ = 0;
  std::map<TaskState, std::uint64_t> ends_;
  // In microseconds: from the accepted offer to the committed launch, and to the running task.
  Histogram commit_times_{1000, 1'000'000};
  Histogram launch_times_{1000, 1'000'000};
};

}  // namespace cluster::master
