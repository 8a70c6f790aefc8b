// Runs jobs on threads, as the `Slots` allow. A job that blocks keeps its thread, and another one
// is started for its slot. Any thread may call.
#pragma once

#include <condition_variable>
#include <cstddef>
#include <deque>
#include <functional>
#include <memory>
#include <mutex>
#include <vector>

#include "functions/slots.hpp"

namespace cluster::functions {

class Runner : public std::enable_shared_from_this<Runner> {
 public:
  // `on_pause` is called when a job has freed its slots without ending. With `simulate` there are
  // no threads: it is asked to call `run_one` later.
  Runner(Slots slots, std::function<void()> on_pause, std::function<void()> simulate)
      : slots_(std::move(slots)), on_pause_(std::move(on_pause)), simulate_(std::move(simulate)) {}

  static Job* current();  // The job whose turn the calling thread runs, or null.

  void add(std::vector<std::shared_ptr<Job>>);
  bool withdraw(Job&);
  void end(Job&);
  void resume(std::shared_ptr<Job>, Callback go_on);
  // Frees the slots of a job that has a thread. The last `unpause` blocks until it has them again.
  void pause(Job&);
  void unpause(Job&);
  // Calls `use(Slots&)`, and starts what can start then.
  template <class Use>
  void change(Use use) {
    const std::lock_guard lock(mutex_);
    use(slots_);
    grant();
  }

  void put_back(Jobs followers);

  bool is_busy() const;
  Load load() const;
  Demand demand() const;
  void run_one();
  void stop();  // Returns when all turns have ended.

 private:
  void serve();
  void run_next(std::unique_lock<std::mutex>&);
  void grant();
  void find_threads();

  mutable std::mutex mutex_;
  Slots slots_;
  const std::function<void()> on_pause_;
  const std::function<void()> simulate_;
  std::deque<Slots::Turn> granted_;
  std::condition_variable has_work_;
  std::condition_variable has_ended_;
  std::size_t threads_ = 0;
  std::size_t awake_ = 0;  // Threads that will look at `granted_`.
  std::size_t asleep_ = 0;
  std::size_t wake_ups_ = 0;
  bool is_stopping_ = false;
  bool has_stopped_ = false;
};

}  // namespace cluster::functions
