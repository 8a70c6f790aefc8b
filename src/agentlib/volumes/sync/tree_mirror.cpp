#include "agentlib/volumes/sync/tree_mirror.hpp"

#include <utility>

#include "agentlib/files/disk_use.hpp"
#include "agentlib/files/file_access.hpp"

namespace cluster::agentlib {

TreeMirror::TreeMirror(std::string source, std::string copy)
    : source_(std::move(source)),
      copy_(std::move(copy)),
      sender_(source_, *this, [this] { return progress_(0); }) {}

Result<void> TreeMirror::pass(const Progress& progress, bool is_last) {
  progress_ = progress;
  return with_file_access([&] {
    const Result<void> connected = receiver_ ? Result<void>() : connect();
    return connected ? sender_.pass(is_last) : connected;
  });
}

Result<void> TreeMirror::connect() {
  receiver_.emplace(
      copy_, disk_use(source_ + "/."), [this](std::uint64_t bytes) { return progress_(bytes); },
      SyncReceiverOptions{.block_size_min = sync_page_size});
  SyncWriter list([this](const Bytes& message) { return sender_.learn(message.view()); });
  return receiver_->list(list);
}

Result<void> TreeMirror::add(const SyncRecord& record) {
  unreported_bytes_ += record.data.size();
  if (unreported_bytes_ >= sync_chunk_size) {
    unreported_bytes_ = 0;
    if (auto allowed = progress_(0); !allowed) return allowed;
  }
  return receiver_->apply_record(record);
}

Result<bool> TreeMirror::clone(const SyncRecord& record, int file) {
  return receiver_->clone(record, file);
}

}  // namespace cluster::agentlib
