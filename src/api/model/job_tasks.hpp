// The progress of the tasks of one stage of a job.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <initializer_list>
#include <iterator>
#include <optional>
#include <utility>
#include <vector>

#include "api/model/lazily_allocated.hpp"
#include "base/ref.hpp"
#include "cluster/task.hpp"
#include "cluster/types.hpp"

namespace cluster {

// A task of a batch has left this for later stages.
struct StageOutput {
  AgentId agent;  // It has the files of `TaskSettings::outputs`.
  Bytes result;   // The task wrote this to the file CLUSTER_RESULT.
  // The files have moved from these agents, which keep their copies. The latest is first.
  std::vector<AgentId> earlier{};  // Since format 12.
  // Identifies the files and the result; 0: unknown. While lost outputs are computed again, it is
  // that of the lost ones. Since format 13.
  std::uint64_t digest = 0;

  friend bool operator==(const StageOutput&, const StageOutput&) = default;
};

// Returns the latest usable agent with a copy of an output or a failure's log, or an empty id.
template <class Files, class Predicate>
AgentId usable_holder(const Files& files, Predicate is_usable) {
  if (files.agent && is_usable(files.agent)) return files.agent;
  for (const AgentId& agent : files.earlier) {
    if (is_usable(agent)) return agent;
  }
  return {};
}

// The progress of one task of a job.
struct JobTask {
  enum class State : std::uint8_t { waiting = 0, launched = 1, succeeded = 2, failed = 3 };

  State state = State::waiting;
  // The last launch had other inputs or images than the job has now, so its end does not count.
  bool is_outdated = false;    // Since format 13.
  std::uint32_t attempt = 0;   // Number of the last launch; 0 before the first.
  std::uint32_t failures = 0;  // Ends that count towards `attempts_max`.
  // Ends that do not count: the agent died, drained or could not launch the task.
  std::uint32_t losses = 0;
  TaskId task;                   // Id of the last launch.
  std::optional<TaskExit> exit;  // Result of the last end.
  WallTime ended_at{};
  // Counts the `losses` in which the task ran or may have run. Counted since format 8 of the state.
  std::uint32_t lost_runs = 0;
  // Set if the instance is not wanted any more: its task is killed, and it is not launched again
  // until it is wanted. Since format 8. In a batch, the last retry has left this task out.
  WallTime retired_at{};
  LazilyAllocated<StageOutput> output;  // Since format 9.

  friend bool operator==(const JobTask&, const JobTask&) = default;
};

inline bool is_wanted(const JobTask& task) { return task.retired_at == WallTime{}; }

// A list of tasks that may have a million entries. Equal neighbours take the space of one, and
// copies share what neither of them has changed.
class JobTasks {
 public:
  class Iterator {
   public:
    using iterator_category = std::forward_iterator_tag;
    using value_type = JobTask;
    using difference_type = std::ptrdiff_t;
    using reference = const JobTask&;
    using pointer = const JobTask*;

    Iterator() = default;
    Iterator(const JobTasks* tasks, std::size_t index) : tasks_(tasks), index_(index) {}
    reference operator*() const { return (*tasks_)[index_]; }
    pointer operator->() const { return &**this; }
    Iterator& operator++() { return ++index_, *this; }
    Iterator operator++(int) { return {tasks_, index_++}; }
    friend bool operator==(const Iterator&, const Iterator&) = default;

   private:
    const JobTasks* tasks_ = nullptr;
    std::size_t index_ = 0;
  };
  using const_iterator = Iterator;
  using value_type = JobTask;

  JobTasks() = default;
  JobTasks(std::size_t count, const JobTask& task) { append(count, task); }
  JobTasks(std::initializer_list<JobTask> tasks) {
    for (const JobTask& task : tasks) push_back(task);
  }

  std::size_t size() const { return size_; }
  bool empty() const { return size_ == 0; }
  const JobTask& operator[](std::size_t index) const {
    const Chunk& chunk = *chunks_[index / chunk_size];
    return chunk.tasks[chunk.is_uniform() ? 0 : index % chunk_size];
  }
  const JobTask& front() const { return (*this)[0]; }
  Iterator begin() const { return {this, 0}; }
  Iterator end() const { return {this, size_}; }

  // In earlier versions this list was a vector.
  operator std::vector<JobTask>() const { return {begin(), end()}; }

  void push_back(const JobTask& task) { append(1, task); }
  void append(std::size_t count, const JobTask& task) {
    for (; count > 0 && size_ % chunk_size != 0; --count) {
      Chunk& last = own(chunks_.size() - 1);
      if (last.is_uniform() && last.count > 1 && !(last.tasks.front() == task)) last.spread();
      if (last.count == 1 || !last.is_uniform()) last.tasks.push_back(task);
      ++last.count;
      last.gather(0);
      ++size_;
    }
    while (count > 0) {
      const std::size_t some = std::min(count, chunk_size);
      auto* chunk = new Chunk;
      chunk->count = static_cast<std::uint32_t>(some);
      chunk->tasks.push_back(task);
      chunks_.push_back(Ref<Chunk>::adopt(chunk));
      size_ += some;
      count -= some;
    }
  }

  // Calls `body(task)`, which may change the task.
  template <class Body>
  void change(std::size_t index, Body body) {
    Chunk& chunk = own(index / chunk_size);
    if (chunk.is_uniform()) chunk.spread();
    body(chunk.tasks[index % chunk_size]);
    chunk.gather(index % chunk_size);
  }

  // Calls `use(first, count, task)` for equal tasks in a row. A long row may come in parts.
  template <class Use>
  void for_each_run(Use use) const {
    std::size_t first = 0;
    for (const Ref<Chunk>& chunk : chunks_) {
      for (std::size_t i = 0; i < chunk->tasks.size();) {
        std::size_t end = i + 1;
        while (end < chunk->tasks.size() && is_same(chunk->tasks[end], chunk->tasks[i])) ++end;
        const std::size_t count = chunk->is_uniform() ? chunk->count : end - i;
        use(first + i, count, chunk->tasks[i]);
        i = end;
      }
      first += chunk->count;
    }
  }

  friend bool operator==(const JobTasks& a, const JobTasks& b) {
    if (a.size_ != b.size_) return false;
    for (std::size_t i = 0; i < a.chunks_.size(); ++i) {
      if (a.chunks_[i] == b.chunks_[i]) continue;
      for (std::size_t at = i * chunk_size; at < std::min(a.size_, (i + 1) * chunk_size); ++at) {
        if (!(a[at] == b[at])) return false;
      }
    }
    return true;
  }

 private:
  static constexpr std::size_t chunk_size = 256;

  // Does not read the ids, which are rarely in the processor's cache. No two instances have had the
  // same task, so only empty ids are equal.
  static bool is_same(const JobTask& a, const JobTask& b) {
    return a.task.empty() && b.task.empty() && a == b;
  }

  struct Chunk : Counted {
    std::uint32_t count = 0;
    std::vector<JobTask> tasks;  // One stands for all `count` if they are equal.

    bool is_uniform() const { return tasks.size() == 1; }
    void spread() { tasks.resize(count, JobTask(tasks.front())); }
    // Keeps one task for all if all are equal. The one at `changed` is compared first.
    void gather(std::size_t changed) {
      if (is_uniform() || !is_same(tasks[changed], tasks.front()) ||
          !is_same(tasks[(changed + 1) % tasks.size()], tasks.front()) ||
          !is_same(tasks.back(), tasks.front())) {
        return;
      }
      for (const JobTask& task : tasks) {
        if (!(task == tasks.front())) return;
      }
      tasks.resize(1);
      tasks.shrink_to_fit();
    }
    static void destroy(const Chunk* chunk) { delete chunk; }
  };

  // Returns a chunk that no copy uses.
  Chunk& own(std::size_t index) {
    Ref<Chunk>& chunk = chunks_[index];
    if (chunk.is_shared()) {
      auto* copy = new Chunk;
      copy->count = chunk->count;
      copy->tasks = chunk->tasks;
      chunk = Ref<Chunk>::adopt(copy);
    }
    return *chunk;
  }

  std::size_t size_ = 0;
  std::vector<Ref<Chunk>> chunks_;
};

}  // namespace cluster
