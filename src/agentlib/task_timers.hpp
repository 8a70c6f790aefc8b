// Finds the tasks for which something is due, without a look at all others.
//
// Whoever sets a time of a task calls `expect`. A time that is cleared or postponed need not be
// removed: `next` compares with the task.
#pragma once

#include <algorithm>
#include <set>
#include <utility>
#include <vector>

#include "api/model/task_key.hpp"
#include "cluster/types.hpp"

namespace cluster::agentlib {

class TaskTimers {
 public:
  void expect(const TaskKey& key, Time at) {
    if (at != time_never) times_.emplace(at, key);
  }

  // Returns when the next task is due. `due_of` returns this for a single task.
  template <class DueOf>
  Time next(DueOf due_of) {
    while (!times_.empty()) {
      const auto& [at, key] = *times_.begin();
      if (due_of(key) <= at) return at;
      times_.erase(times_.begin());
    }
    return time_never;
  }

  // Returns the tasks that may be due, sorted. Call `expect` again for those that stay.
  std::vector<TaskKey> take(Time now) {
    std::vector<TaskKey> due;
    while (!times_.empty() && times_.begin()->first <= now) {
      due.push_back(std::move(times_.extract(times_.begin()).value().second));
    }
    std::sort(due.begin(), due.end());
    due.erase(std::unique(due.begin(), due.end()), due.end());
    return due;
  }

 private:
  std::set<std::pair<Time, TaskKey>> times_;
};

}  // namespace cluster::agentlib
