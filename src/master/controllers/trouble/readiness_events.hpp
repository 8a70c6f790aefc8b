// Records when tasks fail their readiness checks, and when they pass them again. One entry is
// proposed at a time, because thousands of tasks may lose their database together.
#pragma once

#include <deque>
#include <map>
#include <unordered_set>

#include "master/control/controller.hpp"

namespace cluster::trouble {

class ReadinessEvents final : public master::Controller {
 public:
  explicit ReadinessEvents(master::ControllerContext& context) : context_(context) {}

  void on_applied(const std::vector<ClusterEvent>&) override;
  void on_report(const TaskKey&, const TaskStatus&) override;
  void reconcile(const std::string& key, const master::ControllerTurn&) override;

 private:
  struct Unready {
    bool is_starting = false;
    bool has_failed = false;
  };

  void add(const TaskKey&, const TaskStatus&, const Unready&);

  master::ControllerContext& context_;
  // These tasks have reported their readiness to this leader.
  std::unordered_set<TaskKey> reported_;
  std::map<TaskKey, Unready> unready_;
  std::deque<EventFacts> pending_;
};

}  // namespace cluster::trouble
