#include "replog/recovery/backup_restore.hpp"

#include <algorithm>
#include <string>
#include <utility>

#include "formats/log_directory/unvouched_backup.hpp"
#include "replog/recovery/revision_floor.hpp"
#include "replog/recovery/successor_round.hpp"

namespace cluster::replog {
namespace {

constexpr std::size_t group_entries = 4096;  // Entries written in one group.

// Converts a backup's entries to log entries, and fills the positions between them.
class Filler {
 public:
  Filler(NewCluster& to, const Ballot& ballot, std::uint64_t term, Position next)
      : to_(to), ballot_(ballot), term_(term), next_(next) {}

  Result<void> put(std::vector<Entry> entries, Kind kind) {
    for (Entry& entry : entries) {
      if (auto filled = fill(entry.position); !filled) return filled;
      if (auto added = add(Value{.kind = kind, .data = std::move(entry.data), .term = term_});
          !added) {
        return added;
      }
    }
    return {};
  }
  Result<void> fill(Position end) {
    while (next_ < end) {
      if (auto added = add(Value{.kind = Kind::noop, .data = {}}); !added) return added;
    }
    return {};
  }
  Result<void> add(Value value) {
    group_.push_back(LogEntry{next_, ballot_, std::move(value)});
    bytes_ += group_.back().value.cost();
    next_ = next_.next();
    return group_.size() < group_entries && bytes_ < group_bytes ? Result<void>{} : flush();
  }
  Result<void> flush() {
    bytes_ = 0;
    return to_.put(std::exchange(group_, {}));
  }

 private:
  static constexpr std::size_t group_bytes = 4u << 20;
  NewCluster& to_;
  Ballot ballot_;
  std::uint64_t term_;
  Position next_;
  std::vector<LogEntry> group_;
  std::size_t bytes_ = 0;
};

}  // namespace

Result<Bytes> BackupSnapshotReader::read(std::size_t bytes_max) {
  std::string taken;
  while (taken.size() < bytes_max && (!here_.empty() || left_ > 0)) {
    if (here_.empty()) {
      auto part = in_.next();
      if (!part) return std::move(part).error();
      auto* bytes = std::get_if<Bytes>(&*part);
      if (bytes == nullptr) return Error{Errc::corrupt, "the backup's snapshot ends early"};
      left_ -= bytes->size();
      here_ = std::move(*bytes);
    }
    const std::size_t size = std::min(bytes_max - taken.size(), here_.size());
    taken += here_.view().substr(0, size);
    here_ = here_.slice(size, here_.size() - size);
  }
  return Bytes(std::move(taken));
}

// The ids of a restored log begin at 101, 201 and so on.
NodeId unused_member_id(const BackupHead& head) {
  constexpr std::uint64_t step = 100;
  NodeId highest = head.member;
  for (const NodeId member : head.members) highest = std::max(highest, member);
  const std::uint64_t round = (highest.value() + step + step / 2) / step * step + 1;
  return NodeId(
      std::min<std::uint64_t>(round < member_id_max ? round : highest.value() + 1, member_id_max));
}

Result<void> check_not_removed(const BackupHead& head, NodeId member) {
  const bool was_given_out =
      std::ranges::any_of(head.members, [member](NodeId one) { return one > member; });
  if (!was_given_out || std::ranges::count(head.members, member) > 0) return {};
  return Error{Errc::invalid_argument,
               "member " + to_field(member) +
                   " was removed before the backup, and its certificate would be valid again; take "
                   "the id " +
                   to_field(unused_member_id(head))};
}

Result<RestoredCluster> restore_backup(SnapshotReader& backup, const NewClusterOptions& options,
                                       WallTime now) {
  BackupReader in(backup);
  auto head = in.begin();
  if (!head) return std::move(head).error();
  if (auto fits = check_not_removed(*head, options.member); !fits) return std::move(fits).error();
  NewClusterOptions to = options;
  to.content = head->content;
  auto made = NewCluster::begin(to, head->cluster);
  if (!made) return std::move(made).error();
  if (head->snapshot || always_has_state(head->content)) made->set_state_home(StateHome::snapshots);
  const Ballot ballot{.round = successor_round(ballot_of(head->term).round, head->content, now),
                      .member = options.member};
  return restore_parts(
      in, *head, *made,
      {.ballot = ballot, .ids_end = unused_member_id(*head), .seed = options.seed, .now = now});
}

Result<RestoredCluster> restore_parts(BackupReader& in, const BackupHead& head, NewCluster& made,
                                      const Succession& succession,
                                      const RestoreSnapshot& restore_snapshot) {
  const NodeId member = made.identity().member;
  const Ballot& ballot = succession.ballot;
  const NodeId ids_end = std::max(succession.ids_end, NodeId(member.value() + 1));
  if (auto set = made.set_base(head.first, head.term); !set) return std::move(set).error();

  if (head.snapshot) {
    SnapshotOffered about{.end = head.first,
                          .term = head.term,
                          .configuration = Configuration(Position{}, {made.self()}, ids_end),
                          .id = succession.seed | 1,
                          .size = head.snapshot->size,
                          .checksum = head.snapshot->checksum};
    BackupSnapshotReader bytes(in, head.snapshot->size);
    auto put = restore_snapshot ? restore_snapshot(about, bytes) : made.put_snapshot(about, bytes);
    if (!put) return std::move(put).error();
  }
  Filler filler(made, ballot, head.term, head.first);
  RestoredCluster restored{.identity = made.identity(), .from = head};
  for (;;) {
    auto part = in.next();
    if (!part) return std::move(part).error();
    if (std::holds_alternative<BackupEnd>(*part)) break;
    auto* proposals = std::get_if<BackupProposals>(&*part);
    auto* entries =
        proposals != nullptr ? &proposals->entries : std::get_if<std::vector<Entry>>(&*part);
    if (entries == nullptr) continue;  // A state need not read its snapshot to the end.
    restored.entries += entries->size();
    auto put = filler.put(std::move(*entries), proposals != nullptr ? Kind::proposal : Kind::data);
    if (!put) return std::move(put).error();
  }
  if (auto whole = check_has_data(head, restored.entries); !whole) return std::move(whole).error();
  auto put = filler.fill(head.end);
  Position since = head.end;
  if (put && has_revisions(head.content)) {
    put = filler.put({{since, encode_revision_floor(head.content, succession.now)}}, Kind::data);
    since = since.next();
  }
  // The first entry of the new term sets its only member.
  const Configuration members(since, {made.self()}, ids_end);
  const std::uint64_t term = term_of(ballot);
  if (put) put = filler.add(Value{.kind = Kind::config, .data = encode(members), .term = term});
  if (put) put = filler.flush();
  restored.end = since.next();
  if (put) put = made.finish(ballot, since, {made.self()}, ids_end, restored.end, term);
  if (!put) return std::move(put).error();
  return restored;
}

}  // namespace cluster::replog
