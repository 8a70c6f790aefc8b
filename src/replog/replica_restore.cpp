#include "replog/replica_restore.hpp"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/reasons/statement.hpp"
#include "replog/opened_log.hpp"
#include "replog/recovery/backup_restore.hpp"
#include "replog/recovery/stream_file.hpp"
#include "replog/recovery/successor_round.hpp"
#include "replog/replica_recovery.hpp"
#include "replog/state/guarded_call.hpp"
#include "replog/state/state_calls.hpp"
#include "replog/storage/directory.hpp"

namespace cluster::replog {
namespace {

constexpr std::size_t restore_check_bytes = 256u << 10;

Result<void> check_room_to_restore(const DiskSpace& space, const LogOptions& options,
                                   std::uint64_t bytes) {
  if (space.spare(options.free_bytes_min) >= bytes) return {};
  return Error{Errc::disk_full, "the backup does not fit on the disk of " + options.directory +
                                    "; free some space, or lower LogOptions::free_bytes_min"};
}

// Only the state knows how much space it needs, so the disk is watched while it reads.
class SpaceCheckedReader final : public SnapshotReader {
 public:
  SpaceCheckedReader(SnapshotReader& from, const SnapshotFiles& disk, const LogOptions& options)
      : from_(from), disk_(disk), options_(options) {}

  Result<Bytes> read(std::size_t bytes_max) override {
    if (!status_) return status_.error();
    auto bytes = from_.read(bytes_max);
    if (!bytes) status_ = bytes.error();
    unchecked_ += bytes ? bytes->size() : 0;
    if (status_ && unchecked_ >= restore_check_bytes)
      status_ = check_room_to_restore(disk_.space(), options_, std::exchange(unchecked_, 0));
    return status_ ? bytes : status_.error();
  }
  const Result<void>& status() const { return status_; }  // The state may ignore an error.

 private:
  SnapshotReader& from_;
  const SnapshotFiles& disk_;
  const LogOptions& options_;
  std::size_t unchecked_ = 0;
  Result<void> status_;
};

bool has_removed_members(const BackupHead& head) {
  return !head.members.empty() && std::ranges::max(head.members).value() > head.members.size();
}

Error error_in_backup(const std::string& path, const Error& why) {
  return reasons::reworded(why, path + ": " + why.context);
}

}  // namespace

Result<void> check_state_is_new(const LogOptions& options, const std::string& log) {
  DurableState* durable = durable_state(options);
  if (durable == nullptr) return {};
  auto stored = guarded_call([&] { return durable->checkpoint(); });
  if (!stored) return state_error("return its checkpoint", stored.error());
  if (*stored == StateCheckpoint{}) return {};
  return Error{Errc::invalid_argument,
               log + " begins anew here, but its DurableState has the entries before " +
                   to_field(stored->applied_end) + ": delete the state's files first"};
}

Result<ReplicaRestore> ReplicaRestore::check(const std::string& path, const LogOptions& options,
                                             const Endpoint& listen, LogId log) {
  auto endpoint = advertised_endpoint(options, listen);
  if (!endpoint) return std::move(endpoint).error();
  ReplicaRestore restore;
  restore.path_ = path;
  restore.options_ = options;
  restore.options_.members.clear();
  restore.options_.join.clear();
  restore.endpoint_ = *std::move(endpoint);
  restore.log_ = log;
  auto checked = complete_options(restore.options_);
  if (checked) checked = restore.read_backup();
  if (checked) checked = restore.check_state();
  if (!checked) return std::move(checked).error();
  return restore;
}

Result<void> ReplicaRestore::read_backup() {
  auto file = StreamFileReader::open(path_);
  if (!file) return std::move(file).error();
  const auto backup = check_backup(**file);
  if (!backup) return error_in_backup(path_, backup.error());
  head_ = backup->head;
  if (auto fits = check_content(path_, head_.content, options_.content); !fits) return fits;
  if (head_.snapshot) {
    StreamFileReader again(path_);
    BackupReader in(again);
    if (auto begun = in.begin(); !begun) return error_in_backup(path_, begun.error());
    BackupSnapshotReader snapshot(in, head_.snapshot->size);
    auto found = read_snapshot_head(snapshot);
    if (!found) return error_in_backup(path_, found.error());
    snapshot_head_ = *std::move(found);
  }
  const bool has_sessions =
      backup->has_proposals || snapshot_head_.content != SnapshotHead::Content::none;
  if (has_sessions ? options_.state == nullptr : head_.snapshot && !has_state(options_)) {
    return Error{Errc::invalid_argument, path_ + " holds a state: give LogOptions::state" +
                                             (has_sessions ? "" : " or state_machine")};
  }
  if (head_.snapshot || head_.first == Position(1) || !has_state(options_)) return {};
  return Error{Errc::corrupt, path_ + " has no state, and no entries before position " +
                                  to_field(head_.first) + "; use a backup from Log::backup"};
}

// An interrupted restore leaves the backup's checkpoint, or one with its fingerprint.
Result<void> ReplicaRestore::check_state() {
  auto is_new = check_state_is_new(options_, log_ ? "log " + to_field(log_) : "the log");
  if (is_new || !head_.snapshot) return is_new;
  const auto stored = guarded_call([&] { return durable_state(options_)->checkpoint(); });
  if (!stored || stored->applied_end != head_.first) return is_new;
  const auto checkpoint = decode_checkpoint(*stored);
  const Member* self = checkpoint ? checkpoint->place.configuration.find(options_.self) : nullptr;
  is_repeated_ = stored->log_state == snapshot_head_.body ||
                 (self != nullptr && self->join_secret == fingerprint());
  return is_repeated_ ? Result<void>{} : is_new;
}

std::uint64_t ReplicaRestore::fingerprint() const {
  return (head_.snapshot->size << 32) | head_.snapshot->checksum;
}

Result<void> ReplicaRestore::write(
    runtime::Host& host, const std::shared_ptr<Store>& store,
    const std::shared_ptr<SnapshotFiles>& files, const Ballot& promised,
    const std::function<Result<void>(std::uint64_t)>& check_store) const {
  StreamFileReader file(path_);
  BackupReader in(file);
  if (const auto found = in.begin(); !found || *found != head_) {
    return Error{Errc::conflict, path_ + " has changed during the restore"};
  }
  auto made = NewCluster::in_store(store, files, endpoint_, [&](std::uint64_t bytes) {
    auto fits = check_room_to_restore(files->space(), options_, bytes);
    return fits && check_store ? check_store(bytes) : fits;
  });
  made.set_state_home(state_home_of(options_));
  const auto put_snapshot = [&](const SnapshotOffered& about, SnapshotReader& from) {
    if (durable_state(options_) != nullptr) {
      return restore_state({store->identity().cluster, log_}, about, from, files);
    }
    auto fits = check_room_to_restore(files->space(), options_, about.size);
    return fits ? made.put_snapshot(about, from) : fits;
  };
  const Ballot former = std::max(ballot_of(head_.term), promised);
  const std::uint64_t round = successor_round(former.round, options_.content, host.wall_now());
  const Ballot ballot{.round = round + host.random_seed() % rounds_drawn,
                      .member = made.identity().member};
  Succession succession{.ballot = ballot, .seed = host.random_seed(), .now = host.wall_now()};
  // The members of a host's log have the ids of their hosts.
  if (!log_ && has_removed_members(head_))
    succession.ids_end = NodeId(std::ranges::max(head_.members).value() + 1);
  auto restored = restore_parts(in, head_, made, succession, put_snapshot);
  return restored ? Result<void>{} : error_in_backup(path_, restored.error());
}

Result<void> ReplicaRestore::restore_state(StateOwner owner, SnapshotOffered about,
                                           SnapshotReader& from,
                                           const std::shared_ptr<SnapshotFiles>& files) const {
  if (is_repeated_ && !check_room_to_restore(files->space(), options_, about.size)) {
    auto emptied = guarded_call([&] { return durable_state(options_)->discard_outdated_state(); });
    if (!emptied && emptied.error().code != Errc::unsupported)
      return state_error("discard its data", emptied.error());
  }
  // The log's first own entry replaces these members.
  std::vector<Member> members = about.configuration.all();
  members.front().join_secret = fingerprint();
  about.configuration = Configuration({}, std::move(members), about.configuration.ids_end());
  if (snapshot_head_.content != SnapshotHead::Content::none) {
    if (auto skipped = read_snapshot_head(from); !skipped) return std::move(skipped).error();
  }
  SpaceCheckedReader reader(from, *files, options_);
  StateCalls state(options_, owner, SessionLimits{}, std::make_shared<SnapshotShelf>(files));
  auto restored = state.restore_copy(about, snapshot_head_, reader);
  return reader.status() ? restored : reader.status();
}

}  // namespace cluster::replog
