// The effects that the log's core asks for. Every driver must follow one rule:
//
//   Do `now` at once. Make `changes` durable together, after all earlier ones. Do `then` once these
//   and all earlier changes are durable. Every promise to another member is in `then`.
#pragma once

#include <cstdint>
#include <variant>
#include <vector>

#include "cluster/log.hpp"
#include "replog/protocol/messages.hpp"

namespace cluster::replog {

struct Send {
  NodeId to;  // May be `self`: the message comes back as an input.
  Message message;
  friend bool operator==(const Send&, const Send&) = default;
};

// Sends a message with entries from the store. The driver reads from `first` on, stops before `end`
// or when the message is large enough, fills `entries` (and `next` of a Promised), and sends it.
// All entries in the range are chosen. If the first one is missing, it was truncated meanwhile, and
// nothing is sent. In a SnapshotOffered the driver fills `term`, as of `end`.
struct SendStored {
  NodeId to;
  std::variant<Promised, LearnResponse, SnapshotOffered> message;
  Position first;
  Position end;
  friend bool operator==(const SendStored&, const SendStored&) = default;
};

// Writes a piece of the fetched snapshot at its offset. The driver then calls
// `Core::on_snapshot_written`. After the last piece it makes the snapshot durable and calls
// `Core::on_installed`.
struct WriteSnapshot {
  SnapshotOffered offered;
  std::uint64_t offset = 0;
  Bytes data;
  friend bool operator==(const WriteSnapshot&, const WriteSnapshot&) = default;
};
// Sends a piece of a local snapshot to a member that fetches it.
struct SendSnapshot {
  NodeId to;
  std::uint64_t id = 0;
  std::uint64_t offset = 0;
  std::size_t bytes_max = 0;
  friend bool operator==(const SendSnapshot&, const SendSnapshot&) = default;
};
// Another member needs a snapshot that reaches at least to `end`, and there is none. The driver
// makes one and calls `Core::on_snapshot`.
struct MakeSnapshot {
  Position end;
  friend bool operator==(const MakeSnapshot&, const MakeSnapshot&) = default;
};
// Passes on a member's message about a copy. For a `CopyOffered`, the driver fetches the copy, and
// then calls `Core::on_copy_ended`.
struct HandleCopy {
  NodeId from;
  CopyMessage message;
  friend bool operator==(const HandleCopy&, const HandleCopy&) = default;
};
// Replaces the state machine's state by this snapshot, whatever it has applied.
struct RestoreState {
  SnapshotOffered snapshot;
  friend bool operator==(const RestoreState&, const RestoreState&) = default;
};

// The log now begins at `first` here: earlier entries were truncated, or never received.
struct LogBegins {
  Position first;
  friend bool operator==(const LogBegins&, const LogBegins&) = default;
};

// A truncation is chosen. The driver finds the term of the last entry before `first` that has one,
// and calls `Core::on_base`.
struct ForgetBefore {
  Position first;
  friend bool operator==(const ForgetBefore&, const ForgetBefore&) = default;
};

// Positions before `end` are chosen and can be read here.
struct Chosen {
  Position end;
  friend bool operator==(const Chosen&, const Chosen&) = default;
};

// The appends [tag, tag + count) were chosen at the positions from `position` on.
struct Appended {
  std::uint64_t tag = 0;
  Position position;
  std::uint64_t count = 1;
  friend bool operator==(const Appended&, const Appended&) = default;
};

struct AppendFailed {
  std::uint64_t tag = 0;
  Error error;
  friend bool operator==(const AppendFailed&, const AppendFailed&) = default;
};

// The catch-up `tag` is done: everything before `end` is here.
struct CaughtUp {
  std::uint64_t tag = 0;
  Position end;
  friend bool operator==(const CaughtUp&, const CaughtUp&) = default;
};

// The command `answer.tag` has ended.
struct CommandEnded {
  CommandResponse answer;
  friend bool operator==(const CommandEnded&, const CommandEnded&) = default;
};

struct LeadershipChanged {
  Leadership leadership;
  friend bool operator==(const LeadershipChanged&, const LeadershipChanged&) = default;
};

// Always in `then`: entries before `end` are durable, so `Core::release` may drop them from memory.
struct Release {
  Position end;
  friend bool operator==(const Release&, const Release&) = default;
};

// The members of the log from now on, as far as this member knows.
struct MembersChanged {
  Configuration configuration;
  friend bool operator==(const MembersChanged&, const MembersChanged&) = default;
};

// Always in `then`: the damaged entries in this range are durable again. The driver calls
// `Core::on_repaired`.
struct Repaired {
  PositionRange range;
  friend bool operator==(const Repaired&, const Repaired&) = default;
};

// Always in `then`: the entries to check, all of them chosen and durable here. An empty range means
// that none are left.
struct ScrubRange {
  PositionRange range;
  friend bool operator==(const ScrubRange&, const ScrubRange&) = default;
};
// Always in `then`: another member asked for the checksum of this range, which is complete here.
struct SumRange {
  NodeId to;
  PositionRange range;
  friend bool operator==(const SumRange&, const SumRange&) = default;
};
struct RangeCompared {
  NodeId from;
  RangeChecksumResponse told;
  friend bool operator==(const RangeCompared&, const RangeCompared&) = default;
};

using Action = std::variant<Send, SendStored, WriteSnapshot, SendSnapshot, RestoreState, Chosen,
                            LogBegins, ForgetBefore, Appended, AppendFailed, CaughtUp, CommandEnded,
                            LeadershipChanged, Release, MembersChanged, Repaired, ScrubRange,
                            SumRange, RangeCompared, MakeSnapshot, HandleCopy>;

struct SetPromise {
  Ballot ballot;
  friend bool operator==(const SetPromise&, const SetPromise&) = default;
};
struct PutEntry {
  LogEntry entry;
  friend bool operator==(const PutEntry&, const PutEntry&) = default;
};
struct PutGroup {
  EntryGroup group;
  friend bool operator==(const PutGroup&, const PutGroup&) = default;
};
// A hint that saves work after a restart. Correctness does not depend on it.
struct SetChosenEnd {
  Position end;
  std::uint64_t term = 0;  // Term of the last entry before `end` that has one.
  friend bool operator==(const SetChosenEnd&, const SetChosenEnd&) = default;
};

// The members as of a chosen entry, or the founders. Must not follow a SetChosenEnd that passes
// that entry.
struct SetConfiguration {
  Configuration configuration;
  friend bool operator==(const SetConfiguration&, const SetConfiguration&) = default;
};
// Everything before `first` is chosen and need not be kept. The store keeps the rest, and frees the
// space when it suits it.
struct TruncatePrefix {
  Position first;
  std::uint64_t term = 0;  // Term of the last entry before `first` that has one.
  friend bool operator==(const TruncatePrefix&, const TruncatePrefix&) = default;
};

using Change =
    std::variant<SetPromise, PutEntry, PutGroup, SetChosenEnd, SetConfiguration, TruncatePrefix>;

// Calls `f(const LogEntry&)` for each entry that the change stores. Returns false if it is another
// kind of change.
template <class F>
bool for_each_entry(const Change& change, F f) {
  if (const auto* one = std::get_if<PutEntry>(&change)) {
    f(one->entry);
    return true;
  }
  const auto* put = std::get_if<PutGroup>(&change);
  if (put == nullptr) return false;
  for (Position at = put->group.first; at < put->group.end(); at = at.next()) {
    f(put->group.entry(at));
  }
  return true;
}

struct Effects {
  std::vector<Action> now;
  std::vector<Change> changes;
  std::vector<Action> then;

  bool empty() const { return now.empty() && changes.empty() && then.empty(); }
};

}  // namespace cluster::replog
