// Keeps several reads, or several writes, of one volume operation in flight, so that a distant
// agent does not wait a round trip for each (`wire::StepVolumeOperation::number`).
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>

#include "client/volumes/volume_backups/agents.hpp"

namespace cluster::backups {

class StepWindow {
 public:
  using Send = std::function<PendingResponse(const wire::StepVolumeOperation&)>;
  StepWindow(Send, std::size_t size_max);

  bool is_empty() const { return open_.empty(); }
  bool is_full() const { return open_.size() >= size_; }
  void send(wire::StepVolumeOperation);  // Sets the step's number.
  // Blocks until the oldest step is answered. If it is not done, all open ones are sent again.
  Result<wire::VolumeOperationStatus> await_oldest();

 private:
  struct Open {
    wire::StepVolumeOperation step;
    PendingResponse response;
    std::chrono::steady_clock::time_point sent_at;
  };

  const Send send_;
  const std::size_t size_max_;
  std::size_t size_;  // It shrinks on a slow link, where queued steps would time out.
  std::uint64_t last_number_ = 0;
  std::deque<Open> open_;
};

}  // namespace cluster::backups
