// A command's access to users' keys: a registry that sends its requests to the masters, and
// functions that wait for the results.
#pragma once

#include <future>
#include <memory>
#include <utility>

#include "cli.hpp"
#include "client.hpp"
#include "cluster/registry.hpp"
#include "text.hpp"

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
    return wait_with_notice(std::move(op), std::chrono::seconds(1), timeout_);
  }
  // Waits for an operation without a time limit, as long as a master answers.
  Result<WatchBatch> wait_for_news(Op<WatchBatch> op) {
    return wait_with_notice(std::move(op), std::chrono::seconds(11), {});
  }

  // Returns all keys of the range at one revision, with as many requests as needed. `limit` 0: no
  // limit.
  Result<RangeResult> range(KeyRange, RangeOptions);
  Result<TransactionResult> change(Transaction);

 private:
  KeySession(std::unique_ptr<CliClient> client, Registry keys, const KeyOptions& options);

  // Says once what the command waits for, if the operation takes longer than `quiet`.
  template <class T>
  Result<T> wait_with_notice(Op<T> op, Duration quiet, Duration timeout) {
    std::optional<Result<T>> result;
    std::promise<void> promise;
    const std::future<void> done = promise.get_future();
    op.then([&result, completion = std::move(promise)](Result<T> value) mutable {
      result.emplace(std::move(value));
      completion.set_value();
    });
    if (done.wait_for(quiet) == std::future_status::timeout && !std::exchange(has_said_, true)) {
      complain(waiting_notice(client_->found(), timeout));
    }
    done.wait();
    return *std::move(result);
  }

  bool has_said_ = false;
  std::unique_ptr<CliClient> client_;
  // Declared last, so that it is destroyed before the objects that it uses.
  std::optional<Registry> keys_;
  const KeyCallOptions call_;
  const Duration timeout_;
};

}  // namespace cluster::app
