#include "client/volume_backups/volume_sync.hpp"

#include <utility>

#include "api/wire/sync_words.hpp"
#include "base/bytes/byte_codec.hpp"

namespace cluster::backups {
namespace {

// Carries messages up to and including an empty one.
Result<void> carry_messages(Operation& from, Operation& to,
                            const VolumeSync::OnCarried& on_carried) {
  for (;;) {
    const auto message = from.read();
    if (!message) return message.error();
    if (auto written = to.write(*message); !written || message->empty()) return written;
    on_carried(message->size());
  }
}

}  // namespace

Result<void> VolumeSync::add(Agents& source, const Part& from, Agents& target, const Part& to,
                             std::uint64_t move, bool is_tracked) {
  using Kind = wire::VolumeOperationKind;
  auto sender = source.start(
      from, {.kind = Kind::send_changes, .parts = {{.volume = from.name}}, .move = move});
  if (!sender) return sender.error();
  if (auto measured = (*sender)->read(); !measured) return measured.error();
  auto receiver = target.start(
      to, {.kind = Kind::receive_changes,
           .parts = {{.volume = to.name, .disk_bytes = (*sender)->disk_bytes().value_or(0)}},
           .replaces = !is_tracked,
           .move = move});
  if (!receiver) return receiver.error();
  bool has_list = false;
  auto listed = carry_messages(**receiver, **sender, [&](std::uint64_t) { has_list = true; });
  if (listed && has_list) pairs_.push_back({*std::move(sender), *std::move(receiver)});
  return listed;
}

// All senders begin at once, and all receivers sync their disks at once.
Result<SyncTotals> VolumeSync::pass(bool is_last, const OnCarried& on_carried) {
  const Bytes word(is_last ? agentlib::sync_last_word : agentlib::sync_pass_word);
  Result<void> done;
  for (const Pair& pair : pairs_) {
    if (done) done = pair.sender->write(word);
    if (done) done = pair.receiver->write(word);
  }
  for (const Pair& pair : pairs_) {
    if (done) done = carry_messages(*pair.sender, *pair.receiver, on_carried);
  }
  if (!done) return done.error();
  SyncTotals totals;
  for (const Pair& pair : pairs_) {
    const auto counted = pair.sender->read();
    if (!counted) return counted.error();
    ByteReader reader(counted->view());
    totals.read_bytes += reader.number();
    totals.changed_bytes += reader.number();
    if (auto synced = pair.receiver->read(); !synced) return synced.error();
  }
  if (is_last) pairs_.clear();
  return totals;
}

}  // namespace cluster::backups
