// Connects the thread of a volume operation, which blocks, with the node thread, which serves its
// client (api/wire/volume_messages.hpp).
#pragma once

#include <condition_variable>
#include <cstdint>
#include <deque>
#include <functional>
#include <mutex>
#include <optional>
#include <string>
#include <utility>

#include "api/wire/volume_messages.hpp"
#include "cluster/result.hpp"

namespace cluster::agentlib {

class OperationChannel {
 public:
  // `on_change` is called on the operation's thread when a step may have become possible.
  explicit OperationChannel(std::function<void()> on_change) : on_change_(std::move(on_change)) {}

  // These are for the node thread. `serve` returns nothing while the step has to wait.
  std::optional<Result<wire::VolumeOperationStatus>> serve(const wire::StepVolumeOperation&);
  void cancel();     // Has no effect once the client has committed.
  void shut_down();  // Cancels in any case.
  bool has_ended() const;

  // These are for the operation's thread, and fail once it is cancelled.
  Result<void> check() const;
  // Reports a phase, and waits until the client allows the next one.
  Result<void> reach(wire::VolumePhase, std::optional<Duration> patience = std::nullopt);
  void report(wire::VolumePhase);
  Result<void> send(Bytes data, std::uint64_t disk_bytes = 0);
  Result<Bytes> receive();
  void print(ByteView output, ByteView error);
  void end(Result<void>);
  bool is_shut_down() const;

 private:
  // These need the lock.
  bool try_step(const wire::StepVolumeOperation&, wire::VolumeOperationStatus&);
  void detach();
  Result<void> state() const;

  const std::function<void()> on_change_;
  mutable std::mutex mutex_;  // Guards everything below.
  std::condition_variable changed_;
  wire::VolumePhase allowed_ = wire::VolumePhase::started;
  std::optional<wire::VolumePhase> reached_;
  std::deque<Bytes> incoming_;
  std::deque<wire::VolumeOperationStatus> outgoing_;
  std::string output_;
  std::string error_;
  std::optional<Result<void>> result_;
  bool has_client_ = true;
  bool is_cancelled_ = false;
  bool is_shut_down_ = false;
};

}  // namespace cluster::agentlib
