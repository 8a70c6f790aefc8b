// `Functions` for the bindings of other languages: functions have names instead of types, values
// and the states of actors are bytes, and calls may run in worker processes. cluster/c.h is built
// on it, and programs in C++ do not need it. Link cluster::foreign_functions.
//
// Threads: every method may be called from any thread.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "cluster/actors.hpp"
#include "cluster/functions.hpp"
#include "cluster/runtime.hpp"

namespace cluster {

using ForeignValue = cluster_detail::Payload;
using ForeignArguments = cluster_detail::Arguments;
// Its last parameter is null, or a `ForeignActor`.
using ForeignBody = cluster_detail::Body;

struct ForeignActor {
  Bytes state{};
  bool is_saved = false;
  std::shared_ptr<void> attached{};  // It ends with the object.
};

struct ForeignActorType {
  std::string name{};
  std::string types{};
  bool is_saved = true;
  ActorOptions options{};
  ForeignBody body{};                      // Empty: the worker processes run it.
  std::function<void(ByteView)> forget{};  // Gets the last state of an unsaved actor.
};

struct ForeignCall {
  std::string_view function{};  // Or the type of the actor.
  std::string_view types{};     // Copies with another text count as not having the function.
  std::string_view label{};     // Replaces the function's name in errors and traces.
  std::optional<std::string> actor{};
  SubmitOptions options{};
};

class ForeignFuture : public Future<Bytes> {
 public:
  struct End {
    Bytes small{};
    std::uint64_t large_size = 0;  // If it is not 0, `wait` fetches the value.
  };

  using Future::Future;

  // The listener runs on any thread, and must not block.
  void on_end(std::move_only_function<void(const Result<End>&)> listener) const;
  std::optional<Result<ForeignValue>> wait(std::optional<Duration>) const;  // None: not yet.
  // Cancels it only if its function has not begun. It waits up to a second for the answer.
  bool withdraw() const;
  bool is_sent() const;
  std::optional<Error> deadlock_of(const Call& waiting) const;  // It needs its key or its actor.
};

// Starts and ends worker processes. Its methods must not block.
class ProcessHost {
 public:
  virtual ~ProcessHost() = default;
  virtual void start_one() = 0;  // It answers with `add_process`, also after a failure.
  virtual Op<Bytes> ask(std::uint64_t process, ByteView question) = 0;
  // Kills it, and yields how it has ended, or nothing if its call is not to blame.
  virtual Op<Bytes> end(std::uint64_t process) = 0;
  virtual void close() = 0;  // Ends these operations, also later ones.
};

struct ProcessOptions {
  std::string function{};  // The processes run the calls of this name.
  std::string types{};
  std::shared_ptr<ProcessHost> host{};
  // They get no descriptors and submit no calls, and `start_one` is not called.
  bool are_remote = false;
};

class ForeignFunctions {
 public:
  // Takes the `Work` only if it succeeds.
  static Result<ForeignFunctions> open(std::optional<Work>&, FunctionOptions);
  // It has no other copies, and so no keys and no actors.
  static Result<ForeignFunctions> open_alone(Runtime&, FunctionOptions);

  ForeignFunctions(ForeignFunctions&&) noexcept;
  ~ForeignFunctions();

  const Functions& functions() const;
  // Does what the destructor of `Functions` does, except to the `Work`.
  void stop() const;
  std::optional<Error> refusal() const;  // Has a value after `stop`.

  Result<void> define(std::string_view name, std::string_view types, ForeignBody) const;
  Result<void> open_actors(ForeignActorType) const;
  Result<void> use_processes(ProcessOptions) const;
  // Takes over the socket. A remote process keeps `cache_size` bytes of values for later calls.
  Result<void> add_process(std::uint64_t process, int socket, std::uint64_t cache_size) const;

  // `from` is `functions()` or a `Call`.
  static bool has_room(const FunctionCaller& from);  // False: `submit` would wait.
  ForeignFuture submit(const FunctionCaller& from, const ForeignCall&, ForeignArguments) const;
  Result<ForeignValue> join(std::span<const ByteView> parts) const;
  ForeignFuture put(ForeignValue) const;

 private:
  struct Impl;
  explicit ForeignFunctions(Functions);
  std::unique_ptr<Impl> impl_;
};

}  // namespace cluster
