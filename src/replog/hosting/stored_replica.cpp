#include "replog/hosting/stored_replica.hpp"

#include <algorithm>
#include <utility>

#include "cluster/text.hpp"
#include "replog/opened_log.hpp"
#include "replog/recovery/backup_restore.hpp"
#include "replog/recovery/stream_file.hpp"
#include "replog/state/guarded_call.hpp"
#include "replog/state/state_calls.hpp"
#include "replog/storage/disks.hpp"

namespace cluster::replog {
namespace {

Result<Endpoint> advertised_endpoint(const LogOptions& options, const Endpoint& otherwise) {
  for (const Peer& peer : options.members) {
    if (peer.id == options.self) return peer.endpoint;
  }
  if (!is_wildcard_host(otherwise.host)) return otherwise;
  return Error{Errc::invalid_argument,
               "the host listens on all addresses: name its endpoint in LogOptions::members"};
}

// Everything before `end` is known to be chosen.
struct ChosenPrefix {
  Position end;
  std::uint64_t term = 0;
};

// The state may be ahead of the journal, whose entries in between need not be the chosen ones.
Result<ChosenPrefix> chosen_prefix(const OpenedLog& opened, const LogOptions& options) {
  ChosenPrefix applied{Position(1)};
  if (const auto& checkpoint = opened.snapshots.checkpoint) {
    auto synced = guarded_call([&] { return durable_state(options)->sync(); });
    if (!synced) return state_error("sync", synced.error());
    applied = {checkpoint->place.end, checkpoint->place.term};
  }
  for (const SnapshotOffered& snapshot : opened.snapshots.sound) {
    if (snapshot.end > applied.end) applied = {snapshot.end, snapshot.term};
  }
  const Recovered& had = opened.recovered;
  if (has_state(options) && applied.end < had.kept_from) {
    return Error{
        Errc::corrupt,
        options.directory + ": the state ends before the first kept entry; use another member"};
  }
  if (applied.end > had.chosen_end) return applied;
  return ChosenPrefix{had.chosen_end, had.chosen_term};
}

}  // namespace

StoredReplica::StoredReplica(runtime::Host& host, SharedStore& store,
                             const std::string& host_directory, LogId log)
    : host_(host),
      store_(store),
      log_(log),
      directory_(host_directory + "/log-" + std::to_string(log.value())) {}

Result<void> StoredReplica::remove() {
  return store_.state_of(log_) ? begin_generation() : remove_files();
}

Result<void> StoredReplica::clean_up() {
  const LogState found = state();
  const bool is_empty = found == LogState{.promised = found.promised, .mark = found.mark};
  return is_empty ? remove_files() : begin_generation();
}

Result<void> StoredReplica::revive(const LogOptions& options) {
  if (!state().mark.is_removed) return {};
  if (options.members.empty() && options.join.empty()) {
    return Error{
        Errc::invalid_argument,
        name() +
            " was removed here: give LogOptions::members to found it again, or join to join it"};
  }
  auto done = check_state_is_new(options);
  if (done) done = clean_up();
  return done ? mark_present() : done;
}

Result<void> StoredReplica::restore(const std::string& path, const LogOptions& options,
                                    const Endpoint& listen) {
  if (exists()) {
    return Error{Errc::already_exists, name() + " is on this host: remove it, or use another id"};
  }
  auto endpoint = advertised_endpoint(options, listen);
  if (!endpoint) return std::move(endpoint).error();
  if (auto is_new = check_state_is_new(options); !is_new) return is_new;
  auto file = StreamFileReader::open(path);
  if (!file) return std::move(file).error();
  BackupReader in(**file);
  auto head = in.begin();
  if (!head) return Error{head.error().code, path + ": " + head.error().context};
  if (auto fits = check_content(path, head->content, options.content); !fits) return fits;
  if (head->snapshot && !has_state(options)) {
    return Error{Errc::invalid_argument,
                 path + " holds a state: give LogOptions::state or state_machine"};
  }
  if (!head->snapshot && head->first > Position(1) && has_state(options)) {
    return Error{Errc::corrupt, path + " has no state, and no entries before position " +
                                    to_field(head->first) + "; use a backup from Log::backup"};
  }

  // The replica counts as removed until all of it is durable.
  if (auto begun = begin_generation(); !begun) return begun;
  auto snapshots = open_snapshots();
  if (!snapshots) return std::move(snapshots).error();
  auto made = NewCluster::in_store(store_.store_of(log_), *std::move(snapshots), *endpoint,
                                   [this](std::uint64_t bytes) { return check_space(bytes); });
  auto restored = restore_parts(in, *head, made, state().promised, host_.random_seed());
  if (restored) return mark_present();
  static_cast<void>(clean_up());  // The next start repeats it.
  return Error{restored.error().code, path + ": " + restored.error().context};
}

Result<void> StoredReplica::recover(LogOptions options, const Endpoint& listen) {
  if (!exists()) return Error{Errc::not_found, name() + " has no replica on this host"};
  auto opened = recover_log(host_, store_.store_of(log_), options, shared_window_bytes, log_);
  if (!opened) return std::move(opened).error();
  const Recovered& had = opened->recovered;
  auto sound = check_source(directory_, *opened->store, had, has_state(options));
  if (!sound) return sound;
  const Member* former = had.configuration.find(options.self);
  auto endpoint =
      former != nullptr ? Result<Endpoint>(former->endpoint) : advertised_endpoint(options, listen);
  if (!endpoint) return std::move(endpoint).error();

  auto prefix = chosen_prefix(*opened, options);
  if (!prefix) return std::move(prefix).error();
  const ChosenPrefix& chosen = *prefix;
  const Ballot ballot =
      ballot_beyond(std::max(had.promised, ballot_of(chosen.term)).round, options.self);
  auto open = settle_open({{options.self, had.entries}}, chosen.end, chosen.term, ballot);
  if (!open) return std::move(open).error();

  ReplicaMark mark = state().mark;
  mark.incarnation = host_.random_seed() | 1;
  const Member self{.id = options.self, .incarnation = mark.incarnation, .endpoint = *endpoint};
  const Configuration members(open->end, {self}, had.configuration.ids_end());
  open->entries.push_back({open->end, ballot, {Kind::config, encode(members), term_of(ballot)}});
  std::vector<Change> changes{SetPromise{ballot}, SetConfiguration{members}};
  if (chosen.end > had.chosen_end) changes.push_back(TruncatePrefix{chosen.end, chosen.term});
  for (LogEntry& entry : open->entries) changes.push_back(PutEntry{std::move(entry)});
  changes.push_back(SetChosenEnd{open->end.next(), term_of(ballot)});
  return store_.commit_mark(log_, mark, changes);
}

bool StoredReplica::exists() const { return std::ranges::binary_search(store_.logs(), log_); }

Result<void> StoredReplica::begin_generation() {
  const ReplicaMark next{.generation = state().mark.generation + 1,
                         .incarnation = host_.random_seed() | 1,
                         .is_removed = true};
  auto committed = store_.commit_mark(log_, next);
  return committed ? remove_files() : committed;
}

Result<void> StoredReplica::mark_present() {
  ReplicaMark mark = state().mark;
  mark.is_removed = false;
  return store_.commit_mark(log_, mark);
}

Result<void> StoredReplica::remove_files() {
  if (host_.disks() == nullptr) return remove_directory(directory_);
  auto snapshots = open_snapshots();
  if (!snapshots) return std::move(snapshots).error();
  (*snapshots)->keep_newest(0, {});
  return (*snapshots)->mark_state_incomplete(false);
}

Result<std::unique_ptr<SnapshotFiles>> StoredReplica::open_snapshots() {
  const std::string path = directory_ + "/snapshots";
  return host_.disks() != nullptr ? host_.disks()->open_snapshots(path) : open_snapshot_files(path);
}

Result<void> StoredReplica::check_state_is_new(const LogOptions& options) const {
  DurableState* durable = durable_state(options);
  if (durable == nullptr) return {};
  auto stored = guarded_call([&] { return durable->checkpoint(); });
  if (!stored) return state_error("return its checkpoint", stored.error());
  if (*stored == StateCheckpoint{}) return {};
  return Error{Errc::invalid_argument,
               name() + " begins anew here, but its DurableState has the entries before " +
                   to_field(stored->applied_end) + ": delete the state's files first"};
}

// A full store would stop all logs.
Result<void> StoredReplica::check_space(std::uint64_t bytes) const {
  if (store_.has_room_for(bytes)) return {};
  return Error{Errc::disk_full, "the entries do not fit: raise LogHostOptions::store_bytes_max"};
}

}  // namespace cluster::replog
