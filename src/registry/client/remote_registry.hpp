// The registry of a process that is not a member: it sends requests to members (remote_keys.hpp),
// and repeats each at other members until one answers or the timeout passes. `ClientCore` decides
// when a command is sent, and how it ends.
#pragma once

#include <condition_variable>
#include <cstdint>
#include <memory>
#include <mutex>
#include <optional>
#include <vector>

#include "api/admin/client.hpp"
#include "registry/client/backend.hpp"
#include "registry/client/client_core.hpp"
#include "registry/client/remote_keys.hpp"

namespace cluster::registry {

// Extracts the state's response from a member's response.
Result<KeyAnswer> answer_of(Result<wire::AdminBody>);

class RemoteRegistry final : public Backend, public std::enable_shared_from_this<RemoteRegistry> {
 public:
  RemoteRegistry(runtime::Host&, RegistryClientOptions);
  void start();  // Must be called before the first call.

  runtime::HostHold& hold() override { return host_hold_; }
  runtime::Host& runtime_host() const override { return host_; }
  // Closes the client's own session. Waits up to a second for that and for leases that are being
  // revoked, unless it is called on a delivering thread.
  void stop() override;
  Log* member_log() override { return nullptr; }
  Revision revision() const override;
  Revision compacted() const override { return {}; }

  Op<std::optional<KeyValue>> get(std::string key, const KeyCallOptions&) override;
  Op<RangeResult> range(KeyRange, RangeOptions, const KeyCallOptions&) override;
  Op<TransactionResult> read(Transaction, const KeyCallOptions&) override;
  Result<std::unique_ptr<OpenWatch>> open_watch(const KeyRange&, const WatchOptions&,
                                                const KeyCallOptions&) override;
  void submit(KeyCommand, const CallOptions&, std::unique_ptr<Waiter>,
              const std::shared_ptr<SessionBook>& session) override;

  LeaseId draw_lease() override { return LeaseId(host_.random_seed() | 1); }
  void keep(LeaseId, Duration ttl, Time sent_at) override;
  void keep_no_longer(LeaseId) override;
  Time sure_until(LeaseId) const override;
  Op<LeaseLoss> lease_loss(LeaseId) override;
  std::optional<LeaseInfo> lease(LeaseId) const override { return std::nullopt; }
  std::vector<NamespaceInfo> namespaces() const override { return {}; }
  Op<std::vector<NamespaceInfo>> list_namespaces(const CallOptions&) override;
  Op<std::vector<LeaseInfo>> list_leases(const CallOptions&) override;

  // Yields the newest revision for a watch to start from. Commands that are submitted after this
  // call wait until it is complete.
  Op<Revision> mark();
  // Sends one request to any member that answers. `timeout` 0: the client's own.
  Op<wire::AdminBody> ask(wire::AdminBody question, Duration timeout);
  void set_members(std::vector<Endpoint>);  // The list is not empty.
  const RegistryClientOptions& options() const { return options_; }

 private:
  using Effects = ClientCore::Effects;

  template <class T, class Make>
  Op<T> ask_keys(Transaction, const KeyCallOptions&, Make);
  Op<wire::AdminBody> ask_locked(wire::AdminBody question, Duration timeout);
  void list_leases_after(LeaseId last, std::vector<LeaseInfo> known, Duration timeout,
                         Promise<std::vector<LeaseInfo>>);

  // Calls `change(core_, effects)` with the mutex, sends what it wants, and tells callers their
  // results without the mutex. Does nothing after `stop`.
  template <class Change>
  void apply(Change change) {
    Effects effects;
    {
      std::lock_guard lock(mutex_);
      if (stopped_) return;
      change(core_, effects);
      perform(effects);
    }
    tell(effects);
  }
  static void tell(Effects&);  // Without the mutex.
  // These require the mutex.
  void perform(Effects&);
  void open_session();
  void renew(KeptLeases::Renewal);
  void arm();

  runtime::Host& host_;
  runtime::HostHold host_hold_{.memory = host_.hold().memory};
  const RegistryClientOptions options_;
  const Logger logger_;

  mutable std::mutex mutex_;
  std::optional<Error> stopped_;  // Guarded by `mutex_`, like all members below.
  std::unique_ptr<admin::Client> members_;
  std::uint64_t numbers_ = 0;  // Numbers the commands.
  ClientCore core_;
  std::condition_variable revoked_;  // Signalled when no lease is being revoked.
  Time armed_ = time_never;
  std::unique_ptr<runtime::Alarm> alarm_;  // Used on the node thread.
};

}  // namespace cluster::registry
