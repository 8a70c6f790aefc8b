// Common patterns on shared keys: elections, locks, barriers, counters, service discovery, and
// configuration that is reloaded when it changes. Each uses a few keys of a `Registry`.
//
//   auto lock = Lock::acquire(registry, "nightly-report").get().value();
//   storage.write(report, lock.token());   // which refuses tokens older than it has seen
//
// A lock or an election is a queue: each participant has a key with a lease, behind the earlier
// ones. The holder's right depends on the lease, so it must stop when `lost()` completes. A process
// may also be paused just before it acts. Therefore pass the token to the resource that it acts on:
// tokens grow from holder to holder, and the resource should refuse older ones.
//
// Threads: every method may be called from any thread. Observers are called where the runtime
// delivers, one call at a time, and not after their object's destructor has returned on that
// thread.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <type_traits>
#include <vector>

#include "cluster/keys.hpp"
#include "cluster/op.hpp"
#include "cluster/registry.hpp"
#include "cluster/types.hpp"

namespace cluster {

struct RecipeOptions {
  std::string space{};  // The namespace of the keys.
  // The lease's time to live: how long others wait if the holder dies.
  Duration ttl = std::chrono::seconds(10);
  Duration patience{};       // Maximum time to wait for one's turn; 0: no limit.
  std::stop_token cancel{};  // Stops the wait from any thread.
};

// A lock that is held by one process, or shared by any number of them. Keys: "lock/NAME/x-LEASE"
// (exclusive) or "lock/NAME/s-LEASE" (shared).
class Lock {
 public:
  enum class Kind : std::uint8_t { exclusive = 0, shared = 1 };

  // Yields the lock once it is held. After `timed_out` or `cancelled` it is not held, and will not
  // be. Locks are granted in the order of the calls: an exclusive one waits for all earlier ones, a
  // shared one only for earlier exclusive ones.
  static Op<Lock> acquire(Registry&, const std::string& name, Kind kind = Kind::exclusive,
                          const RecipeOptions& options = {});

  Lock(Lock&&) noexcept;
  Lock& operator=(Lock&&) noexcept;
  ~Lock();  // Releases the lock without waiting.

  Revision token() const;
  LeaseId lease() const;  // Attach further keys to this lease to delete them with the lock.
  // Completes when this process must stop acting on the lock: it was released, or its lease has
  // ended or could have ended.
  Op<LeaseLoss> lost();
  Op<Revision> release();

 private:
  friend class Turn;
  friend class Election;
  struct Held;
  explicit Lock(std::unique_ptr<Held>);
  std::unique_ptr<Held> held_;
};

// One candidate leads. When it resigns or disappears, the candidate that has waited longest takes
// over. Keys: "election/NAME/x-LEASE", with the candidates' values.
class Election {
 public:
  struct Leader {
    Bytes value;
    Revision token;

    friend bool operator==(const Leader&, const Leader&) = default;
  };

  // Completes once this candidate leads.
  static Op<Election> win(Registry&, const std::string& name, Bytes value,
                          const RecipeOptions& options = {});
  // Yields the current leader, or nothing if there is no candidate.
  static Op<std::optional<Leader>> leader(Registry&, const std::string& name,
                                          const KeyCallOptions& options = default_key_call);

  Revision token() const { return lock_.token(); }
  LeaseId lease() const { return lock_.lease(); }
  Op<LeaseLoss> lost() { return lock_.lost(); }
  Op<Revision> resign() { return lock_.release(); }

 private:
  explicit Election(Lock lock) : lock_(std::move(lock)) {}
  Lock lock_;
};

// Opens for everybody once `count` participants have entered, and then stays open. Keys:
// "barrier/NAME/...".
class Barrier {
 public:
  // Yields the revision at which the barrier opened. A participant that stops waiting is no longer
  // counted.
  static Op<Revision> enter(Registry&, const std::string& name, std::uint64_t count,
                            const RecipeOptions& options = {});
  // Closes the barrier for the next participants.
  static Op<DeleteResult> reset(Registry&, const std::string& name,
                                const KeyCallOptions& options = default_key_call);
};

// A number that is stored under a key of the caller's choice; a missing key counts as 0.
class Counter {
 public:
  // The registry must outlive it.
  Counter(Registry& registry, std::string key) : registry_(&registry), key_(std::move(key)) {}

  // Yields the new value. After an error with `Outcome::maybe`, `delta` may have been added.
  Op<std::int64_t> add(std::int64_t delta, const KeyCallOptions& options = default_key_call);
  Op<std::int64_t> get(const KeyCallOptions& options = default_key_call);

 private:
  Registry* registry_;
  std::string key_;
};

// Ensures that only the newest owner of something writes its data here. It complements a lock, an
// election or a piece of shared work.
//
//   auto fence = Fence::claim(registry, "shard/7", piece.token()).get().value();
//   fence.write({PutKey{"shard/7/count", Bytes("8")}}).get();
//
// The key with the given name holds the newest token. Copies of a `Fence` are equivalent. Both
// calls may be repeated after an error with `Outcome::maybe`: see `until_answered`.
class Fence {
 public:
  // From now on no older token can write. Fails with `fenced` if a newer owner has claimed the
  // fence.
  static Op<Fence> claim(Registry&, std::string name, Revision token,
                         const KeyCallOptions& options = default_key_call);
  // Returns a fence that was claimed before, for a program that stored only the name and the token.
  static Fence claimed(Registry&, std::string name, Revision token, std::string space = {});

  // Executes all operations or none. Yields whether all of `when` held. Fails with `fenced` if a
  // newer owner has claimed the fence; stop then. The registry must outlive the operation.
  Op<bool> write(std::vector<KeyOperation> operations, std::vector<Compare> when = {},
                 const CallOptions& options = {});

 private:
  Fence(Registry& registry, std::string name, Bytes token, std::string space)
      : registry_(&registry),
        name_(std::move(name)),
        token_(std::move(token)),
        space_(std::move(space)) {}
  Registry* registry_;
  std::string name_;
  Bytes token_;
  std::string space_;
};

struct ErasedKeys {
  std::uint64_t deleted = 0;
  Revision revision;  // Revision of the last change; if nothing was deleted, the registry's.

  friend bool operator==(const ErasedKeys&, const ErasedKeys&) = default;
};

// Deletes all keys of the range, however many there are. Up to `KeyLimits::deletes_max` keys are
// deleted in one transaction; more are deleted in several, and others see the intermediate states.
// After an error some keys may be left, and the context says how many were deleted: call it again.
Op<ErasedKeys> erase_all(Registry&, KeyRange range,
                         const KeyCallOptions& options = default_key_call);

class KeyMirror;  // Internal.
class ServiceAnnouncement;

// Announces a member of a service for as long as this object and its process live. If its lease is
// lost because the process was disconnected for too long, the member is announced again. Keys:
// "service/NAME/MEMBER".
class ServiceEntry {
 public:
  static Op<ServiceEntry> announce(Registry&, const std::string& service, const std::string& member,
                                   Bytes about, const RecipeOptions& options = {});
  ServiceEntry(ServiceEntry&&) noexcept;
  ServiceEntry& operator=(ServiceEntry&&) noexcept;
  ~ServiceEntry();  // Withdraws the announcement without waiting.

 private:
  explicit ServiceEntry(std::shared_ptr<ServiceAnnouncement>);
  std::shared_ptr<ServiceAnnouncement> announcement_;
};

// A local copy of the keys under a prefix, which follows their changes. Reads need no messages, and
// may be slightly out of date.
class KeyMap {
 public:
  using Values = std::map<std::string, Bytes>;
  using Observer = std::function<void(const Values&)>;

  KeyMap(KeyMap&&) noexcept;
  KeyMap& operator=(KeyMap&&) noexcept;
  ~KeyMap();

  std::optional<Bytes> get(const std::string& key) const;
  Values all() const;
  // The local copy includes all changes up to this revision. It is 0 if the copy is no longer
  // updated: `error` says why.
  Revision revision() const;
  std::optional<Error> error() const;

 protected:
  explicit KeyMap(std::shared_ptr<KeyMirror>);
  static Op<std::shared_ptr<KeyMirror>> follow(Registry&, std::string prefix, std::string space,
                                               Observer);
  std::shared_ptr<KeyMirror> mirror_;
};

// The current members of a service.
class Services : public KeyMap {
 public:
  // Yields the object with all members that are announced now. The observer is first called with
  // them, and then after each change.
  static Op<Services> watch(Registry&, const std::string& service, Observer observer = {},
                            const RecipeOptions& options = {});

 private:
  using KeyMap::KeyMap;
};

// A configuration that all copies of a program share and reload when it changes. Keys:
// "config/NAME/KEY".
class ConfigMap : public KeyMap {
 public:
  // The registry must outlive it.
  static Op<ConfigMap> open(Registry&, const std::string& name, Observer observer = {},
                            const RecipeOptions& options = {});

  // `get` of this object returns the new value once the change has arrived here, possibly after the
  // call has completed.
  Op<Revision> set(const std::string& key, Bytes value, const CallOptions& options = {});
  Op<DeleteResult> erase(const std::string& key, const CallOptions& options = {});

 private:
  ConfigMap(Registry&, std::shared_ptr<KeyMirror>, std::string prefix, std::string space);
  Registry* registry_;
  std::string prefix_;
  std::string space_;
};

// True if the same request may soon succeed: there was no leader, the timeout passed, or nobody
// could be reached.
bool is_worth_asking_again(const Error& error);
// Puts the calling thread to sleep for 50 ms.
void pause_between_questions();

// Repeats a request while the cluster changes its leader.
//
//   auto fence = until_answered([&] { return Fence::claim(registry, "shard/7", piece.token()); },
//                               [&] { return piece.is_held(); });
//
// Calls `ask`, which returns an `Op`, until the result is a value or an error that a repetition
// does not change. After each other error it calls `goes_on`, if given, and stops if that returns
// false. Returns the last result. It blocks, so call it only on the program's own threads.
//
// Use it for requests that may safely be executed twice: reads, puts of the same value, writes
// through a `Fence`, and transactions whose condition no longer holds once they were applied.
template <class Ask>
Result<typename std::invoke_result_t<Ask&>::value_type> until_answered(
    Ask ask, const std::function<bool()>& goes_on = {}) {
  for (;;) {
    auto answer = ask().get();
    if (answer || !is_worth_asking_again(answer.error())) return answer;
    if (goes_on && !goes_on()) return answer;
    pause_between_questions();
  }
}

}  // namespace cluster
