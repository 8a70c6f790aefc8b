// Keeps the copy of a directory on the same machine up to date, for snapshots. It connects a sender
// directly to a receiver, and uses reflinks where the file system has them.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "agentlib/volumes/sync/sync_receiver.hpp"
#include "agentlib/volumes/sync/sync_sender.hpp"

namespace cluster::agentlib {

class TreeMirror final : private SyncSink {
 public:
  // Is called for each file and each written megabyte, with the space that is about to be
  // allocated. An error ends the pass.
  using Progress = SyncReceiver::MayWrite;

  TreeMirror(std::string source, std::string copy);
  TreeMirror(const TreeMirror&) = delete;

  // Makes a pass while the source may change. After a failure, this object is useless.
  Result<void> update(const Progress& progress) { return pass(progress, false); }
  // Makes the last pass. The source must not change meanwhile.
  Result<void> finish(const Progress& progress) { return pass(progress, true); }
  std::uint64_t bytes_written() const { return sender_.changed_bytes(); }  // In the latest pass.

 private:
  Result<void> pass(const Progress&, bool is_last);
  Result<void> connect();
  Result<void> add(const SyncRecord&) override;
  Result<bool> clone(const SyncRecord&, int file) override;
  Result<void> finish() override { return {}; }

  const std::string source_;
  const std::string copy_;
  Progress progress_;
  SyncSender sender_;
  std::optional<SyncReceiver> receiver_;
  std::uint64_t unreported_bytes_ = 0;
};

}  // namespace cluster::agentlib
