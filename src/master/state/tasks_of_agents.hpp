// The tasks of each agent, an index that the cluster's state keeps beside its tables
// (master/state/cluster_state.hpp). With it a new leader can start without scanning the tasks.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <string>
#include <unordered_map>
#include <utility>
#include <vector>

#include "api/model/task_key.hpp"
#include "cluster/allocator.hpp"
#include "cluster/resources.hpp"
#include "cluster/types.hpp"

namespace cluster {

// Counts the open tasks of one framework on one agent that use the same resources on the same
// account.
struct HeldResources {
  FrameworkId framework;
  Shared<Resources> resources;
  std::uint32_t tasks = 0;
  Account account{};

  friend bool operator==(const HeldResources&, const HeldResources&) = default;
};

// Sums of open tasks, for metrics. Amounts are in thousandths.
struct HeldTotals {
  std::int64_t tasks = 0;
  std::int64_t cpus = 0;
  std::int64_t mem = 0;

  void add(const HeldTotals& more) {
    tasks += more.tasks;
    cpus += more.cpus;
    mem += more.mem;
  }
};
// The key has the role of the tasks' account, which is empty for that of the framework.
using HeldByOwner = std::map<std::pair<FrameworkId, std::string>, HeldTotals>;

// The open or unacknowledged tasks of one agent, and the resources that the open ones hold.
struct TasksOfAgent {
  AgentId agent;              // Shares its text with the agent's tasks.
  std::vector<TaskKey> keys;  // Sorted.
  std::vector<HeldResources> held;
  HeldTotals totals{};

  void insert(const TaskKey& key) {
    // Tasks often arrive in key order, and a search would read keys from all over the memory.
    const bool is_last = keys.empty() || keys.back() < key;
    keys.insert(is_last ? keys.end() : std::lower_bound(keys.begin(), keys.end(), key), key);
  }
  void erase(const TaskKey& key) { keys.erase(std::lower_bound(keys.begin(), keys.end(), key)); }

 private:
  friend class TasksOfAgents;

  // `hold` records an open task, and `release` its end. `release` must get the same shared value as
  // `hold`, because the entry is found by its address.
  void hold(const FrameworkId& framework, const Shared<Resources>& what, const Account& account) {
    auto same = find(framework, what, account);
    if (same == held.end()) same = held.insert(same, {framework, what, 0, account});
    ++same->tasks;
  }
  void release(const FrameworkId& framework, const Shared<Resources>& what,
               const Account& account) {
    auto same = find(framework, what, account);
    if (--same->tasks == 0) held.erase(same);
  }

  std::vector<HeldResources>::iterator find(const FrameworkId& framework,
                                            const Shared<Resources>& what, const Account& account) {
    return std::find_if(held.begin(), held.end(), [&](const HeldResources& one) {
      return &one.resources.get() == &what.get() && one.framework == framework &&
             one.account == account;
    });
  }
};

class TasksOfAgents {
 public:
  // Returns the agent's entry for modification; creates it if necessary. The reference is valid
  // until the entry is erased.
  TasksOfAgent& at(const AgentId& agent) {
    TasksOfAgent& its = agents_[agent];
    if (!its.agent) its.agent = agent;
    return its;
  }
  void erase(const AgentId& agent, const TaskKey& key) {
    auto found = agents_.find(agent);
    found->second.erase(key);
    if (found->second.keys.empty()) agents_.erase(found);
  }

  // These call the functions of `its`, and update the totals.
  void hold(TasksOfAgent& its, const FrameworkId& framework, const Shared<Resources>& what,
            const Account& account) {
    its.hold(framework, what, account);
    count(its, {framework, account.role}, what.get(), 1);
  }
  void release(TasksOfAgent& its, const FrameworkId& framework, const Shared<Resources>& what,
               const Account& account) {
    count(its, {framework, account.role}, what.get(), -1);
    its.release(framework, what, account);
  }
  const HeldByOwner& by_owner() const { return by_owner_; }

  bool has_any(const AgentId& agent) const { return agents_.contains(agent); }
  bool all_agents(auto is_so) const {
    return std::all_of(agents_.begin(), agents_.end(),
                       [&](const auto& of) { return is_so(of.first); });
  }
  // Returns null if the agent has no tasks.
  const TasksOfAgent* find(const AgentId& agent) const {
    auto found = agents_.find(agent);
    return found == agents_.end() ? nullptr : &found->second;
  }

 private:
  void count(TasksOfAgent& its, HeldByOwner::key_type owner, const Resources& what, int tasks) {
    const HeldTotals change{tasks, tasks * what.cpus().in_thousandths(),
                            tasks * what.mem().in_thousandths()};
    its.totals.add(change);
    const auto entry = by_owner_.try_emplace(std::move(owner)).first;
    entry->second.add(change);
    if (entry->second.tasks == 0) by_owner_.erase(entry);
  }

  HeldByOwner by_owner_;
  std::unordered_map<AgentId, TasksOfAgent> agents_;  // Contains only agents with tasks.
};

}  // namespace cluster
