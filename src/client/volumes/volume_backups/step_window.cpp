#include "client/volumes/volume_backups/step_window.hpp"

#include <algorithm>
#include <utility>

#include "base/check.hpp"

namespace cluster::backups {
namespace {

constexpr std::size_t step_window_min = 3;  // A small pass has so many messages.
constexpr std::chrono::seconds slow_step_time{5};

}  // namespace

StepWindow::StepWindow(Send send_step, std::size_t size_max)
    : send_(std::move(send_step)), size_max_(size_max), size_(std::min(size_max, step_window_min)) {
  CLUSTER_CHECK(size_max > 0, "a window has room for a step");
}

void StepWindow::send(wire::StepVolumeOperation step) {
  step.number = ++last_number_;
  open_.push_back({step, send_(step), std::chrono::steady_clock::now()});
}

Result<wire::VolumeOperationStatus> StepWindow::await_oldest() {
  CLUSTER_CHECK(!is_empty(), "only a step that was sent is awaited");
  auto status = admin::expect<wire::VolumeOperationStatus>(open_.front().response());
  if (!status) return status;
  const auto now = std::chrono::steady_clock::now();
  if (status->is_done) {
    const bool is_slow = now - open_.front().sent_at > slow_step_time;
    size_ = std::min(size_max_, is_slow ? std::max(size_ - 1, step_window_min) : size_ + 1);
    open_.pop_front();
    return status;
  }
  // A later step that is still under way could otherwise take effect beside its repetition.
  for (std::size_t i = 1; i < open_.size(); ++i) {
    if (const auto declined = open_[i].response(); !declined) return declined.error();
  }
  for (Open& one : open_) {
    one.response = send_(one.step);
    one.sent_at = now;
  }
  return status;
}

}  // namespace cluster::backups
