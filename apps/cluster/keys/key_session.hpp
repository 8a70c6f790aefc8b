// A command's access to users' keys: a registry that sends its requests to the masters, and
// functions that wait for the results.
#pragma once

#include <memory>

#include "cli.hpp"
#include "client.hpp"
#include "cluster/registry.hpp"

namespace cluster::app {

// The options that all commands for users' keys share.
struct KeyOptions {
  ConnectOptions client;
  std::string space;  // The namespace.
  bool json = false;
};

// Adds the options that all these commands share.
void add_keys(CliCommand, KeyOptions&, bool has_json = true);

class KeySession {
 public:
  // Does not connect yet. `clock_drift_permille_max` is passed on to `RegistryClientOptions`.
  static Result<std::unique_ptr<KeySession>> open(const KeyOptions&,
                                                  std::uint32_t clock_drift_permille_max = 10);

  Registry& keys() { return *keys_; }
  const KeyCallOptions& call() const { return call_; }  // Selects the command's namespace.
  template <class T>
  Result<T> wait(Op<T> op) {
    return client_->await_leader(std::move(op), timeout_);
  }
  // Waits for an operation without a time limit, as long as a master answers.
  Result<WatchBatch> wait_for_news(Op<WatchBatch> op) {
    return client_->await_leader(std::move(op), {}, std::chrono::seconds(10));
  }

  // Returns all keys of the range at one revision, with as many requests as needed. `limit` 0: no
  // limit.
  Result<RangeResult> range(KeyRange, RangeOptions);
  Result<TransactionResult> change(Transaction);

 private:
  KeySession(std::unique_ptr<CliClient> client, Registry keys, const KeyOptions& options);

  std::unique_ptr<CliClient> client_;
  // Declared last, so that it is destroyed before the objects that it uses.
  std::optional<Registry> keys_;
  const KeyCallOptions call_;
  const Duration timeout_;
};

}  // namespace cluster::app
