// A simulated thread for `LogOptions::apply_on`, which makes the calls of a state slow or hang.
#pragma once

#include <algorithm>
#include <chrono>
#include <memory>
#include <utility>

#include "base/check.hpp"
#include "cluster/op.hpp"
#include "runtime/host.hpp"

namespace cluster::sim {

class StateThread final : public Executor {
 public:
  static constexpr Duration forever = Duration::max();

  explicit StateThread(runtime::Host& host)
      : host_(host), alarm_(host.make_alarm([this] { on_wake(); })) {}

  void set_delay(Duration delay) { delay_ = delay; }  // Each call takes this long.
  // Returns for how long the present call has run, not counting pauses of the process.
  Duration waited() const { return waited_; }

  void execute(Callback call) override {
    CLUSTER_CHECK(!call_, "a state gets one call at a time");
    call_ = std::move(call);
    wait();
  }
  bool is_current() const override { return false; }

 private:
  void wait() {
    step_ = std::min<Duration>(delay_ - waited_, std::chrono::milliseconds(50));
    alarm_->set(host_.now() + step_);
  }
  void on_wake() {
    waited_ += step_;
    if (waited_ < delay_) return wait();
    waited_ = Duration::zero();
    std::exchange(call_, {})();
  }

  runtime::Host& host_;
  const std::unique_ptr<runtime::Alarm> alarm_;
  Callback call_;
  Duration delay_{};
  Duration step_{};
  Duration waited_{};
};

}  // namespace cluster::sim
