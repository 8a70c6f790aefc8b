// The registry that applications embed: the user's keys (cluster/keys.hpp) on a replicated log.
//
//   auto registry = Registry::open(runtime, {.log = options}).value();
//   registry.put("config/limit", Bytes(ByteView("8"))).get().value();
//   auto limit = registry.get("config/limit").get().value();
//
// Any member accepts any call. Reads are linearizable unless requested otherwise: they see
// everything that was written anywhere before the call, on followers as well as on the leader. Each
// member serves its own watches from its own state.
//
// A write that fails with `Outcome::maybe` may have been applied. A write through a `Session` is
// retried until its timeout, and is applied at most once.
//
// A process that is not a member calls `connect` instead of `open`. It connects to the masters of a
// cluster, or to members whose `RegistryOptions` admit clients, and uses the same class:
//
//   auto registry = Registry::connect(runtime, {.members = masters}).value();
//
// A client's write is applied once, however often it had to be sent, and its watches move from
// member to member. A client has no local state: see `is_member`.
//
// Threads: every method may be called from any thread and returns at once with an `Op`. Destroying
// the registry completes open calls with `Errc::closed`.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "cluster/keys.hpp"
#include "cluster/log.hpp"
#include "cluster/op.hpp"
#include "cluster/result.hpp"
#include "cluster/runtime.hpp"

namespace cluster {

class RegistryBackend;  // Internal, like everything that is declared without a description.

struct RegistryOptions {
  LogOptions log{};  // The registry sets `state_machine` itself.
  // How often a watch with `wants_progress` gets a progress report while nothing changes.
  Duration progress_interval = std::chrono::seconds(5);
  // How often the leader makes the members compare their states if something has changed; 0: never.
  // A member whose state differs from that of the majority stops permanently and writes the first
  // differing key into its directory.
  Duration digest_interval = std::chrono::seconds(60);
  // Lets processes that are not members use the registry, at the member's known endpoint.
  bool serve_clients = false;
  std::size_t clients_max = 1000;  // Further clients are rejected and try another member.
  // Watches that wait for changes; further ones end with `overloaded`.
  std::size_t client_watches_max = 10'000;
};

struct RegistryClientOptions {
  std::vector<Endpoint> members{};  // Some masters, or members that serve clients.
  Duration request_timeout = std::chrono::seconds(10);
  std::size_t queue_bytes_max = 64 << 20;  // Calls beyond this limit fail with `overloaded`.
  // Time to live of the lease by which writes are applied once. A client that is disconnected for
  // longer cannot tell whether its open writes were applied: they fail with `Outcome::maybe`.
  Duration session_ttl = std::chrono::seconds(60);
  Duration progress_interval = std::chrono::seconds(5);  // See `RegistryOptions`.
  std::uint32_t clock_drift_permille_max = 10;           // See `LogOptions`.
  // Proves who this program is (`cluster tokens`). Empty: the certificate of the runtime does.
  std::string token{};
};

struct KeyCallOptions {
  std::string space{};  // The namespace.
  // Reads only: answer from this member's state without asking the leader; the result may be old.
  bool is_local = false;
  CallOptions call{};
};
inline const KeyCallOptions default_key_call{};

struct LeaseLoss {
  LeaseId lease;
  // False: the lease may still exist, but this process can no longer rely on it.
  bool has_ended = false;

  friend bool operator==(const LeaseLoss&, const LeaseLoss&) = default;
};

class Registry {
 public:
  class Session;
  class Watch;

  // Opens a member, like `Log::open`. A replica that reads an entry of a newer version stops there:
  // its calls fail with `unsupported` until it is restarted with that version.
  static Result<Registry> open(Runtime&, RegistryOptions);
  // Returns without connecting: calls wait for a connection, or until their timeout.
  static Result<Registry> connect(Runtime&, RegistryClientOptions);

  Registry(Registry&&) noexcept;
  Registry& operator=(Registry&&) noexcept;
  ~Registry();  // A client's destructor waits, at most one second, until its leases are revoked.

  // False for a client. A client has no log and no local state: `revision` is the newest that it
  // was told, `compacted`, `lease` and `namespaces` are empty, and `is_local` has no effect on
  // reads.
  bool is_member() const;
  Log& log();  // Members only: aborts the program on a client.
  // The newest revision that this member has applied.
  Revision revision() const;
  Revision compacted() const;

  Op<std::optional<KeyValue>> get(std::string key,
                                  const KeyCallOptions& options = default_key_call);
  Op<RangeResult> range(KeyRange range, RangeOptions what = {},
                        const KeyCallOptions& options = default_key_call);

  // Yields the revision of the change.
  Op<Revision> put(std::string key, Bytes value, const KeyCallOptions& options = default_key_call);
  Op<Revision> put(PutKey put, const KeyCallOptions& options = default_key_call);
  Op<DeleteResult> erase(KeyRange range, const KeyCallOptions& options = default_key_call);
  // A transaction that only reads is not written to the log.
  Op<TransactionResult> transact(Transaction transaction,
                                 const KeyCallOptions& options = default_key_call);

  // Watches changes from `what.from` on, or from the next one. The registry never waits for a slow
  // watcher: see `WatchOptions::queue_events_max`. A client's watch has no queue, so a slow client
  // may find that the changes are no longer kept. Without `what.from`, a client's watch starts
  // after everything that was acknowledged when a member receives the request, which is before any
  // later write of this client. Only the namespace of `options` is used; `Watch::close` ends the
  // watch.
  Result<Watch> watch(KeyRange range, WatchOptions what = {},
                      const KeyCallOptions& options = default_key_call);

  // Grants a lease with a random id. With `is_kept` this registry renews it, together with all its
  // other leases in one command, until the lease is revoked or the registry is destroyed.
  Op<LeaseInfo> grant_lease(Duration ttl, bool is_kept = true, const CallOptions& options = {});
  // Renews `leases` and yields those that have already ended.
  Op<std::vector<LeaseId>> keep_alive(std::vector<LeaseId> leases, const CallOptions& options = {});
  // Ends the lease and deletes its keys.
  Op<Revision> revoke_lease(LeaseId lease, const CallOptions& options = {});
  // Returns the lease as this member knows it.
  std::optional<LeaseInfo> lease(LeaseId lease) const;
  // Completes when a lease that this registry keeps has ended or could have ended: its time to live
  // has nearly passed on this clock since the last successful renewal was sent. Stop acting on the
  // lease then. The safety margin is `LogOptions::clock_drift_permille_max`. Fails with `not_found`
  // for a lease that is not kept here.
  Op<LeaseLoss> lease_loss(LeaseId lease);

  // Opens a session with its own lease, which this registry keeps.
  Op<Session> open_session(Duration ttl, const CallOptions& options = {});

  Op<Revision> compact(Revision upto, const CallOptions& options = {});
  Op<Revision> set_history_policy(HistoryPolicy policy, const CallOptions& options = {});
  Op<Revision> set_namespace(std::string name, KeyQuota quota, const CallOptions& options = {});
  Op<Revision> remove_namespace(std::string name, const CallOptions& options = {});
  std::vector<NamespaceInfo> namespaces() const;  // As this member knows them.
  // Lists all of them with a linearizable read; leases are sorted by id.
  Op<std::vector<NamespaceInfo>> list_namespaces(const CallOptions& options = {});
  Op<std::vector<LeaseInfo>> list_leases(const CallOptions& options = {});

 private:
  friend struct RegistryAccess;
  struct Core;  // The implementation of a member.
  explicit Registry(std::shared_ptr<RegistryBackend> backend);
  std::shared_ptr<RegistryBackend> backend_;
};

// Applies each write once. At most `KeyLimits::session_answers_max` writes may be open at a time;
// more fail with `overloaded`. Once the session's lease has ended, writes fail with `not_found`:
// those that were open may have been applied before, later ones are not.
class Registry::Session {
 public:
  Session(Session&&) noexcept;
  Session& operator=(Session&&) noexcept;
  ~Session();  // Stops renewing the lease, which then expires.

  LeaseId lease() const;
  Op<Revision> put(PutKey put, const KeyCallOptions& options = default_key_call);
  Op<DeleteResult> erase(KeyRange range, const KeyCallOptions& options = default_key_call);
  Op<TransactionResult> transact(Transaction transaction,
                                 const KeyCallOptions& options = default_key_call);
  // Ends the lease and deletes its keys immediately.
  Op<Revision> close(const CallOptions& options = {});

 private:
  friend class Registry;
  struct Impl;
  explicit Session(std::unique_ptr<Impl> impl);
  std::unique_ptr<Impl> impl_;
};

class Registry::Watch {
 public:
  Watch(Watch&&) noexcept;
  Watch& operator=(Watch&&) noexcept;
  ~Watch();

  // Yields the next events once there are any; call one `next` at a time. After an error the watch
  // is over: `ended` says why, and where another watch can continue.
  Op<WatchBatch> next();
  std::optional<WatchEnd> ended() const;
  // Ends the watch from any thread: pending and later calls of `next` fail with `closed`. The
  // `upto` of the last batch says where another watch can continue.
  void close();

 private:
  friend class Registry;
  struct Impl;
  explicit Watch(std::unique_ptr<Impl> impl);
  std::unique_ptr<Impl> impl_;
};

}  // namespace cluster
