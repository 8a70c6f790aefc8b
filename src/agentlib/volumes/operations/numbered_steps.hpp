// The open reads, or the open writes, of a volume operation whose client keeps several in flight
// (`wire::StepVolumeOperation::number`). They take effect once each, in the order of their numbers.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>

#include "agentlib/volumes/operations/operation_channel.hpp"

namespace cluster::agentlib {

class NumberedSteps {
 public:
  using Answer = std::function<void(Result<wire::AdminBody>)>;
  static constexpr std::uint32_t window = 16;

  // A step that is out of order, or beyond the window, is answered as not done.
  void add(Time now, const wire::StepVolumeOperation&, Answer);
  // Answers the steps that are possible, and all others if none has been possible for a while.
  void serve(Time now, OperationChannel&);
  void decline_all();

 private:
  struct Open {
    wire::StepVolumeOperation step;
    Answer answer;
  };

  std::deque<Open> open_;
  std::uint64_t done_ = 0;
  Time waits_since_{};
};

}  // namespace cluster::agentlib
