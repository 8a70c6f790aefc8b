// The interface behind `Registry`: a member's own state (key_registry_core.hpp) or a connection to
// members (remote_registry.hpp). key_registry.cpp turns calls into commands and responses into
// results; a backend executes the commands.
//
// Every function may be called from any thread; no callback runs inside a call.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "cluster/registry.hpp"
#include "registry/keys/keys_command.hpp"
#include "runtime/host.hpp"

namespace cluster::registry {

// Base of objects that live for one call. Their memory is reused for the next call.
struct PoolAllocated {
  static void* operator new(std::size_t size) { return cluster_detail::take_block(size); }
  static void operator delete(void* memory, std::size_t size) {
    cluster_detail::give_block(memory, size);
  }
};

// Converts the state's response into the result of a transaction.
Result<TransactionResult> transaction_of(KeyAnswer);

// Waits for the response to one command.
class Waiter : public PoolAllocated {
 public:
  virtual ~Waiter() = default;
  virtual void answer(Result<KeyAnswer>) = 0;
  // Called with the state's own response, which settles the command; `answer` alone also gets
  // errors of the log.
  virtual void decide(Result<KeyAnswer> answered) { answer(std::move(answered)); }
};

template <class T, class Make>
class WaiterOf final : public Waiter {
 public:
  WaiterOf(Promise<T> promise, Make make) : promise_(std::move(promise)), make_(std::move(make)) {}
  void answer(Result<KeyAnswer> result) override {
    if (!result) return promise_.complete(std::move(result).error());
    promise_.complete(make_(*std::move(result)));
  }

 private:
  Promise<T> promise_;
  Make make_;
};

// The sequence numbers of a session. Guarded by its backend.
struct SessionBook {
  LeaseId lease;
  std::uint64_t next_sequence = 1;
  std::set<std::uint64_t> open;  // Numbers of commands without a response.

  // Returns the stamp for the next command.
  SessionStamp stamp() {
    const std::uint64_t sequence = next_sequence++;
    open.insert(sequence);
    return {.session = lease, .sequence = sequence, .acknowledged_below = *open.begin()};
  }
};

// An open watch; the destructor ends it.
class OpenWatch {
 public:
  virtual ~OpenWatch() = default;
  virtual Op<WatchBatch> next() = 0;
  virtual std::optional<WatchEnd> ended() const = 0;
};

}  // namespace cluster::registry

namespace cluster {

class RegistryBackend {
 public:
  virtual ~RegistryBackend() = default;

  virtual runtime::Host& runtime_host() const = 0;
  virtual runtime::HostHold& hold() = 0;
  // Ends open calls with `closed`. Nothing but the destructor may be called afterwards.
  virtual void stop() = 0;
  virtual Log* member_log() = 0;  // Null for a client.
  virtual Revision revision() const = 0;
  virtual Revision compacted() const = 0;

  virtual Op<std::optional<KeyValue>> get(std::string key, const KeyCallOptions&) = 0;
  virtual Op<RangeResult> range(KeyRange, RangeOptions, const KeyCallOptions&) = 0;
  // Executes a transaction that only reads.
  virtual Op<TransactionResult> read(Transaction, const KeyCallOptions&) = 0;
  virtual Result<std::unique_ptr<registry::OpenWatch>> open_watch(const KeyRange&,
                                                                  const WatchOptions&,
                                                                  const KeyCallOptions&) = 0;

  // Executes a command and always calls `waiter`. With a session the command is applied once,
  // however often it is sent.
  virtual void submit(registry::KeyCommand, const CallOptions&, std::unique_ptr<registry::Waiter>,
                      const std::shared_ptr<registry::SessionBook>& session) = 0;

  virtual LeaseId draw_lease() = 0;
  // Starts renewing a lease. `sent_at` is when the command that granted it was sent.
  virtual void keep(LeaseId, Duration ttl, Time sent_at) = 0;
  virtual void keep_no_longer(LeaseId) = 0;
  // Returns the time until which a kept lease certainly lives; the clock's zero if it is not kept.
  virtual Time sure_until(LeaseId) const = 0;
  virtual Op<LeaseLoss> lease_loss(LeaseId) = 0;
  virtual std::optional<LeaseInfo> lease(LeaseId) const = 0;
  virtual std::vector<NamespaceInfo> namespaces() const = 0;
  // Linearizable, like the reads above.
  virtual Op<std::vector<NamespaceInfo>> list_namespaces(const CallOptions&) = 0;
  virtual Op<std::vector<LeaseInfo>> list_leases(const CallOptions&) = 0;
};

}  // namespace cluster

namespace cluster::registry {
using Backend = RegistryBackend;
}
