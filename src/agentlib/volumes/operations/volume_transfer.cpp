// The sender of moves and migrations, and the receiver to which a client carries a migration. That
// fills the copy of a move (arrivals.hpp), so the requests of moves adopt or discard it, and late
// requests have no effect.
#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <functional>
#include <utility>

#include "agentlib/files/disk_use.hpp"
#include "agentlib/files/file_access.hpp"
#include "agentlib/storage/arrival_files.hpp"
#include "agentlib/storage/identity_files.hpp"
#include "agentlib/storage/staging.hpp"
#include "agentlib/volumes/operations/backup_store.hpp"
#include "agentlib/volumes/operations/volume_procedure.hpp"
#include "agentlib/volumes/sync/sync_receiver.hpp"
#include "agentlib/volumes/sync/sync_sender.hpp"
#include "base/files/volume_names.hpp"

namespace cluster::agentlib {
namespace {

Result<void> take_messages(OperationChannel& channel,
                           const std::function<Result<void>(ByteView)>& take) {
  for (;;) {
    const auto message = channel.receive();
    if (!message) return message.error();
    if (message->empty()) return {};
    if (auto taken = take(message->view()); !taken) return taken;
  }
}

Result<void> run_passes(OperationChannel& channel,
                        const std::function<Result<void>(bool is_last)>& pass) {
  for (;;) {
    const auto word = channel.receive();
    if (!word) return word.error();
    const bool is_last = word->view() == sync_last_word;
    if (!is_last && word->view() != sync_pass_word) return damaged_sync_stream();
    if (auto done = pass(is_last); !done || is_last) return done;
  }
}

// A project may return to a volume that was moved to another disk. As in a move, its link is set
// aside. A link that no volume has used yet says where an operator wants the data, so it is
// refused.
Result<void> check_adoptable(const std::string& directory, const std::string& volume) {
  std::error_code ignored;
  const auto earlier = read_identity(directory, volume);
  const bool is_linked_copy = earlier && !earlier->id.empty() &&
                              std::filesystem::is_symlink(directory + "/" + volume, ignored);
  return is_linked_copy ? Result<void>() : check_replaceable(directory, volume);
}

Error ended_transfer() { return {Errc::conflict, "this copy of the volume was given up"}; }

}  // namespace

Result<void> VolumeProcedure::send_changes(const std::string& path, const std::string& checksum) {
  channel_.report(wire::VolumePhase::started);
  const bool is_backup = request_.kind == wire::VolumeOperationKind::send_backup;
  SyncWriter out([this](Bytes message) { return channel_.send(std::move(message)); });
  SyncSender sender(path, out, [this] { return channel_.check(); });
  sender.use_portable_owners();
  Result<void> ready = channel_.send(Bytes(checksum), disk_use(path + "/."));
  if (ready)
    ready = take_messages(channel_, [&](ByteView message) { return sender.learn(message); });
  if (!ready) return ready;
  return run_passes(channel_, [&](bool is_last) {
    Result<void> done = is_last && !is_backup ? hold_exclusively(sources_) : Result<void>();
    if (done) done = with_file_access([&] { return sender.pass(is_last); }, IdView::portable);
    if (done && is_backup) done = check_backup_exists(path);
    ByteWriter totals;
    totals.number(sender.read_bytes());
    totals.number(sender.changed_bytes());
    totals.text(sender.losses());
    return done ? channel_.send(Bytes(totals.view())) : done;
  });
}

Result<bool> VolumeProcedure::open_incoming() {
  const wire::VolumePart& part = request_.parts.front();
  const std::string copy = name_of_incoming(part.volume);
  if (auto held = hold_exclusively({copy}); !held) return held.error();
  const auto note = read_arrival_note(directory_, part.volume);
  if (!note) return note.error();
  const bool is_known = note->move == request_.move;
  if (note->move > request_.move || (is_known && note->state == ArrivalNote::State::discarded))
    return ended_transfer();
  // An operator may have removed a complete copy.
  const bool exists = ::access(path_of(copy).c_str(), F_OK) == 0;
  if (is_known &&
      note->state > (exists ? ArrivalNote::State::copying : ArrivalNote::State::complete))
    return false;
  Result<void> done = check_adoptable(directory_, part.volume);
  if (done) done = protect_from_move(directory_, part.volume, request_.move);
  if (done)
    done = may_write(part.disk_bytes - std::min(part.disk_bytes, disk_use(path_of(copy) + "/.")));
  if (done) done = write_arrival_note(directory_, part.volume, {.move = request_.move});
  if (!done) return done.error();
  return true;
}

Result<void> VolumeProcedure::receive_changes() {
  const wire::VolumePart& part = request_.parts.front();
  const auto is_open = open_incoming();
  if (!is_open) return is_open.error();
  channel_.report(wire::VolumePhase::started);
  if (!*is_open) return channel_.send({});
  const std::string copy = path_of(name_of_incoming(part.volume));
  const auto is_wanted = [&](std::uint64_t bytes) -> Result<void> {
    const auto note = read_arrival_note(directory_, part.volume);
    return note && *note == ArrivalNote{.move = request_.move} ? may_write(bytes)
                                                               : ended_transfer();
  };
  SyncWriter out([this](Bytes message) { return channel_.send(std::move(message)); });
  SyncReceiver receiver(copy, part.disk_bytes, is_wanted);
  if (auto listed = with_file_access([&] { return receiver.list(out); }); !listed) return listed;
  return run_passes(channel_, [&](bool is_last) {
    Result<void> done = take_messages(channel_, [&](ByteView message) {
      return with_file_access([&] { return receiver.apply(message); }, IdView::portable);
    });
    if (done) done = sync_staging(copy);
    if (done) done = is_wanted(0);
    // No claim of the masters will lift the stale mark that an earlier volume of this name has.
    if (done && is_last && request_.replaces) done = remove_identity(directory_, part.volume);
    if (done && is_last)
      done = write_arrival_note(directory_, part.volume,
                                {request_.move, ArrivalNote::State::complete});
    return done ? channel_.send({}) : done;
  });
}

}  // namespace cluster::agentlib
