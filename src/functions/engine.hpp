// What the handles of one `Functions` share. It lives as long as any future does, but its `Parts`
// end with `stop`.
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "cluster/functions.hpp"
#include "functions/loop.hpp"
#include "functions/messages.hpp"
#include "functions/runner.hpp"
#include "functions/stored_value.hpp"

namespace cluster::functions {

using cluster_detail::Argument;
using cluster_detail::Arguments;
using cluster_detail::Body;
using cluster_detail::CallScope;
using cluster_detail::FunctionAddress;
using cluster_detail::FutureRef;
using cluster_detail::FutureState;
using cluster_detail::Payload;
using cluster_detail::ScopeRef;
using cluster_detail::SignatureRef;
using cluster_detail::StoredValue;

class Borrower;
struct Parts;

// The functions that this copy has defined. Any thread may call.
class Catalog {
 public:
  Result<void> add(SignatureRef, FunctionAddress, Body);
  SignatureRef signature_at(FunctionAddress) const;
  std::shared_ptr<const Body> body_of(std::uint64_t function) const;
  std::vector<std::uint64_t> functions() const;
  void clear();

 private:
  mutable std::mutex mutex_;
  std::map<std::string, SignatureRef> names_;
  std::map<FunctionAddress, SignatureRef> addresses_;
  std::map<std::uint64_t, std::shared_ptr<const Body>> bodies_;
};

class Engine : public std::enable_shared_from_this<Engine> {
 public:
  // Without a `Work` it has no other copies, and no registry.
  Engine(runtime::Host&, std::optional<Work>, FunctionOptions);
  ~Engine();

  Result<void> open();
  // `unblock` is called when the calls are cancelled, before it waits for them.
  void stop(const std::function<void()>& unblock = {});
  void close();  // Also ends the `Work`.

  // Any thread may call. The step gets the `Parts`.
  template <class Step>
  void soon(Step step) {
    loop->soon([this, step = std::move(step)]() mutable { step(*parts_); });
  }
  template <class Step>
  void after_submissions(Step step, bool may_wait = false) {
    loop->in_batch(
        loop->submissions, [this, step = std::move(step)]() mutable { step(*parts_); }, may_wait);
  }
  Result<void> define(SignatureRef, FunctionAddress, Body);
  std::optional<Error> refusal() const;  // Has a value after `close`, and in a fork.
  bool may_block() const;
  CallNumber next_number() { return ++numbers_; }
  Rank new_family() { return {.family = next_number() << 16 | (copy & 0xffff)}; }

  std::optional<Work> work;
  const std::shared_ptr<Registry> registry;
  runtime::Host& host;
  const std::shared_ptr<void> host_memory;
  const std::shared_ptr<Executor> delivery;
  const WorkOptions work_options;
  const std::uint64_t copy;
  const std::uint32_t slots;
  const Resources resources;
  const std::shared_ptr<ValueSpace> space;
  const std::shared_ptr<Loop> loop;
  const std::shared_ptr<Runner> runner;
  // A copy gets calls for about this long in advance.
  const Duration window_time;
  std::shared_ptr<Borrower> borrower;  // Null if the slots are the copy's own.
  Catalog catalog;
  std::atomic<std::uint64_t> known_slots = 0;  // It sums all copies that take its calls.
  struct {
    std::atomic<std::uint64_t> submitted, ran, retried, stolen, recomputed, fetched_bytes,
        mapped_bytes;
  } counts;

 private:
  Result<void> join();
  std::function<void()> simulator();
  Result<void> serve(const std::string& name, void (*take)(Parts&, IncomingCall, Promise<Bytes>));

  std::atomic<CallNumber> numbers_ = 0;
  std::atomic<bool> is_closed_ = false;
  std::unique_ptr<Parts> parts_;
};

Error closed_error(Outcome);
runtime::Host& host_of(const Work&);

}  // namespace cluster::functions
