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
#include <set>
#include <stop_token>
#include <string>
#include <vector>

#include "master/operator/changes/discovery_waits.hpp"
#include "master/operator/changes/instance_limits.hpp"
#include "master/operator/changes/instance_table.hpp"
#include "master/operator/queries/instance_rows.hpp"
#include "master/operator/request.hpp"

namespace cluster::operators {

// One answer for all clients that asked for the same.
struct InstanceAnswer {
  wire::InstanceRows rows;
  std::vector<Reply> replies;
};

// True if an agent asks for what it needs to lead its tasks to services, for which it needs no
// right.
bool is_for_agent(const Caller&, const wire::GetInstances&);
// True if the request asks for the topics of an agent, and the caller may have them.
bool is_for_discovery(const ClusterState&, const Caller&, const wire::GetInstances&);
// True if the request is only for routes, and the caller has the right `ingress`.
bool is_for_ingress(const ClusterState&, const Caller&, const wire::GetInstances&);
// True if the caller gets the instances of all services without the right `view`.
bool needs_no_view(const ClusterState&, const Caller&, const wire::GetInstances&);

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
  void on_connection(const AgentId&);

  // Requests with an `agent` wait there, and have their own `answer_due` and `deadline`.
  DiscoveryWaits& agents() { return agents_; }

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
  bool has_routes(const std::string& service) const;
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
  DiscoveryWaits agents_;
  std::set<std::string> routed_;  // Lists of routes depend on these services, and on new routes.
  Time next_round_ = Time::min();
};

}  // namespace cluster::operators
