// The tasks of a view, as a list that can be searched without making a row for each task.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "master/operator/queries/tasks_of_view.hpp"
#include "node/gateway/web/lists/selection.hpp"

namespace cluster::gateway {

// Returns "waiting" for a task that was not launched yet.
std::string_view state_of(const operators::KnownTask&);
// Returns the jobs to which a selection of tasks is limited, sorted; none if it allows others.
std::vector<std::string> selected_jobs(const Selection&);

class TaskList {
 public:
  // Contains only tasks that the caller may view, and may omit those that the selection rules out.
  TaskList(const operators::View&, const registry::CallerRights&, const Selection&);

  std::size_t size() const { return tasks_.size(); }
  std::size_t total() const { return total_; }      // Also counts the omitted ones.
  std::size_t waiting() const { return waiting_; }  // This part of the total has no record.

  // The fields of a row; a few of them cannot be searched.
  static const std::vector<std::string_view>& columns();
  static bool is_readable(std::size_t column);
  FieldValue read(std::size_t task, std::size_t column) const;

  wire::TaskRow row(std::size_t task) const { return view_.row(tasks_[task]); }

  // Finds tasks whose row contains a text. What many tasks share is compared only once.
  class Search;

 private:
  using Task = operators::KnownTask;
  using Read = FieldValue (*)(const TaskList&, const Task&);
  struct Field {
    std::string_view column;
    Read read;
  };
  static const std::vector<Field>& fields();

  const operators::TasksOfView view_;
  std::vector<Task> tasks_;
  std::size_t total_ = 0;
  std::size_t waiting_ = 0;
};

class TaskList::Search {
 public:
  // `wanted` is in small letters. Both must outlive this object.
  Search(const TaskList& list, const std::string& wanted) : list_(list), wanted_(wanted) {}
  bool operator()(std::size_t task);

 private:
  bool is_in_agent(const Task&);
  bool is_in_framework(const Task&);
  bool is_in_job(const Task&);
  bool is_in_state(const Task&);

  const TaskList& list_;
  const std::string& wanted_;
  std::unordered_map<const std::string*, bool> agents_;  // By the address of the id's text.
  // Many tasks share these with the last one.
  const FrameworkRecord* framework_ = nullptr;
  bool is_in_framework_ = false;
  const std::string* job_ = nullptr;
  std::uint32_t stage_ = 0;
  bool is_in_job_ = false;
  const char* state_ = nullptr;
  bool is_in_state_ = false;
};

}  // namespace cluster::gateway
