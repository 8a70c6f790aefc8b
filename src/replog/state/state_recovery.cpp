#include "replog/state/state_recovery.hpp"

#include <algorithm>
#include <string>
#include <utility>

#include "replog/copy/transfer_directory.hpp"
#include "replog/recovery/new_cluster.hpp"
#include "replog/state/guarded_call.hpp"
#include "replog/state/state_calls.hpp"

namespace cluster::replog {
namespace {

std::string owner_name(const StateOwner& owner) {
  return (owner.log ? "log " + to_field(owner.log) : "the log") + " of cluster " +
         to_field(owner.cluster);
}

struct StateRecovery {
  const LogOptions& options;
  const Identity& identity;
  const StateOwner owner;
  const Recovered& recovered;
  DriverSnapshots& found;

  Result<void> in_memory() {
    if (auto listed = take(found.files->recover()); !listed) return listed;
    if (snapshot_end() >= recovered.kept_from) return {};
    // The files stay until a fetched snapshot replaces them.
    const ReplicaRecord& record = recovered.configuration.record();
    if (has_other_copy() && (!record.exists() || record.state == StateHome::snapshots)) {
      found.sound.clear();
      return {};
    }
    return Error{
        Errc::corrupt,
        "the log is kept from position " + to_field(recovered.kept_from) +
            " on, and the newest sound snapshot in " + options.directory +
            "/snapshots reaches only to " + to_field(snapshot_end()) +
            (record.state == StateHome::snapshots
                 ? "; no other member has a copy, so put the snapshot back, or restore a backup"
                 : "; open the log with the kind of state that it had, such as a DurableState, or "
                   "replace this member")};
  }

  Result<void> on_disk(DurableState& state) {
    auto stored = guarded_call([&] { return state.checkpoint(); });
    auto transfer = TransferDirectory::open(state, owner, options.free_bytes_min);
    if (!transfer) return state_error("name its transfer directory", transfer.error());
    found.transfer = *std::move(transfer);
    if (found.files->is_state_incomplete()) return after_broken_copy(stored);
    if (!stored) return state_error("return its checkpoint", stored.error());
    if (auto listed = take(found.files->recover_unread()); !listed) return listed;
    if (*stored != StateCheckpoint{}) {
      auto checkpoint = decode_checkpoint(*stored);
      if (!checkpoint) return std::move(checkpoint).error();
      if (auto owned = check_owner(*checkpoint); !owned && !is_just_restored(*stored)) return owned;
      auto sessions = guarded_call([&] {
        return SessionTable::decode(checkpoint->sessions.view(), {}, state.as_session_store());
      });
      if (!sessions) return state_error("return its sessions", sessions.error());
      found.sessions = *std::move(sessions);
      found.checkpoint = *std::move(checkpoint);
    }
    const Position applied_end = std::max(stored->applied_end, Position(1));
    // Only a snapshot that is going to be restored is verified.
    if (snapshot_end() > applied_end) {
      if (auto listed = take(found.files->recover()); !listed) return listed;
    }
    std::erase_if(found.sound, [&](const auto& one) { return one.end < recovered.kept_from; });
    if (std::max(applied_end, snapshot_end()) >= recovered.kept_from || has_other_copy()) return {};
    return Error{Errc::corrupt, "the log is kept from position " + to_field(recovered.kept_from) +
                                    " on, the state reaches only to " + to_field(applied_end) +
                                    ", and no other member has a copy; put the state's newest "
                                    "files back, or restore a backup"};
  }

  // The checkpoint says nothing about the data, but another log's state must not be overwritten.
  Result<void> after_broken_copy(const Result<StateCheckpoint>& stored) {
    if (const auto checkpoint = decode_checkpoint(stored ? *stored : StateCheckpoint{})) {
      if (auto owned = check_owner(*checkpoint); !owned) return owned;
    }
    if (auto listed = take(found.files->recover()); !listed) return listed;
    std::erase_if(found.sound, [&](const auto& one) { return one.end < recovered.kept_from; });
    if (!found.sound.empty() || has_other_copy() || recovered.configuration.is_empty()) return {};
    return Error{Errc::corrupt,
                 "a copy into this state was interrupted, and there is no other member; recover "
                 "another member or restore a backup, or put a complete state in place and delete "
                 "snapshots/state.incomplete"};
  }

  Result<void> check_owner(const Checkpoint& checkpoint) const {
    auto foreign = [](const std::string& whose) {
      return Error{Errc::wrong_cluster, "the state belongs to " + whose +
                                            "; open the log with its own state, or an empty one"};
    };
    if (checkpoint.owner != owner) {
      if (is_forced_from(checkpoint)) return {};
      return foreign(owner_name(checkpoint.owner) + ", not to " + owner_name(owner));
    }
    const Member* self = checkpoint.place.configuration.find(identity.member);
    const bool is_founder = !options.members.empty() && !recovered.configuration.since();
    if (is_founder && self != nullptr && self->incarnation != 0 &&
        self->incarnation != identity.incarnation) {
      return foreign("an earlier log whose directory is gone");
    }
    return {};
  }

  // The process may have died between restoring another log's backup and the next commit.
  bool is_just_restored(const StateCheckpoint& stored) const {
    if (found.sound.empty() || snapshot_end() != stored.applied_end) return false;
    auto reader = found.files->open(found.sound.front().id);
    if (!reader) return false;
    auto head = read_snapshot_head(**reader);
    return head && head->body == stored.log_state;
  }

  // `force_new_cluster` gives a member's log another cluster id, but cannot tell the state. It
  // leaves that member alone, with a ballot far beyond the old ones.
  bool is_forced_from(const Checkpoint& checkpoint) const {
    const StatePlace& place = checkpoint.place;
    return !owner.log && !checkpoint.owner.log && place.configuration.has(identity.member) &&
           recovered.configuration.ids() == std::vector{identity.member} &&
           place.end <= recovered.configuration.since().next() &&
           recovered.promised >= ballot_beyond(ballot_of(place.term).round, identity.member);
  }

  bool has_other_copy() const { return recovered.configuration.has_data_beside(identity.member); }

  Result<void> take(Result<std::vector<SnapshotOffered>> listed) {
    if (!listed) return std::move(listed).error();
    found.sound = *std::move(listed);
    return {};
  }

  Position snapshot_end() const {
    return found.sound.empty() ? Position(1) : found.sound.front().end;
  }
};

}  // namespace

Result<DriverSnapshots> recover_state(const LogOptions& options, const Identity& identity,
                                      LogId log, const Recovered& recovered,
                                      std::shared_ptr<SnapshotFiles> files) {
  DriverSnapshots found{.files = std::move(files)};
  if (recovered.configuration.is_witness(identity.member)) return found;  // It has no state.
  if (recovered.configuration.record().was_witness) return found;
  // A removed witness is in no configuration, but its entries still lack their payloads.
  const auto is_omitted = [](const LogEntry& entry) { return entry.value.is_payload_omitted; };
  if (std::ranges::any_of(recovered.entries, is_omitted)) return found;
  StateRecovery recovery{options, identity, {identity.cluster, log}, recovered, found};
  DurableState* durable = durable_state(options);
  auto done = durable != nullptr ? recovery.on_disk(*durable) : recovery.in_memory();
  if (done) return found;
  return Error{done.error().code, options.directory + ": " + done.error().context};
}

}  // namespace cluster::replog
