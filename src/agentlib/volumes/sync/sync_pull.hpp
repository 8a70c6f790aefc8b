// Keeps a directory equal to a volume of another agent: the client of that agent's `send_changes`
// (api/wire/volume_messages.hpp), joined to a `SyncReceiver`.
//
// `connect` and `pass` block, and one thread at a time may call them. A read cannot be repeated, so
// this object is useless after a failure. A new one sends only what the copy still lacks.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <future>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>

#include "agentlib/volumes/sync/sync_receiver.hpp"
#include "api/wire/volume_messages.hpp"

namespace cluster::agentlib {

class SyncPull {
 public:
  // Sends a request to the source from any thread. The response may come on any thread.
  using OnResponse = std::function<void(Result<wire::AdminBody>)>;
  using Ask = std::function<void(wire::AdminBody, OnResponse)>;

  // Nobody else may change `copy` while this exists.
  SyncPull(Ask, std::string volume, std::string copy);
  SyncPull(const SyncPull&) = delete;
  ~SyncPull();  // Ends the source's operation.

  // Reads a scheduled backup instead of the volume. Call it before `connect`.
  void read_backup(wire::VolumePart, SyncReceiver::MayWrite);
  std::uint64_t traffic() const { return traffic_; }         // The bytes of the stream, both ways.
  const std::string& checksum() const { return checksum_; }  // Empty: the source has named none.

  Result<void> connect();  // Further calls do nothing.
  // The copy is durable afterwards. The last pass fails if a task uses the volume.
  Result<void> pass(bool is_last);

  // These two are for any thread. The source gives up after a minute without a request.
  void keep_alive(OnResponse) const;
  void cancel() { stop_.request_stop(); }

 private:
  using Response = std::shared_ptr<std::promise<Result<wire::AdminBody>>>;

  Response send(wire::AdminBody) const;
  Result<wire::AdminBody> await(const Response&) const;
  // Repeats the step until it is done. `sent` is given if it is under way already.
  Result<wire::VolumeOperationStatus> step(wire::VolumeStep, Bytes data = {},
                                           Response sent = {}) const;
  Result<void> write(Bytes) const;
  Result<void> check(std::uint64_t bytes = 0) const;

  const Ask ask_;
  const std::string volume_;
  const std::string copy_;
  const std::uint64_t operation_;
  std::optional<wire::VolumePart> backup_;
  SyncReceiver::MayWrite may_write_;
  std::uint64_t traffic_ = 0;
  std::string checksum_;
  std::stop_source stop_;
  std::atomic<bool> is_started_ = false;  // The source may have an operation.
  std::optional<SyncReceiver> receiver_;
};

}  // namespace cluster::agentlib
