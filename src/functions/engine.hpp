// What the handles of one `Functions` share. It lives as long as any future does, but its `Parts`
// end with `close`.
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
  Engine(Work, FunctionOptions);
  ~Engine();

  Result<void> open();
  void close();

  // Any thread may call. The step gets the `Parts`.
  template <class Step>
  void soon(Step step) {
    loop->soon([this, step = std::move(step)]() mutable { step(*parts_); });
  }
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
  Catalog catalog;
  struct {
    std::atomic<std::uint64_t> submitted, ran, retried, stolen, recomputed, fetched_bytes;
  } counts;

 private:
  std::function<void()> simulator();
  Result<void> serve(const std::string& name, void (*take)(Parts&, IncomingCall, Promise<Bytes>));

  std::atomic<CallNumber> numbers_ = 0;
  std::atomic<bool> is_closed_ = false;
  std::unique_ptr<Parts> parts_;
};

Error closed_error(Outcome);

}  // namespace cluster::functions
