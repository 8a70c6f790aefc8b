// Decides when to answer each GetInstances: at once, or when the instances have changed. Pure.
//
// It belongs to one term of the leading master. A new leader does not know yet how living tasks
// are, because only agents know that. So it answers when the agents of the requested instances have
// reported them, or after `settle_max`. Clients that wait for changes have a list already, so they
// get the next one only after `return_max`.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <stop_token>
#include <string>
#include <vector>

#include "master/operator/changes/instance_table.hpp"
#include "master/operator/queries/instance_rows.hpp"
#include "master/operator/request.hpp"

namespace cluster::operators {

struct InstanceLimits {
  std::size_t waiting_max = 10'000;  // Requests that wait; more are refused.
  Duration wait_max = std::chrono::seconds(60);
  Duration settle_max = std::chrono::seconds(2);
  // All living agents are back after this time: they give up a master that has been silent for five
  // seconds, and find the next one in up to two.
  Duration return_max = std::chrono::seconds(8);
  // Changes are collected for this long, so that a busy service causes few answers.
  Duration pause = std::chrono::milliseconds(50);
};

// One answer for all clients that asked for the same.
struct InstanceAnswer {
  wire::InstanceRows rows;
  std::vector<Reply> replies;
};

// True if an agent asks for what it needs to lead its tasks to services, for which it needs no
// right.
bool is_for_agent(const Caller&, const wire::GetInstances&);
// True if the request is only for routes, and the caller has the right `ingress`.
bool is_for_ingress(const ClusterState&, const Caller&, const wire::GetInstances&);

class InstanceWaits {
 public:
  // `state` must outlive this object. `now` is the beginning of the term, which no other has the
  // same `term` as.
  InstanceWaits(const ClusterState& state, Time now, InstanceLimits limits = {},
                std::uint64_t term = 1);

  // Handles a GetInstances of an identified caller, which `answer_due` answers.
  void on(Time now, Request, Reply);
  // These note which instances may have changed.
  void on(const std::vector<ClusterEvent>&);  // After each applied entry.
  void on_report(const TaskKey&);             // An agent has reported a task's status.
  // The agent may have connected from another address. Clients hear of it with the next change, or
  // when they ask again.
  void on_connection(const AgentId& agent) { table_.mark(agent); }

  // Call it when `deadline` is reached.
  std::vector<InstanceAnswer> answer_due(Time now, const InstanceSources&);
  Time deadline() const;
  // Requests that wait are not answered before `until`, because lists take much of the thread's
  // time.
  void rest(Time until) { next_round_ = std::max(next_round_, until); }

  void stop(const std::optional<Endpoint>& leader);  // Ends the term.
  std::size_t waiting() const { return waits_.size(); }

 private:
  struct Wait {
    wire::GetInstances request;
    Caller caller;
    Reply reply;
    std::stop_token cancel;
    Time until;
    bool is_new = true;
    bool has_changed = false;  // The instances may differ from the last time.
    bool is_held = false;      // Until all tasks are reported.
  };

  void mark(const JobId&);
  void mark(const std::string& service);
  void mark_all();
  // Until then the agents of the client's instances may take to report.
  Time settled_at(const Wait& wait) const {
    return std::clamp(wait.until, began_at_ + limits_.settle_max, began_at_ + limits_.return_max);
  }
  Time wake_of(const Wait& wait) const { return wait.is_held ? settled_at(wait) : wait.until; }

  const ClusterState& state_;
  const InstanceLimits limits_;
  const Time began_at_;
  std::vector<Wait> waits_;
  InstanceTable table_;
  Time next_round_ = Time::min();
};

}  // namespace cluster::operators
