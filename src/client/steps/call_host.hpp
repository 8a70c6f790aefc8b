// Gives blocking work the time and the cancellation of its `Call`.
#pragma once

#include <optional>
#include <stop_token>
#include <utility>

#include "client/call.hpp"
#include "client/steps/step_runner.hpp"

namespace cluster::calls {

// `Interface` may add methods to `StepHost`.
template <class Interface = StepHost>
class CallHost : public Interface {
 public:
  explicit CallHost(Call call) : call_(std::move(call)) {}

  Time now() override { return call_.host().now(); }
  Result<void> sleep(Duration time) override { return call_.sleep(time).get(); }
  std::optional<Error> ended() override { return call_.ended(); }

 private:
  const Call call_;
};

// Requests a stop when the call ends, also by its deadline, or when this object is destroyed.
class StopWithCall {
 public:
  explicit StopWithCall(const Call& call) {
    call.until(token()).sleep(Duration::max()).then([stop = stop_](const Result<void>&) mutable {
      stop.request_stop();
    });
  }
  StopWithCall(const StopWithCall&) = delete;
  StopWithCall& operator=(const StopWithCall&) = delete;
  ~StopWithCall() { stop_.request_stop(); }

  std::stop_token token() const { return stop_.get_token(); }

 private:
  std::stop_source stop_;
};

}  // namespace cluster::calls
