// The agents of a view, with what their tasks hold. Records are not copied, because there may be
// many thousands of agents, and most answers show few of them. Pure.
#pragma once

#include <list>
#include <string>
#include <unordered_map>
#include <utility>
#include <vector>

#include "api/wire/resource_messages.hpp"
#include "master/operator/queries/holdings.hpp"
#include "master/operator/queries/queries.hpp"

namespace cluster::operators {

// Adds up what agents or frameworks hold. Most tasks of one of them share the text of its id, so
// the text's address finds its sum without a comparison. The ids must outlive this object.
template <class Id>
class HoldingsById {
 public:
  void add(const Id& id, const Shared<Resources>& resources) {
    if (&id.value() != last_text_) {
      Holdings*& known = by_text_[&id.value()];
      if (known == nullptr) known = &by_id_[id];
      last_ = known;
      last_text_ = &id.value();
    }
    last_->add(resources);
  }
  const Holdings& operator[](const Id& id) { return by_id_[id]; }

 private:
  std::unordered_map<Id, Holdings> by_id_;
  std::unordered_map<const std::string*, Holdings*> by_text_;
  const std::string* last_text_ = nullptr;
  Holdings* last_ = nullptr;
};

// Summarizes a chunk of tasks. Reading these copies is far faster than visiting each record.
struct TaskHolders {
  void add(const TaskRecord& task) {
    if (!is_terminal(task.status.state))
      all.push_back({task.key.framework, task.agent, task.resources});
  }
  void add(const master::LivingTask& task) {
    if (!task.committed) all.push_back({task.key.framework, task.agent, task.resources});
  }

  struct One {
    FrameworkId framework;
    AgentId agent;
    Shared<Resources> resources;
  };
  std::vector<One> all;
};

// Calls `f(framework, agent, resources)` for each task that holds resources, including launches
// that are being committed.
template <class F>
void for_each_holder(const View& view, F f) {
  const auto visit = [&](const TaskHolders& holders) {
    for (const TaskHolders::One& one : holders.all) f(one.framework, one.agent, one.resources);
  };
  view.state.tasks.for_each_summary<TaskHolders>(visit);
  view.live.tasks.for_each_summary<TaskHolders>(visit);
}

struct AgentOfView {
  const AgentRecord* record = nullptr;
  const Holdings* held = nullptr;
  bool is_connected = false;
  const std::vector<wire::AgentProblem>* problems = nullptr;  // Null: it has none.
  const master::AgentUtilization* load = nullptr;             // Null: it has reported none.

  ResourceUtilization utilization() const {
    return load == nullptr ? ResourceUtilization() : load->shown();
  }
  // Returns what tasks hold of a resource, without reclaimed capacity.
  Scalar reserved(std::string_view name) const {
    return held->amount(name) - (load == nullptr ? Scalar() : load->reclaimed.scalar(name));
  }
};

class AgentsOfView {
 public:
  // `view` must outlive this object.
  AgentsOfView(const View& view, const registry::CallerRights&);
  AgentsOfView(const AgentsOfView&) = delete;
  AgentsOfView& operator=(const AgentsOfView&) = delete;

  const std::vector<AgentOfView>& all() const { return all_; }  // Sorted by id.
  wire::AgentRow row(const AgentOfView&) const;

 private:
  const View& view_;
  HoldingsById<AgentId> held_;
  std::vector<AgentOfView> all_;
  std::list<std::vector<wire::AgentProblem>> shared_problems_;
  std::list<AgentRecord> visible_records_;
};

}  // namespace cluster::operators
