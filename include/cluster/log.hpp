// The replicated log: one ordered history that a majority of its members keeps on disk.
//
// A `Log` is this process's replica. Any member may append and read; appends are forwarded to the
// leader. At most one `Writer` in the whole cluster is current: starting a newer one fences every
// older one, whose next append fails with `Errc::fenced`. This single rule is the project's only
// leader election.
//
// Threads: every method may be called from any thread and returns at once. Continuations and
// observers run where the runtime delivers. `CallOptions` set the timeout of a call and can cancel
// it. Destroying the log completes open calls with `Errc::closed`.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "cluster/field_lists.hpp"
#include "cluster/members.hpp"
#include "cluster/metrics.hpp"
#include "cluster/op.hpp"
#include "cluster/replicated_state.hpp"
#include "cluster/result.hpp"
#include "cluster/runtime.hpp"
#include "cluster/state_machine.hpp"
#include "cluster/types.hpp"

namespace cluster {

// A chosen entry; its value never changes. Positions that the log uses itself (a leader's first
// entry, a closed gap) are not returned, so the positions that an application reads grow with gaps.
struct Entry {
  Position position;
  Bytes data;
  // The leader's wall clock, the same at all members and never decreasing. It is set only in
  // `ReplicatedState::apply`, and is 0 until `LogOptions::entry_times` takes effect. An append has
  // the time of the proposal before it.
  WallTime time{};

  // A structured binding has two names: `auto& [position, data] = entry`.
  template <std::size_t I>
  auto& get() & {
    return std::get<I>(std::tie(position, data));
  }
  template <std::size_t I>
  const auto& get() const& {
    return std::get<I>(std::tie(position, data));
  }
  template <std::size_t I>
  auto&& get() && {
    return std::move(get<I>());
  }
  template <std::size_t I>
  const auto&& get() const&& {
    return std::move(get<I>());
  }

  friend bool operator==(const Entry&, const Entry&) = default;
};

// Positions [first, end) are chosen and readable here. Both only grow.
struct LogRange {
  Position first;
  Position end;

  CLUSTER_FIELDS(first | named("logFirst"), end | named("logEnd"))
  friend bool operator==(const LogRange&, const LogRange&) = default;
};

struct Peer {
  NodeId id;
  Endpoint endpoint;

  friend bool operator==(const Peer&, const Peer&) = default;
};

// When a log with a state machine takes a snapshot automatically, and how many of the covered
// entries it keeps for members that are slightly behind. 0 disables a limit. Bytes count data or
// disk space: see docs/concepts/replicated-log.md, "Snapshots".
struct SnapshotPolicy {
  std::size_t after_bytes = 64 << 20;
  std::uint64_t after_entries = 1'000'000;
  std::size_t keep_bytes = 16 << 20;
};

// The storage format of the replica. A directory keeps its format forever.
enum class StoreKind : std::uint8_t {
  journal = 0,  // Preallocated segments, with one sync for each group.
  lmdb = 1,     // An LMDB environment, with two syncs for each group.
};

struct LogOptions {
  std::string directory{};  // Holds this replica and its identity; created when missing.

  // These fields turn an empty directory into a member. A directory that already belongs to a
  // member needs none of them; if given, they must agree with it. Founders: start every one with
  // the same `cluster` and `members`; once all of them are up with empty directories, they agree on
  // the list. Newcomer: set `join`, a token, and `listen`, unless a `LogHost` listens.
  ClusterUid cluster{};
  NodeId self{};
  std::vector<Peer> members{};
  std::string join{};

  Endpoint listen{};           // Empty host: the endpoint that the members know.
  bool serve_clients = false;  // Serves `LogClient`s on the endpoint that the members know.
  // In bytes, up to 16 MiB; larger appends fail with `too_large`.
  std::size_t entry_size_max = 1 << 20;
  std::size_t queue_bytes_max = 64 << 20;  // Appends beyond this limit fail with `overloaded`.
  Duration request_timeout = std::chrono::seconds(10);
  // The minimum; the actual timeout is up to twice as long.
  Duration election_timeout = std::chrono::milliseconds(600);
  Duration heartbeat_interval = std::chrono::milliseconds(60);
  std::uint64_t seed = 0;  // Seeds the randomness of elections; 0: taken from the system.

  // Gets all entries from the newest snapshot on. With a state machine `follow` is not available,
  // and `truncate` is refused. Must outlive the log.
  StateMachine* state_machine = nullptr;
  SnapshotPolicy snapshots{};
  // For all members that are behind together; 0: no limit.
  std::size_t catch_up_bytes_per_second = 64 << 20;

  // Lets a leader answer reads by its lease, without a round of messages. This requires that the
  // speeds of the members' clocks differ by no more than the bound below. All members must enable
  // it.
  bool lease_reads = false;
  std::uint32_t clock_drift_permille_max = 10;

  LogContent content = LogContent::own;  // Set by `Registry` and `Node`.
  StoreKind store = StoreKind::journal;
  // With a state, writes wait for a compaction before this limit. Beyond it the replica fails.
  std::size_t store_bytes_max = std::size_t{64} << 30;
  // A leader whose disk completes no sync for this long steps down, and does not stand for election
  // until a sync completes.
  Duration disk_stall_timeout = std::chrono::seconds(2);
  // Rate at which the store is read, compared with other members and repaired; 0: never.
  std::size_t scrub_bytes_per_second = 4 << 20;
  // Entries of at least this many bytes are sent and stored compressed; 0: none.
  std::size_t compress_min = 0;
  // The journal allocates this much disk space in advance and reuses it, and snapshots get space of
  // their own, so the log continues on a full disk (docs/internals/journal.md). It is 0 or at least
  // 64 MiB, and needs a journal that this log does not share.
  std::uint64_t reserved_bytes = 0;

  // A state in memory or a `DurableState`, in place of `state_machine`; `propose` requires it. Must
  // outlive the log.
  ReplicatedState* state = nullptr;
  std::shared_ptr<Executor> apply_on{};  // Calls `state`; if empty, the runtime's workers do.

  // A replica whose state has work and finishes none for this long is not ready, and hands over
  // unless the other states are as slow. `Duration::max()`: never.
  Duration state_stall_timeout = std::chrono::seconds(5);
  // Snapshots, copies, backups and kept entries leave this much of a disk free. If unset, it
  // is 5 % of the disk, but at most 1 GiB.
  std::optional<std::uint64_t> free_bytes_min{};

  // The ready voter with the highest priority leads, unless `transfer_leadership` or `start_writer`
  // has named another; 0: this member never leads. See docs/concepts/members.md.
  std::uint32_t priority = 1;
  // Appears in `members()` everywhere, for example the program's version: up to 256 bytes of UTF-8.
  std::string label{};
  // The present addresses of members that have moved; they need no quorum. This member's own entry
  // is the default of `listen`, and the log records it unless the member has left that address.
  std::vector<Peer> addresses{};

  bool entry_times = false;  // Gives proposals an `Entry::time`. All members must enable it.

  // A founder notes outside of `directory` that its log exists, and then refuses to found it again
  // in an empty one. It does so in this directory, which should be on another disk; by default,
  // beside `directory` once the log has other members than its founders.
  std::string founding_note_directory{};
};

// Names the leader. A term has one leader, and terms only grow. `is_self` becomes true once this
// member has every entry that an earlier leader could have had chosen.
struct Leadership {
  std::uint64_t term = 0;
  NodeId leader;  // 0: no known leader.
  bool is_self = false;
  Position since;  // Position of the first entry of the term, if known.

  CLUSTER_FIELDS(term, leader, is_self | named("isLeader"), since | named("termSince"))
  friend bool operator==(const Leadership&, const Leadership&) = default;
};

// The state of this replica for the host's health checks.
struct Health {
  bool is_live = true;  // False: the replica has stopped permanently; only a restart may help.
  // True: it is a member, follows a leader, lags little, and its disk and state work.
  bool is_ready = false;
  std::string reason;  // Why the replica is not ready, for an operator; empty when it is.

  friend bool operator==(const Health&, const Health&) = default;
};

class Log {
 public:
  class Entries;
  class Writer;

  // Opens the replica and recovers what the disk holds. It never repairs by dropping data: it fails
  // with `corrupt` when the disk contradicts itself, `wrong_cluster` when the directory belongs to
  // another member or cluster, or `address_in_use` when it cannot listen. Without a replica,
  // `members` or `join` it fails with `invalid_argument` and the reason "no_replica". A token that
  // the replica did not join with gives `already_exists`, and so do `members` for an empty
  // directory if a note says that their log exists.
  static Result<Log> open(Runtime&, LogOptions);

  // Creates a new log, together with the other `members`. Later starts call `open` without
  // `members`, so that a lost disk is an error and never a second log. The replica exists once all
  // founders have met. Until then the call can be repeated, and afterwards it fails with
  // `already_exists`.
  static Result<Log> found(Runtime&, LogOptions);
  // Creates a log from a backup, in an empty directory and with this replica as its only member.
  // It needs `listen`, or its own endpoint in `members`; `cluster` defaults to the backup's, and
  // `self` to 1, or to an unused id if 1 was removed. A `DurableState` must be new, and is restored
  // on this thread. An interrupted call can be repeated; a complete one gives `already_exists`.
  static Result<Log> restore(Runtime&, const std::string& path, LogOptions);
  // Opens a log that has lost its quorum for good, with this replica as its only member. Entries
  // that this replica lacks are lost. Its ids stay, and `members` or `listen` may name a new
  // endpoint. Fails with `not_found` without a replica, and changes nothing if that lacks its data.
  static Result<Log> recover(Runtime&, LogOptions);

  Log(Log&&) noexcept;
  ~Log();

  NodeId self() const;
  LogRange range() const;
  Leadership leadership() const;
  Health health() const;  // Returns the latest known health; cheap, and never blocks.

  // Appends from any member; yields the position once a majority has the entry on disk. Concurrent
  // appends of one caller are not ordered: use a `Writer` for that. After `no_leader` or
  // `timed_out` with `Outcome::maybe` the entry may still appear.
  Op<Position> append(Bytes data, const CallOptions& options = {});

  // Appends several entries together: with one message to the leader and one group on the disks, as
  // far as their limits allow. Yields the positions in the order of `entries`; they grow, and
  // entries of others may lie between them. The call is refused as a whole (`too_large`,
  // `overloaded`) or not at all; after a later error with `Outcome::maybe`, any of the entries may
  // appear.
  Op<std::vector<Position>> append(std::vector<Bytes> entries, const CallOptions& options = {});
  Op<std::vector<Position>> append(std::span<const Bytes> entries, const CallOptions& options = {});

  // Has every member apply `command` exactly once, and yields what `ReplicatedState::apply`
  // returned. It works from any member, and retries across changes of leader until its timeout.
  // After an error with `Outcome::maybe` the command is applied once or never. Concurrent proposals
  // are not ordered. See docs/concepts/state-machines.md for the limits.
  Op<Bytes> propose(Bytes command, const CallOptions& options = {});
  // Proposes under the caller's own key. A repetition with that key, from any process and also
  // after a crash, is not applied again and yields the first result, or `result_lost`. A key stays
  // for 10 minutes or 100,000 keys, whichever is longer, but for at most 4 million keys. Fails with
  // `already_exists` if the key had another command. A `DurableState` needs a `SessionStore`, or
  // each commit stores all keys.
  Op<Bytes> propose_once(std::string key, Bytes command, const CallOptions& options = {});
  // Yields what `ReplicatedState::answer_query` returns after a `read_barrier`. Fails with
  // `too_large` beyond `entry_size_max` for the request, or 16 MiB for the answer.
  Op<Bytes> query(Bytes request, const CallOptions& options = {});

  // Reads entries in [from, to), up to `bytes_max` but at least one entry if there is one. Other
  // members may have newer entries: call `catch_up` first if that matters. Fails with `truncated`
  // if `from` is before `range().first`, or `invalid_argument` if `to` is after `range().end`.
  Op<std::vector<Entry>> read(Position from, Position to, std::size_t bytes_max = 1 << 20,
                              const CallOptions& options = {}) const;

  // Waits until this replica has everything that was chosen when the call was made. The leader
  // confirms this with a quorum.
  Op<LogRange> catch_up(const CallOptions& options = {});

  // Calls `observer` with batches of entries from `from` on, in order, each entry exactly once. The
  // next batch is read after the observer has returned. Each call adds one observer; all end with
  // the log. An observer whose next entries are truncated ends with a warning in the runtime's log.
  // Position 1 stands for the first entry that is kept when the call is made.
  void follow(Position from, std::function<void(const std::vector<Entry>&)> observer);
  // Returns a reader of the same batches, which reports errors and can be stopped.
  Entries entries(Position from);

  // Calls `observer` with the current leadership and then with each change. Changes that arrive
  // faster than the observer returns are merged into the latest one.
  void watch_leadership(std::function<void(const Leadership&)> observer);
  // Calls `observer` with `health()` in the same way. The reason why a leader stepped down is in
  // the runtime's log: the event "steps down", with the field "why".
  void watch_health(std::function<void(const Health&)> observer);

  // Removes all entries before `to` from every member, by means of a log entry. Yields the first
  // position that is kept, which is not after `to`. Fails with `unsupported` if the log has a state
  // machine.
  Op<Position> truncate(Position to, const CallOptions& options = {});

  // Takes a snapshot now, regardless of the policy; requires a state machine. Yields the position
  // that the snapshot reaches. It has what is applied by then; to include an entry that was just
  // appended, wait for `read_barrier` first.
  Op<Position> take_snapshot(const CallOptions& options = {});
  // Waits until the state machine has applied everything that was chosen, anywhere, when the call
  // was made. Reads of it are linearizable afterwards.
  Op<Position> read_barrier(const CallOptions& options = {});
  // Writes everything that was chosen when the call was made to a file, for `LogHost::restore_log`.
  // Yields the position that the backup reaches. The file must not exist, and appears only when it
  // is complete. By default, only the wait for the leader has a timeout.
  Op<Position> backup(std::string path, const CallOptions& options = {});
  // Like `backup`, but needs no quorum: it has what this replica holds, including the latest
  // entries, whose outcome it does not know. It fails if the replica lacks its data.
  Op<Position> backup_local(std::string path, const CallOptions& options = {});

  void set_priority(std::uint32_t);  // Replaces `LogOptions::priority` until the log is closed.
  Members members() const;
  // Changes the members with one entry, from any member, and yields the new members. Fails with
  // `invalid_argument` if the resulting members could not decide anything (they would lose the
  // quorum, or a newcomer has not caught up); the context says why. Only one change can be in
  // progress: others fail with `overloaded`.
  Op<Members> change_members(std::vector<MemberEdit> edits, const CallOptions& options = {});
  // Adds a learner or witness and yields the token to start it with. With `AddMember::host` it
  // retries across changes of leader, and a repetition yields the same token until the newcomer has
  // joined, then `already_exists`.
  Op<JoinToken> add_member(AddMember newcomer, const CallOptions& options = {});
  // Completes a move: waits until the learner `to` has caught up, makes it a voter, and removes
  // `from`. It continues across changes of leader until its timeout, and can be repeated.
  Op<Members> replace_member(NodeId from, NodeId to, const CallOptions& options = {});
  // Makes `to` the leader; it must be a voter that is up. Appends wait during the transfer.
  Op<Leadership> transfer_leadership(NodeId to, const CallOptions& options = {});

  // Makes this member the leader if it is not, and takes over as the only writer. Completes after
  // every earlier write is decided and known here, so the new writer starts from a complete
  // history. If the call is cancelled after it began (`Outcome::maybe`), it may still end the
  // current term.
  Op<Writer> start_writer(const CallOptions& options = {});

  // Returns the writer of the term that this member leads now, without an election; fails with
  // `fenced` if it does not lead.
  Result<Writer> current_writer();

  Metrics metrics() const;

 private:
  friend struct LogAccess;  // Internal.
  struct Impl;
  explicit Log(std::shared_ptr<Impl> impl);
  std::shared_ptr<Impl> impl_;
};

class Log::Entries {
 public:
  Entries(Entries&&) noexcept = default;
  Entries& operator=(Entries&&) noexcept = default;
  ~Entries() = default;  // An open call fails with `closed`.

  // Waits for the next entries, by default without a timeout. Only one call may be open. Fails with
  // `truncated` if they are no longer kept, and with `unsupported` if the log has a state machine.
  Op<std::vector<Entry>> next(const CallOptions& options = {});

 private:
  friend class Log;
  struct Impl;
  explicit Entries(std::shared_ptr<Impl> impl);
  std::shared_ptr<Impl> impl_;
};

class Log::Writer {
 public:
  Writer(Writer&&) noexcept;
  Writer& operator=(Writer&&) noexcept;
  ~Writer();  // Appended entries stay, and the member keeps leading.

  std::uint64_t term() const;

  // Appends an entry and yields its position once a majority has it on disk. Appends may overlap
  // and are chosen in the order of the calls. Fails with `fenced` when another term has begun.
  // After any error start a new writer; its history shows whether the entry was chosen.
  Op<Position> append(Bytes data, const CallOptions& options = {});

  // Appends several entries like `Log::append`, also in the order of the calls.
  Op<std::vector<Position>> append(std::vector<Bytes> entries, const CallOptions& options = {});
  Op<std::vector<Position>> append(std::span<const Bytes> entries, const CallOptions& options = {});

 private:
  friend class Log;
  struct Impl;
  explicit Writer(std::unique_ptr<Impl> impl);
  std::unique_ptr<Impl> impl_;
};

}  // namespace cluster

template <>
struct std::tuple_size<cluster::Entry> : std::integral_constant<std::size_t, 2> {};
template <std::size_t I>
struct std::tuple_element<I, cluster::Entry>
    : std::tuple_element<I, std::tuple<cluster::Position, cluster::Bytes>> {};
