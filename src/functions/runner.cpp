#include "functions/runner.hpp"

#include <utility>

#include "runtime/net/threads/thread.hpp"

namespace cluster::functions {
namespace {

constexpr std::size_t sleeping_threads_max = 256;

struct RunningTurn {
  Job* job = nullptr;
  const Runner* runner = nullptr;
  bool has_ended = false;
};
thread_local RunningTurn* running_turn = nullptr;

}  // namespace

Job* Runner::current() { return running_turn != nullptr ? running_turn->job : nullptr; }

void Runner::add(std::vector<std::shared_ptr<Job>> jobs) {
  if (jobs.empty()) return;
  const std::lock_guard lock(mutex_);
  for (auto& job : jobs) slots_.add(std::move(job));
  grant();
}

bool Runner::withdraw(Job& job) {
  const std::lock_guard lock(mutex_);
  const bool was_queued = slots_.withdraw(job);
  grant();
  return was_queued;
}

void Runner::end(Job& job) {
  if (current() == &job) return void(running_turn->has_ended = true);
  {
    const std::lock_guard lock(mutex_);
    slots_.end(job);
    grant();
  }
  job.report(false);
}

void Runner::resume(std::shared_ptr<Job> job, Callback go_on) {
  std::unique_lock lock(mutex_);
  if (has_stopped_) return lock.unlock(), go_on();
  slots_.resume({.job = std::move(job), .go_on = std::move(go_on)});
  grant();
}

void Runner::pause(Job& job) {
  change([&job](Slots& slots) {
    ++job.pauses_;
    if (job.has_turn_) slots.release(job);
  });
  on_pause_();
}

void Runner::unpause(Job& job) {
  std::unique_lock lock(mutex_);
  if (job.pauses_ == 0 || --job.pauses_ > 0) return;
  std::condition_variable changed;
  bool may_go_on = false;
  const auto wake = [&] {
    may_go_on = true;
    changed.notify_one();
  };
  slots_.resume({.job = job.shared_from_this(), .go_on = wake, .has_thread = true});
  grant();
  if (!may_go_on) lock.unlock(), on_pause_(), lock.lock();  // It may need a slot that was lent.
  changed.wait(lock, [&] { return may_go_on; });
}

void Runner::put_back(Jobs followers) {
  change([&followers](Slots& slots) { slots.put_back(std::move(followers)); });
  on_pause_();
}

bool Runner::is_busy() const {
  const std::lock_guard lock(mutex_);
  return slots_.is_busy();
}

Demand Runner::demand() const {
  const std::lock_guard lock(mutex_);
  return slots_.demand();
}

Load Runner::load() const {
  const std::lock_guard lock(mutex_);
  return slots_.load();
}

void Runner::grant() {
  while (auto turn = slots_.take()) {
    if (turn->has_thread) {
      turn->go_on();
      continue;
    }
    granted_.push_back(*std::move(turn));
    if (simulate_) {
      if (!is_stopping_) simulate_();
    } else {
      find_threads();
    }
  }
}

void Runner::find_threads() {
  for (; awake_ < granted_.size(); ++awake_) {
    if (asleep_ > 0) {
      --asleep_;
      ++wake_ups_;
      has_work_.notify_one();
      continue;
    }
    const auto started =
        net::start_detached_thread("cluster-call", [self = shared_from_this()] { self->serve(); });
    if (started) {
      ++threads_;
      continue;
    }
    // A continuation waits for a thread that becomes free.
    if (!granted_.back().is_start) return;
    Job& job = *granted_.back().job;
    slots_.release(job);
    slots_.end(job);
    job.refuse(started.error());
    return granted_.pop_back();
  }
}

void Runner::serve() {
  std::unique_lock lock(mutex_);
  for (;;) {
    while (!granted_.empty()) run_next(lock);
    --awake_;
    if (is_stopping_ || asleep_ >= sleeping_threads_max) break;
    ++asleep_;
    has_work_.wait(lock, [this] { return wake_ups_ > 0 || is_stopping_; });
    if (wake_ups_ > 0) {
      --wake_ups_;
    } else {
      --asleep_;
      ++awake_;
    }
  }
  --threads_;
  has_ended_.notify_all();
}

void Runner::run_one() {
  std::unique_lock lock(mutex_);
  if (!granted_.empty()) run_next(lock);
}

void Runner::run_next(std::unique_lock<std::mutex>& lock) {
  Slots::Turn turn = std::move(granted_.front());
  granted_.pop_front();
  --awake_;
  turn.job->has_turn_ = true;
  lock.unlock();
  RunningTurn running{turn.job.get(), this};
  RunningTurn* const outer = std::exchange(running_turn, &running);
  turn.is_start ? turn.job->run() : std::exchange(turn.go_on, {})();
  running_turn = outer;
  lock.lock();
  ++awake_;
  turn.job->has_turn_ = false;
  slots_.release(*turn.job);
  if (running.has_ended) slots_.end(*turn.job);
  grant();
  const bool is_busy = slots_.is_busy();
  lock.unlock();
  running.has_ended ? turn.job->report(is_busy) : on_pause_();
  turn.job.reset();
  lock.lock();
}

void Runner::stop() {
  std::unique_lock lock(mutex_);
  is_stopping_ = true;
  while (simulate_ && !granted_.empty()) run_next(lock);
  has_work_.notify_all();
  const std::size_t own = running_turn != nullptr && running_turn->runner == this ? 1 : 0;
  has_ended_.wait(lock, [&] { return threads_ <= own; });
  has_stopped_ = true;
}

}  // namespace cluster::functions
