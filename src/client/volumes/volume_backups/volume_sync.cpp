#include "client/volumes/volume_backups/volume_sync.hpp"

#include <algorithm>
#include <atomic>
#include <utility>

#include "api/wire/sync_words.hpp"
#include "base/bytes/byte_codec.hpp"
#include "client/steps/in_parallel.hpp"

namespace cluster::backups {
namespace {

// Volumes share the messages in flight by their sizes, and each has a minimum. With 16 volumes at
// once, that stays below the 64 MiB that a connection may queue.
constexpr std::uint64_t sync_window_shared = 16;
constexpr std::uint64_t sync_window_min = 2;

// Carries messages up to and including an empty one. Yields false if `goes_on`, which gets the size
// of each, has ended that.
Result<bool> carry_messages(Operation& from, Operation& to,
                            const std::function<bool(std::uint64_t)>& goes_on) {
  for (;;) {
    const auto message = from.read();
    if (!message) return message.error();
    if (const auto written = to.write(*message); !written) return written.error();
    if (message->empty() || !goes_on(message->size())) return message->empty();
  }
}

// Yields the sender's totals once the receiver has synced its disk; nothing if it was ended early.
Result<Bytes> carry_pass(Operation& sender, Operation& receiver, bool is_last,
                         const std::function<bool(std::uint64_t)>& goes_on) {
  const Bytes word(is_last ? agentlib::sync_last_word : agentlib::sync_pass_word);
  for (Operation* end : {&sender, &receiver}) {
    if (const auto written = end->write(word); !written) return written.error();
  }
  const auto is_complete = carry_messages(sender, receiver, goes_on);
  if (!is_complete) return is_complete.error();
  if (!*is_complete) return Bytes();
  const auto synced = receiver.read();
  return synced ? sender.read() : synced;
}

}  // namespace

// Closing an operation takes a round trip.
VolumeSync::~VolumeSync() {
  static_cast<void>(calls::run_in_parallel(2 * pairs_.size(), [this](std::size_t i) {
    (i % 2 == 0 ? pairs_[i / 2].sender : pairs_[i / 2].receiver).reset();
    return Result<void>();
  }));
}

Result<void> VolumeSync::open(Agents& source, Agents& target,
                              const std::vector<SyncedVolume>& volumes, std::uint64_t move) {
  using Kind = wire::VolumeOperationKind;
  if (volumes.empty()) return {};
  pairs_.resize(volumes.size());
  const auto start_sender = [&](std::size_t i) -> Result<void> {
    const Part& from = volumes[i].from;
    auto sender = source.start(
        from, {.kind = Kind::send_changes, .parts = {{.volume = from.name}}, .move = move});
    if (!sender) return sender.error();
    if (const auto measured = (*sender)->read(); !measured) return measured.error();
    pairs_[i].name = from.name;
    pairs_[i].disk_bytes = (*sender)->disk_bytes().value_or(0);
    pairs_[i].sender = *std::move(sender);
    return {};
  };
  const auto start_receiver = [&](std::size_t i) -> Result<void> {
    const Part& to = volumes[i].to;
    auto receiver =
        target.start(to, {.kind = Kind::receive_changes,
                          .parts = {{.volume = to.name, .disk_bytes = pairs_[i].disk_bytes}},
                          .replaces = !volumes[i].is_tracked,
                          .move = move});
    if (!receiver) return receiver.error();
    pairs_[i].receiver = *std::move(receiver);
    return {};
  };
  Result<void> done = calls::run_in_parallel(volumes.size(), start_sender);
  // The first copy serves as a lock, or else two clients could each hold some of them.
  if (done) done = start_receiver(0);
  if (done)
    done = calls::run_in_parallel(volumes.size() - 1,
                                  [&](std::size_t i) { return start_receiver(i + 1); });
  return done ? exchange_lists() : done;
}

Result<void> VolumeSync::exchange_lists() {
  std::uint64_t all_bytes = 0;
  for (const Pair& pair : pairs_) all_bytes += pair.disk_bytes;
  Result<void> done = calls::run_in_parallel(pairs_.size(), [&](std::size_t i) -> Result<void> {
    Pair& pair = pairs_[i];
    const std::uint64_t share =
        sync_window_shared * pair.disk_bytes / std::max<std::uint64_t>(all_bytes, 1);
    const std::uint64_t window =
        std::max({share, sync_window_shared / pairs_.size(), sync_window_min});
    pair.sender->set_window(window);
    pair.receiver->set_window(window);
    bool has_list = false;
    const auto listed = carry_messages(*pair.receiver, *pair.sender,
                                       [&](std::uint64_t) { return has_list = true; });
    if (!listed) return listed.error();
    if (!has_list) pair = {};
    return {};
  });
  std::erase_if(pairs_, [](const Pair& pair) { return !pair.sender; });
  // The largest volume takes the longest, so it begins first.
  std::ranges::stable_sort(pairs_, std::greater(), &Pair::disk_bytes);
  return done;
}

Result<SyncTotals> VolumeSync::pass(bool is_last, const OnCarried& on_carried) {
  std::atomic<bool> has_failed{false};
  const auto goes_on = [&](std::uint64_t bytes) {
    on_carried(bytes);
    return !has_failed;
  };
  const auto done = calls::run_in_parallel(pairs_.size(), [&](std::size_t i) -> Result<void> {
    const auto counted = carry_pass(*pairs_[i].sender, *pairs_[i].receiver, is_last, goes_on);
    if (!counted) {
      has_failed = true;
      return counted.error();
    }
    pairs_[i].totals = *counted;
    return {};
  });
  if (!done) return done.error();
  SyncTotals totals;
  for (const Pair& pair : pairs_) {
    ByteReader reader(pair.totals.view());
    totals.read_bytes += reader.number();
    totals.changed_bytes += reader.number();
    const std::string losses(reader.at_end() ? ByteView() : reader.text());
    if (!losses.empty())
      totals.warnings.push_back("volume " + pair.name + " is copied without its " + losses);
  }
  return totals;
}

}  // namespace cluster::backups
