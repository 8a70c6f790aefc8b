#include "replog/recovery/new_cluster.hpp"

#include <algorithm>
#include <iterator>
#include <limits>
#include <utility>

#include "base/random.hpp"
#include "formats/log_directory/unrecorded_replica.hpp"
#include "replog/journal/stores.hpp"
#include "replog/protocol/preparation.hpp"
#include "replog/recovery/inspection.hpp"
#include "replog/recovery/revision_floor.hpp"
#include "replog/storage/directory.hpp"

namespace cluster::replog {
namespace {

constexpr std::size_t read_at_once = 8u << 20;

// A newcomer is told its members before it has the entries that lead to them.
bool lacks_own_admission(const Store& store, const Recovered& recovered) {
  const Configuration& members = recovered.configuration;
  const Position end = recovered.chosen_end;
  if (end > members.since() || !members.has(store.identity().member)) return false;
  const auto next = store.read(end, end.next(), 1);
  return next && next->entries.empty() && !next->damaged;
}

}  // namespace

Position first_missed(const std::vector<LogEntry>& entries, Position at, std::uint64_t term) {
  for (const LogEntry& entry : entries) {
    if (entry.position < at) continue;
    const Value& value = entry.value;
    const bool may_follow = term == 0 || value.term == 0 || value.term == term ||
                            (value.term > term && !is_data(value.kind));
    if (entry.position != at || !may_follow) break;
    term = std::max(term, value.term);
    at = at.next();
  }
  return at;
}

Ballot ballot_beyond(std::uint64_t round, NodeId member) {
  return Ballot{.round = round + rounds_skipped, .member = member};
}

Result<Settled> settle_open(const std::map<NodeId, std::vector<LogEntry>>& accepted, Position first,
                            std::uint64_t term_before, const Ballot& ballot) {
  std::vector<NodeId> members;
  for (const auto& [member, entries] : accepted) members.push_back(member);
  Preparation preparation(Configuration::of_voters(members), ballot, first);
  for (const auto& [member, entries] : accepted) {
    Promised answer{.ballot = ballot,
                    .granted = true,
                    .promised = ballot,
                    .chosen_end = first,
                    .first = first,
                    .next = first,
                    .end = first,
                    .entries = {}};
    for (const LogEntry& entry : entries) {
      if (entry.position < first) continue;
      answer.entries.push_back(entry);
      answer.next = answer.end = entry.position.next();
    }
    if (!preparation.take(member, answer)) {
      return Error{Errc::corrupt, "the open entries of member " + to_field(member) +
                                      " make no sense; use another member"};
    }
  }
  if (!preparation.has_data()) {
    return Error{Errc::corrupt, "the open entries have no data; use another member"};
  }
  Settled settled{.ballot = ballot, .entries = {}, .end = first, .term = term_before};
  const Position missed =
      accepted.size() == 1 ? first_missed(accepted.begin()->second, first, term_before) : no_end;
  for (Value& value : preparation.open_values(first, term_before)) {
    if (settled.end >= missed) value = Value{Kind::noop, {}};
    settled.term = std::max(settled.term, value.term);
    settled.entries.push_back(LogEntry{settled.end, ballot, std::move(value)});
    settled.end = settled.end.next();
  }
  return settled;
}

void append_revision_floor(Settled& settled, LogContent content, WallTime now) {
  if (!has_revisions(content)) return;
  const Value floor{
      .kind = Kind::data, .data = encode_revision_floor(content, now), .term = settled.term};
  settled.entries.push_back({settled.end, settled.ballot, floor});
  settled.end = settled.end.next();
}

Result<std::vector<LogEntry>> read_rest(const Inspection& found, Position first) {
  std::vector<LogEntry> open;
  for (Position at = first;;) {
    auto read = found.store->read(at, no_end, read_at_once);
    if (!read) return std::move(read).error();
    if (read->damaged) {
      return Error{Errc::corrupt,
                   "log entry " + to_field(read->damaged) + " is damaged; use another member"};
    }
    if (read->entries.empty()) return open;
    at = read->entries.back().position.next();
    std::move(read->entries.begin(), read->entries.end(), std::back_inserter(open));
  }
}

Result<Settled> settle_rest(const Inspection& found, Position first) {
  auto open = read_rest(found, first);
  if (!open) return std::move(open).error();
  const Ballot ballot =
      ballot_beyond(found.recovered.promised.round, found.directory.identity.member);
  return settle_open({{ballot.member, *std::move(open)}}, first, found.recovered.chosen_term,
                     ballot);
}

Error witness_error(const std::string& directory) {
  return {Errc::invalid_argument, directory + " is a witness's: it has no entries"};
}

Result<void> check_not_witness(const std::string& directory, const Store& store,
                               const Recovered& recovered, bool has_state) {
  const Error of_witness = witness_error(directory);
  const auto is_omitted = [](const LogEntry& entry) { return entry.value.is_payload_omitted; };
  if (std::ranges::any_of(recovered.entries, is_omitted)) return of_witness;
  const ReplicaRecord& record = recovered.configuration.record();
  if (record.exists()) return record.was_witness ? of_witness : Result<void>{};
  return check_unrecorded_replica(directory, store, recovered, has_state);
}

Result<bool> has_state_elsewhere(const std::string& directory, const Store& store,
                                 const Recovered& recovered) {
  if (recovered.kept_from == Position(1)) return false;
  const std::string folder = directory + "/snapshots";
  auto snapshots = list_snapshots(folder);
  if (!snapshots) return std::move(snapshots).error();
  if (!snapshots->empty() && snapshots->front().end >= recovered.kept_from) return false;
  const auto home = state_home_of(directory, store, recovered);
  if (!home) return home.error();
  if (*home == StateHome::snapshots) {
    return Error{Errc::corrupt, folder +
                                    " has no sound snapshot that reaches the first kept entry, " +
                                    to_field(recovered.kept_from) + "; use another member"};
  }
  return *home == StateHome::elsewhere;
}

Result<StateHome> state_home_of(const std::string& directory, const Store& store,
                                const Recovered& recovered) {
  if (recovered.configuration.record().exists()) return recovered.configuration.record().state;
  return infer_state_home(directory, store, recovered);
}

Result<void> check_source(const std::string& directory, const Store& store,
                          const Recovered& recovered, bool has_state) {
  if (recovered.configuration.is_empty()) {
    return Error{Errc::invalid_argument, directory + " never was a member's"};
  }
  if (auto checked = check_not_witness(directory, store, recovered, has_state); !checked)
    return checked;
  if (lacks_own_admission(store, recovered)) {
    return Error{Errc::not_found,
                 directory + " has yet to fetch the log's data; use another member"};
  }
  if (recovered.damaged.empty()) return {};
  return Error{Errc::corrupt, directory + ": log entry " +
                                  to_field(recovered.damaged.front().first) +
                                  " is damaged; use another member"};
}

Result<std::optional<SnapshotOffered>> newest_snapshot(const std::string& directory,
                                                       Position kept_from) {
  auto sound = list_snapshots(directory + "/snapshots");
  if (!sound) return std::move(sound).error();
  if (sound->empty()) return std::optional<SnapshotOffered>();
  if (sound->front().end >= kept_from) return std::optional(sound->front());
  return Error{Errc::corrupt, directory + "/snapshots reaches only to " +
                                  to_field(sound->front().end) + ", and entries are kept from " +
                                  to_field(kept_from) + "; use another member"};
}

Result<std::unique_ptr<SnapshotReader>> open_snapshot(const std::string& directory,
                                                      const SnapshotOffered& snapshot) {
  auto files = open_snapshot_files(directory + "/snapshots");
  if (!files) return std::move(files).error();
  return (*files)->open(snapshot.id);
}

Result<void> read_chosen(const Store& store, Position first, Position end,
                         const std::function<Result<void>(std::vector<LogEntry>)>& use) {
  while (first < end) {
    auto read = store.read(first, end, read_at_once);
    if (!read) return std::move(read).error();
    if (read->entries.empty() || read->entries.front().position != first) {
      return Error{Errc::corrupt,
                   "log entry " + to_field(first) + " is missing; use another member"};
    }
    first = read->entries.back().position.next();
    if (auto used = use(std::move(read->entries)); !used) return used;
  }
  return {};
}

Result<void> check_has_payload(const LogEntry& entry) {
  if (!entry.value.is_payload_omitted) return {};
  return Error{Errc::corrupt,
               "log entry " + to_field(entry.position) + " has no data; use another member"};
}

Result<NewCluster> NewCluster::begin(const NewClusterOptions& options, ClusterUid old) {
  if (auto other = read_directory(options.directory)) {
    return Error{Errc::already_exists,
                 options.directory + " is a member's directory; name an empty one"};
  }
  if (!options.cluster || options.cluster == old) {
    return Error{Errc::invalid_argument, "a new cluster needs an id of its own"};
  }
  Identity identity{.cluster = options.cluster,
                    .member = options.member,
                    .incarnation = Random(options.seed).next() | 1,
                    .content = options.content};
  auto store = open_store(options.directory, identity, options.kind, options.store_bytes_max);
  if (!store) return std::move(store).error();
  if (auto empty = (*store)->recover(read_at_once); !empty) return std::move(empty).error();
  return NewCluster(options, identity, *std::move(store));
}

NewCluster NewCluster::in_store(std::shared_ptr<Store> store, std::shared_ptr<SnapshotFiles> files,
                                const Endpoint& endpoint,
                                std::function<Result<void>(std::uint64_t)> check_space) {
  const Identity identity = store->identity();
  NewCluster made({.endpoint = endpoint}, identity, std::move(store));
  made.record_.founding = FoundingId::of_successor(identity.incarnation);
  made.files_ = std::move(files);
  made.check_space_ = std::move(check_space);
  return made;
}

Member NewCluster::self() const {
  return Member{
      .id = identity_.member, .incarnation = identity_.incarnation, .endpoint = options_.endpoint};
}

Result<void> NewCluster::set_base(Position first, std::uint64_t term) {
  if (first == Position(1)) return {};
  return store_->commit({TruncatePrefix{first, term}});
}

Result<void> NewCluster::put(std::vector<LogEntry> entries) {
  std::uint64_t bytes = 0;
  for (const LogEntry& entry : entries) {
    if (auto whole = check_has_payload(entry); !whole) return whole;
    bytes += entry.value.cost();
  }
  if (auto fits = check_space_ ? check_space_(bytes) : Result<void>{}; !fits) return fits;
  std::vector<Change> changes;
  changes.reserve(entries.size());
  for (LogEntry& entry : entries) changes.push_back(PutEntry{std::move(entry)});
  return changes.empty() ? Result<void>{} : store_->commit(changes);
}

Result<void> NewCluster::put_snapshot(const SnapshotOffered& about, SnapshotReader& from) {
  if (!files_) {
    auto files = open_snapshot_files(options_.directory + "/snapshots");
    if (!files) return std::move(files).error();
    files_ = *std::move(files);
  }
  auto sink = files_->create(about);
  if (!sink) return std::move(sink).error();
  for (;;) {
    auto part = from.read(read_at_once);
    if (!part) return std::move(part).error();
    if (part->empty()) break;
    if (auto written = (*sink)->write(part->view()); !written) return written;
  }
  auto finished = (*sink)->finish();
  return finished ? Result<void>{} : std::move(finished).error();
}

Result<void> NewCluster::copy(const std::string& directory, const Store& from, const Recovered& had,
                              const Settled& open, std::vector<Member> members) {
  const auto home = state_home_of(directory, from, had);
  if (!home) return home.error();
  set_state_home(*home);
  auto copied = set_base(had.kept_from, 0);
  if (copied) {
    copied = read_chosen(from, had.kept_from, had.chosen_end,
                         [this](std::vector<LogEntry> entries) { return put(std::move(entries)); });
  }
  if (!copied) return copied;
  auto snapshot = newest_snapshot(directory, had.kept_from);
  if (!snapshot) return std::move(snapshot).error();
  if (*snapshot) {
    auto reader = open_snapshot(directory, **snapshot);
    if (!reader) return std::move(reader).error();
    copied = put_snapshot(**snapshot, **reader);
  }
  if (copied) copied = put(open.entries);
  if (!copied) return copied;
  // Entries that set the old members lie before `since`, so they have no effect any more.
  const Position since(open.end.value() - 1);
  return finish(open.ballot, since, std::move(members), had.configuration.ids_end(), open.end,
                open.term);
}

Result<void> NewCluster::finish(const Ballot& ballot, Position since, std::vector<Member> members,
                                NodeId ids_end, Position end, std::uint64_t term) {
  return store_->commit(
      {SetPromise{ballot},
       SetConfiguration{Configuration(since, std::move(members), ids_end).with_record(record_)},
       SetChosenEnd{end, term}});
}

}  // namespace cluster::replog
