// Lets coroutines wait for a change that other code makes. Only the node thread uses it.
#pragma once

#include <stop_token>
#include <utility>

#include "client/call.hpp"

namespace cluster::calls {

class Notifier {
 public:
  // Completes at the next `notify`, or after `limit`. Fails only if the call has ended.
  Op<void> wait(Call, Duration limit = std::chrono::hours(1)) const;
  void notify() { std::exchange(stop_, std::stop_source()).request_stop(); }

 private:
  std::stop_source stop_;
};

}  // namespace cluster::calls
