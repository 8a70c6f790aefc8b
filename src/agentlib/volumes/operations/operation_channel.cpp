#include "agentlib/volumes/operations/operation_channel.hpp"

#include <algorithm>

#include "base/check.hpp"

namespace cluster::agentlib {
namespace {

constexpr std::size_t channel_chunks_max = 4;
constexpr std::size_t channel_text_max = 256 << 10;

}  // namespace

std::optional<Result<wire::VolumeOperationStatus>> OperationChannel::serve(
    const wire::StepVolumeOperation& request) {
  const std::lock_guard lock(mutex_);
  wire::VolumeOperationStatus status;
  const bool has_text = !output_.empty() || !error_.empty();
  if (result_ && !*result_) {
    if (!has_text) return result_->error();
  } else {
    status.is_done = try_step(request, status);
    changed_.notify_all();
  }
  if (!status.is_done && !has_text) return std::nullopt;
  status.output = Bytes(std::exchange(output_, {}));
  status.error = Bytes(std::exchange(error_, {}));
  return status;
}

bool OperationChannel::try_step(const wire::StepVolumeOperation& request,
                                wire::VolumeOperationStatus& status) {
  switch (request.step) {
    case wire::VolumeStep::keep_alive: break;
    case wire::VolumeStep::advance:
      allowed_ = std::max(allowed_, request.phase);
      return reached_ >= request.phase;
    case wire::VolumeStep::read:
      if (outgoing_.empty()) return false;
      status = std::move(outgoing_.front());
      outgoing_.pop_front();
      break;
    case wire::VolumeStep::write:
      if (incoming_.size() >= channel_chunks_max) return false;
      incoming_.push_back(request.data);
      break;
    case wire::VolumeStep::close: detach(); return result_.has_value();
  }
  return true;
}

void OperationChannel::detach() {
  has_client_ = false;
  const bool is_committed =
      allowed_ == wire::VolumePhase::finished && reached_ >= wire::VolumePhase::prepared;
  if (!is_committed) is_cancelled_ = true;
  changed_.notify_all();
}

void OperationChannel::cancel() {
  const std::lock_guard lock(mutex_);
  detach();
}

void OperationChannel::shut_down() {
  const std::lock_guard lock(mutex_);
  is_shut_down_ = is_cancelled_ = true;
  detach();
}

bool OperationChannel::has_ended() const {
  const std::lock_guard lock(mutex_);
  return result_.has_value();
}

bool OperationChannel::is_shut_down() const {
  const std::lock_guard lock(mutex_);
  return is_shut_down_;
}

Result<void> OperationChannel::state() const {
  if (!is_cancelled_) return {};
  return Error{Errc::cancelled, is_shut_down_ ? "the agent is stopping" : "its client has left"};
}

Result<void> OperationChannel::check() const {
  const std::lock_guard lock(mutex_);
  return state();
}

void OperationChannel::report(wire::VolumePhase phase) {
  const std::lock_guard lock(mutex_);
  CLUSTER_CHECK(reached_ <= phase, "an operation never returns to an earlier phase");
  reached_ = phase;
  on_change_();
}

Result<void> OperationChannel::reach(wire::VolumePhase phase, std::optional<Duration> patience) {
  report(phase);
  std::unique_lock lock(mutex_);
  const auto may_continue = [&] { return is_cancelled_ || allowed_ > phase; };
  if (patience && !changed_.wait_for(lock, *patience, may_continue)) {
    return Error{Errc::timed_out, "the client or another agent was too slow; try again"};
  }
  changed_.wait(lock, may_continue);
  return state();
}

Result<void> OperationChannel::send(Bytes data, std::uint64_t disk_bytes) {
  std::unique_lock lock(mutex_);
  changed_.wait(lock, [&] { return !has_client_ || outgoing_.size() < channel_chunks_max; });
  if (!has_client_) is_cancelled_ = true;
  outgoing_.push_back({.data = std::move(data), .disk_bytes = disk_bytes});
  on_change_();
  return state();
}

Result<Bytes> OperationChannel::receive() {
  std::unique_lock lock(mutex_);
  changed_.wait(lock, [&] { return is_cancelled_ || !incoming_.empty(); });
  if (is_cancelled_) return state().error();
  Bytes data = std::move(incoming_.front());
  incoming_.pop_front();
  on_change_();
  return data;
}

void OperationChannel::print(ByteView output, ByteView error) {
  std::unique_lock lock(mutex_);
  changed_.wait(lock,
                [&] { return !has_client_ || output_.size() + error_.size() < channel_text_max; });
  if (!has_client_) return;
  output_ += output;
  error_ += error;
  on_change_();
}

void OperationChannel::end(Result<void> result) {
  const std::lock_guard lock(mutex_);
  CLUSTER_CHECK(!result_, "an operation ends once");
  if (result) reached_ = wire::VolumePhase::finished;
  result_ = std::move(result);
  on_change_();
}

}  // namespace cluster::agentlib
