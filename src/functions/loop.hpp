// Runs the scheduler's steps where the runtime delivers, in turns that never overlap. A step may
// use all parts of the scheduler: after `close` none runs.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <utility>
#include <vector>

#include "cluster/op.hpp"
#include "runtime/host.hpp"
#include "runtime/inbox.hpp"

namespace cluster::functions {

class Loop : public std::enable_shared_from_this<Loop> {
 public:
  using Timer = std::pair<Time, std::uint64_t>;

  struct Batch {
    runtime::Inbox<Callback> steps;
    std::atomic<bool> is_due = false;
  };

  explicit Loop(runtime::Host& host) : host_(host), delivery_(host.delivery()) {}

  void open(std::function<void()> end_of_turn);
  // Runs `last` between two turns, on the calling thread.
  void close(const std::function<void()>& last);

  // Any thread may call these three.
  void soon(Callback step);
  // The steps of a batch keep their order, and may wait 2 ms for more of them: waking the threads
  // between two copies costs as much as a short call.
  void in_batch(Batch&, Callback step, bool may_wait);
  template <class T, class Step>
  void then(Op<T> op, Step step) {
    op.then([self = shared_from_this(), step = std::move(step)](Result<T> result) mutable {
      self->soon([step = std::move(step), result = std::move(result)]() mutable {
        step(std::move(result));
      });
    });
  }

  // Only steps may call these two.
  Timer after(Duration, Callback step);
  void cancel(const Timer& timer) { timers_.erase(timer); }

  Batch submissions;
  Batch results;

 private:
  void turn();
  void make_due(Batch&);
  void arm();
  static void drop(std::vector<Callback>);

  runtime::Host& host_;
  const std::shared_ptr<Executor> delivery_;
  runtime::Inbox<Callback> inbox_;
  std::atomic<bool> is_closed_ = false;

  std::mutex turn_mutex_;  // Guards the rest.
  std::function<void()> end_of_turn_;
  std::map<Timer, Callback> timers_;
  std::uint64_t timers_made_ = 0;
  Time armed_ = time_never;
  // The node thread uses the alarm.
  std::shared_ptr<std::unique_ptr<runtime::Alarm>> alarm_ =
      std::make_shared<std::unique_ptr<runtime::Alarm>>();
};

}  // namespace cluster::functions
