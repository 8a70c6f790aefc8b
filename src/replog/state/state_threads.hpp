// Carries the calls of a log's state to their threads, and their results back. Node thread only.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <utility>

#include "replog/state/state_calls.hpp"
#include "runtime/host.hpp"

namespace cluster::replog {

// In the methods below, `work(StateCalls&)` runs on another thread. `done(result)` and then
// `on_done` follow on the node thread, unless this object is stopped or destroyed by then.
class StateThreads {
 public:
  StateThreads(runtime::Host& host, const LogOptions& options, std::shared_ptr<StateCalls> calls,
               std::function<void()> on_done)
      : host_(host),
        calls_(std::move(calls)),
        executor_(options.state != nullptr ? options.apply_on : host.delivery()),
        workers_(executor_ ? nullptr : host.make_queue(runtime::WorkKind::apply)),
        background_(host.make_queue(runtime::WorkKind::background)),
        on_done_(std::move(on_done)) {}
  ~StateThreads() {
    calls_->abandon();
    calls_->cancel_streams();
  }
  StateThreads(const StateThreads&) = delete;
  StateThreads& operator=(const StateThreads&) = delete;

  // These two call the state, and require that it is not busy.
  template <class F, class G>
  void call(F work, G done) {
    Callback step = exclusive(std::move(work), std::move(done));
    is_in_foreground_ = true;
    executor_ ? executor_->execute(std::move(step)) : workers_->post(std::move(step));
  }
  template <class F, class G>
  void call_in_background(F work, G done) {
    background_->post(exclusive(std::move(work), std::move(done)));
  }
  bool is_busy() const { return is_busy_; }
  void observe_begins(std::function<void()> on_begin) { on_begin_ = std::move(on_begin); }
  bool has_work() const { return open_work_ != 0 && !is_stopped_; }
  bool has_background_work() const { return open_work_ > (is_in_foreground_ ? 1 : 0); }
  std::uint64_t finished_calls() const { return finished_calls_ + calls_->answers(); }
  void replace_worker() const {
    if (workers_) workers_->replace_thread();
  }

  // Runs in parallel with the calls of the state.
  template <class F, class G>
  void run_in_background(F work, G done) {
    background_->post([&host = host_, calls = calls_, work = std::move(work),
                       go_on = continuation(std::move(done))]() mutable {
      reply(host, work(*calls), std::move(go_on));
    });
  }

  // Like `call_in_background` and `run_in_background`, for work that waits for another member.
  template <class F, class G>
  void call_waiting(F work, G done) {
    background_->post_waiting(exclusive(std::move(work), std::move(done)));
  }
  template <class F, class G>
  void run_waiting(F work, G done) {
    background_->post_waiting([&host = host_, calls = calls_, work = std::move(work),
                               go_on = continuation(std::move(done))]() mutable {
      reply(host, work(*calls), std::move(go_on));
    });
  }

  // All work on the log's snapshot files goes through this queue.
  const std::shared_ptr<runtime::WorkQueue>& background() const { return background_; }
  StateCalls& calls() const { return *calls_; }

  void stop() {
    is_stopped_ = true;
    calls_->cancel_streams();
  }
  // Returns a function for the thread that has destroyed this object. It waits for running calls,
  // which would block all logs if the node thread did it.
  std::function<void()> closer() const {
    return [calls = calls_, background = background_] {
      calls->close();
      background->finish();
      calls->drop_snapshot();
    };
  }

 private:
  template <class T, class G>
  static void reply(runtime::Host& host, T result, G go_on) {
    host.post([result = std::move(result), go_on = std::move(go_on)]() mutable {
      go_on(std::move(result));
    });
  }

  template <class G>
  auto continuation(G done) {
    open_work_ += 1;
    if (on_begin_) on_begin_();
    return lifeline_.guard([this, done = std::move(done)](auto result) mutable {
      open_work_ -= 1;
      if (!is_stopped_) done(std::move(result));
      if (!is_stopped_) on_done_();
    });
  }

  template <class F, class G>
  Callback exclusive(F work, G done) {
    CLUSTER_CHECK(!is_busy_, "the state gets one call at a time");
    is_busy_ = true;
    auto go_on = continuation([this, done = std::move(done)](auto result) mutable {
      is_busy_ = is_in_foreground_ = false;
      finished_calls_ += 1;
      done(std::move(result));
    });
    return [&host = host_, calls = calls_, work = std::move(work),
            go_on = std::move(go_on)]() mutable {
      calls->enter([&] {
        auto result = work(*calls);
        if (!calls->is_closed()) reply(host, std::move(result), std::move(go_on));
      });
    };
  }

  runtime::Host& host_;
  const std::shared_ptr<StateCalls> calls_;
  const std::shared_ptr<Executor> executor_;  // Null if `workers_` calls the state.
  const std::shared_ptr<runtime::WorkQueue> workers_;
  const std::shared_ptr<runtime::WorkQueue> background_;
  const std::function<void()> on_done_;
  bool is_busy_ = false;
  std::function<void()> on_begin_;
  bool is_in_foreground_ = false;
  int open_work_ = 0;
  std::uint64_t finished_calls_ = 0;
  bool is_stopped_ = false;
  runtime::Lifeline lifeline_;
};

}  // namespace cluster::replog
