// Holds requests back while this master's grants and tokens may be outdated: after its start, and
// after the leader has changed or was lost. An old state may lack a revocation.
// Node thread only.
#pragma once

#include <deque>
#include <functional>
#include <vector>

#include "cluster/log.hpp"
#include "cluster/result.hpp"
#include "runtime/host.hpp"

namespace cluster::operators {

class CatchUpGate {
 public:
  CatchUpGate(runtime::Host&, Log&);

  // True until the first attempt to catch up has ended, which takes five seconds without a leader.
  bool is_starting() const { return is_starting_; }
  // Calls `then` as soon as `is_starting` is false. For what must work without a leader.
  void after_start(std::function<void()> then);

  // True if the state has caught up with the present leader.
  bool has_caught_up() const { return has_caught_up_; }
  // Waits up to five seconds until the state has caught up. Calls end in their order. After a
  // failure, another master may be able to answer.
  void catch_up(std::function<void(const Result<void>&)> then);

 private:
  struct Waiter {
    Time until;
    std::function<void(const Result<void>&)> then;
  };

  void ask_log();
  void on_answer(const Result<Position>&);

  runtime::Host& host_;
  Log& log_;
  bool is_starting_ = true;
  bool has_caught_up_ = false;
  bool is_asking_ = false;
  std::vector<std::function<void()>> after_start_;
  std::deque<Waiter> waiters_;
  runtime::Lifeline lifeline_;
};

}  // namespace cluster::operators
