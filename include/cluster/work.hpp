// Distributes a program's own work among its copies.
//
// A program offers to run a kind of work and says how much of it there is; the cluster keeps
// exactly that running. The pieces of a kind are numbered from 0. Each piece runs once. It moves
// when its copy disappears, leaves or has more than its share, and every copy knows the owner of
// each piece.
//
//   auto work = Work::open(registry, {.address = "10.0.0.7:8080"}).value();
//   auto shards = work.provide("shard", {.count = 256}, {
//       .start = [&](Piece piece) { cache.open(piece.number(), piece.token()); piece.ready(); },
//       .stop = [&](Piece piece, StopReason) { cache.close(piece.number()); piece.stopped(); },
//   }).value();
//   shards.owner("some key").address;   // from any copy, without asking anybody
//   shards.call("some key", "get", {});  // runs a handler at that owner: see cluster/calls.hpp
//
// At most one copy has a piece at a time. Another copy is told to start it only after the previous
// one has reported `stopped`, or after its lease has ended; before that happens, the previous one
// is told to stop with the reason `lost`. A process may be paused just before it acts. Therefore
// pass the piece's token to the resource that it acts on: tokens grow from owner to owner of a
// piece, and the resource should refuse older ones.
//
// Threads: every method may be called from any thread. Handlers and observers are called where the
// runtime delivers, one at a time, so they must not block. They may respond later through the
// `Piece`; no piece waits for the response of another. None is called after the destructor has
// returned on that thread.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "cluster/calls.hpp"
#include "cluster/op.hpp"
#include "cluster/registry.hpp"
#include "cluster/resources.hpp"
#include "cluster/result.hpp"
#include "cluster/types.hpp"

namespace cluster {

class WorkKeeper;  // Internal.
class PieceInstance;

// How much of a kind there is, and where it may run. `Work::provide` says what counts if copies
// give different values.
struct WorkSpec {
  std::uint32_t count = 1;           // Number of pieces, at most `work_pieces_max`; 0: none.
  std::uint32_t per_member_max = 0;  // Maximum number of pieces of one member; 0: no limit.
  // An attribute such as "rack". Pieces are spread evenly over its values where there is room, and
  // then evenly over members.
  std::string spread_over{};
  Resources each{};        // The part of a member's `capacity` that each piece uses.
  bool is_sticky = false;  // A piece stays on its copy until that leaves or disappears.
  // True: two copies may have a piece while it moves. The next one is ready before the previous one
  // is told to stop.
  bool may_overlap = false;
  std::uint32_t members_min = 1;  // The first piece starts when this many copies offer to run it.
  // Limits how many pieces move at the same time, for balance or away from a leaving copy. 0: a
  // tenth of all pieces, at least one.
  std::uint32_t moves_max = 0;
  // Delay before a failed piece is started again, on another copy if possible. It doubles with each
  // failure.
  Duration retry_min = std::chrono::milliseconds(200);
  Duration retry_max = std::chrono::seconds(30);
  // A piece that is not ready after this time is told to stop and counts as failed. 0: no limit.
  Duration start_timeout = std::chrono::minutes(5);  // All these durations are limited to a year.
  // How often `health` is called, if there is one.
  Duration health_interval = std::chrono::seconds(5);
  Duration health_timeout = std::chrono::seconds(5);  // Maximum time for the response.

  friend bool operator==(const WorkSpec&, const WorkSpec&) = default;
};
inline constexpr std::uint32_t work_pieces_max = 50'000;

enum class StopReason : std::uint8_t {
  moved = 0,      // Another copy will run it.
  leaving = 1,    // This copy is leaving.
  withdrawn = 2,  // The piece no longer exists.
  unhealthy = 3,  // It did not report in time that it is ready or healthy.
  // This copy was disconnected, and another may start the piece at any moment. Stop immediately.
  lost = 4,
};

// A piece that this copy runs, from `start` until it reports `stopped` or `failed`. Copies of the
// object refer to the same piece. Reports that are repeated or too late have no effect.
class Piece {
 public:
  const std::string& kind() const;
  std::uint32_t number() const;
  Revision token() const;
  bool is_held() const;  // False once it must stop.
  // The address of the copy that had the piece before, for fetching its data; empty if that copy is
  // gone or there was none.
  const std::string& former() const;

  void ready() const;    // Reports that the piece serves; other copies are informed.
  void healthy() const;  // Responds to `health`.
  // Reports that nothing here acts for the piece any more: another copy may start it.
  void stopped() const;
  // Reports the same, and why the piece could not start or continue, as a text for people. The
  // piece is started again later.
  void failed(std::string why) const;
  // Completes when the piece must stop, for a coroutine that runs it from `start` to `stopped`.
  // Fails with `closed` if its `Work` was destroyed.
  Op<StopReason> stopping() const;

 private:
  friend struct WorkAccess;
  explicit Piece(std::shared_ptr<PieceInstance>);
  std::shared_ptr<PieceInstance> instance_;
};

struct WorkHandlers {
  // Respond with `ready` or `failed`, possibly later.
  std::function<void(Piece)> start{};
  // Respond with `stopped`. May be called before `start` was answered. If empty, the code that
  // `start` began must wait for `stopping` itself.
  std::function<void(Piece, StopReason)> stop{};
  // Called regularly for pieces that are ready. Respond with `healthy` or `failed`; without a
  // response the piece is stopped and counts as failed. If empty, only the program itself reports
  // failures.
  std::function<void(Piece)> health{};
};

// The owner of a piece.
struct PieceOwner {
  enum class State : std::uint8_t {
    waiting = 0,   // No owner: `WorkStatus::waits` says why.
    starting = 1,  // Assigned to the member, which has not reported that it is ready.
    ready = 2,
    stopping = 3,  // It must give the piece up, and serves until it does.
  };

  std::uint32_t piece = 0;
  State state = State::waiting;
  bool is_self = false;
  std::string member;
  std::string address;
  Revision token;

  friend bool operator==(const PieceOwner&, const PieceOwner&) = default;
};

struct WorkStatus {
  struct Wait {
    std::uint32_t pieces = 0;
    std::string why;  // A reason for people.

    friend bool operator==(const Wait&, const Wait&) = default;
  };
  bool is_known = false;  // True once a declaration of this kind has reached this copy.
  WorkSpec spec;
  std::uint32_t waiting = 0;  // Numbers of pieces in each state.
  std::uint32_t starting = 0;
  std::uint32_t ready = 0;
  std::uint32_t stopping = 0;
  std::vector<Wait> waits;

  friend bool operator==(const WorkStatus&, const WorkStatus&) = default;
};

// A participating copy of the program.
struct WorkMember {
  std::string name;
  std::string address;
  std::map<std::string, std::string> attributes;
  Resources capacity;
  std::vector<std::string> kinds;  // The kinds that it offers to run.
  bool is_leaving = false;
  // It assigns the pieces. When it disappears, another copy takes over.
  bool is_coordinator = false;
  bool is_self = false;
  std::uint32_t version = 0;

  friend bool operator==(const WorkMember&, const WorkMember&) = default;
};

// Returns the piece to which a key belongs: the same for every copy, version and language. It
// hashes the key with 64-bit FNV-1a and applies the jump consistent hash of Lamping and Veach: when
// `count` grows from n to m, a key stays or moves to one of the new pieces. Returns 0 for a count
// of 0.
std::uint32_t piece_of(ByteView key, std::uint32_t count);

// One kind of work, as this copy knows it. Reads need no messages and may be slightly out of date.
// Copies of the object are equivalent; they may outlive the `Work`, but are not updated afterwards.
class WorkKind {
 public:
  // May be called concurrently. No piece has an owner while `status().is_known` is false.
  PieceOwner owner(ByteView key) const;
  PieceOwner owner_of(std::uint32_t piece) const;
  std::vector<PieceOwner> owners() const;  // Owners of all pieces, ordered by number.
  std::uint32_t count() const;             // Number of pieces; 0 while it is unknown.
  WorkStatus status() const;
  const std::string& name() const;

  // Calls `observer` first with all pieces, once they are known, and then with those that have
  // changed. If only the number of pieces shrinks, the list is empty.
  void watch(std::function<void(const std::vector<PieceOwner>&)> observer);
  // Declares a new amount of work; pieces beyond a smaller count are stopped.
  Op<Revision> declare(WorkSpec spec, const CallOptions& options = {});

  // Like those of `Work`, but for the owner of the key. They wait until its piece is ready, and
  // follow it if it moves. A copy that has given the piece up or lost it never answers: a call that
  // it has begun fails with `fenced`. A piece that moves first finishes its calls, for up to 5 s.
  Op<Bytes> call(ByteView key, std::string handler, Bytes body = {},
                 const CallOptions& options = {}) const;
  OutgoingCall open_call(ByteView key, std::string handler, Bytes body = {},
                         const CallOptions& options = {}) const;

 private:
  friend class Work;
  WorkKind(std::shared_ptr<WorkKeeper>, std::string name);
  std::shared_ptr<WorkKeeper> keeper_;
  std::string name_;
};

struct WorkOptions {
  std::string space{};    // The namespace of the keys, which begin with "work/".
  std::string member{};   // This copy's name; empty: a random number.
  std::string address{};  // Where other copies reach this one; any text.
  std::map<std::string, std::string> attributes{};  // Names and values, such as "rack".
  Resources capacity{};  // For pieces that need resources: see `WorkSpec::each`.
  // How long others wait if this copy disappears without notice. The lease is renewed three times
  // in this period; if no renewal succeeds for this long, this copy loses its pieces. The default
  // outlasts an election of the log: see docs/concepts/sharding-work.md.
  Duration ttl = std::chrono::seconds(3);
  // A piece goes only to a copy whose version is at least that of its earlier owners. Raise it when
  // older builds cannot take over what this one has stored.
  std::uint32_t version = 0;
};

class Work {
 public:
  // Joins as soon as the registry responds, without further calls. The registry must outlive it.
  // Fails with `invalid_argument`; the context says what is wrong.
  static Result<Work> open(Registry&, WorkOptions options = {});

  Work(Work&&) noexcept;
  Work& operator=(Work&&) noexcept;
  // Ends all calls of handlers. The pieces of this copy go to others when its lease has ended: call
  // `leave` before, or stop them by then.
  ~Work();

  // Offers to run pieces of this kind. The first `spec` says how much of it there is. A later one
  // counts only if no copy has provided it before, and only in the fields that differ from its
  // predecessor; so a restart undoes neither `WorkKind::declare` nor a newer build. Fails with
  // `already_exists` if this copy already offers the kind.
  Result<WorkKind> provide(const std::string& kind, WorkSpec spec, WorkHandlers handlers);
  // Returns a kind that other copies run, to look up its owners.
  WorkKind kind(const std::string& name) const;

  // Lets all copies call this handler by its name. Fails with `already_exists`, and like the calls
  // with `unsupported` unless this object is from `Node::open_work`.
  Result<void> serve(const std::string& name, CallHandler handler);
  // Runs a handler at the copy with this `WorkMember::name`, which may be this one. The call waits
  // for a copy that is absent or busy. It fails with `not_found` if the copy lacks the handler,
  // `unreachable` if the copy was lost during the call, and `overloaded` beside 100,000 open calls
  // or 1 GiB of their bodies.
  Op<Bytes> call(std::string member, std::string handler, Bytes body = {},
                 const CallOptions& options = {}) const;
  OutgoingCall open_call(std::string member, std::string handler, Bytes body = {},
                         const CallOptions& options = {}) const;

  // Gives up all pieces; others take them over, as many at a time as each kind allows. Completes
  // when none is left here. `timed_out` means that others had no room, or that a piece here did not
  // stop in time (30 seconds by default). The remaining pieces are then told to stop, and go to
  // others when they have.
  Op<void> leave(const CallOptions& options = {});

  std::vector<WorkMember> members() const;  // As this copy knows them, the oldest first.

 private:
  friend struct WorkAccess;
  explicit Work(std::shared_ptr<WorkKeeper>);
  std::shared_ptr<WorkKeeper> keeper_;
};

}  // namespace cluster
