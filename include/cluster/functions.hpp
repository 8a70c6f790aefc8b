// Runs a program's own functions on its copies.
//
//   Pixels render(const Texture& texture, Box box) { ... }
//
//   auto functions = Functions::open(node.open_work().value()).value();
//   functions.define("render", render).value();
//   Future<Texture> texture = functions.put(load("wood.bin"));
//   Future<Pixels> tile = functions.submit(render, texture, Box{0, 0, 64});
//   Pixels pixels = tile.get().value();
//
// Every copy runs calls and may submit them. A call belongs to the copy that has submitted it, and
// touches neither the log nor the leader unless it has a key. If the copy that runs it is lost, it
// runs again elsewhere, so a function must tolerate that, or have `attempts_max` 1.
//
// A function takes values that have a codec (cluster/value_codec.hpp), after an optional `Call&`.
// It returns a value, nothing, a `Result`, or as a coroutine an `Op`; an exception becomes an
// error.
//
//   parameter                       argument
//   T, T&&                          a T or a Future<T>; each call gets its own object
//   const T&                        the same; calls on one copy share the object of a large value
//   span<const T>, string_view      the same for a vector or a string; numbers are not copied
//   vector<T>                       also a vector<Future<T>>
//   Future<T>, vector<Future<T>>    futures, whose large values move only if the function reads
//   them
//
// A call begins when the futures among its arguments are done, and fails if one of them does.
//
// Threads: every method may be called from any thread. Functions run on threads of their own, in
// parallel. Link cluster::functions.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <ranges>
#include <stop_token>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

#include "cluster/function_types.hpp"
#include "cluster/future.hpp"
#include "cluster/metrics.hpp"
#include "cluster/resources.hpp"
#include "cluster/runtime.hpp"
#include "cluster/work.hpp"

namespace cluster {

// Smaller values travel with their calls. Larger ones stay on a copy until another needs them.
inline constexpr std::size_t inline_value_size_max = 64 << 10;
// The limit of a keyed call's arguments, of its result, and of an actor's saved state.
inline constexpr std::size_t saved_value_size_max = 512 << 10;

struct FunctionOptions {
  // The number of calls that this copy runs at a time. With 0 it only submits. None: one for each
  // processor, or if the node has an agent, for each cpu that the copy can borrow there.
  std::optional<std::uint32_t> slots{};
  Resources resources{};  // What it offers to calls that have `needs`, such as "gpus:1;mem:4096".
  // Large values beyond this many bytes go to files in the node's directory.
  std::size_t memory_max = std::size_t{1} << 30;
};

struct SubmitOptions {
  // The call is stored in the registry under this key. It outlives its caller and has one result,
  // which every call with this key gets, until `Functions::forget`. A call with the same key and
  // another function or other arguments fails with `already_exists`.
  std::string key{};
  Duration timeout{};     // The future ends after this time; 0: no limit. It ends no keyed call.
  Duration time_limit{};  // The same from the moment when the function starts, also with a key.
  // The call fails with `unreachable` when so many copies were lost while they had it. A large
  // result is computed again as often if it is lost, less one; after that it is `result_lost`.
  std::uint32_t attempts_max = 4;
  std::uint32_t slots = 1;  // For a function that uses several threads.
  Resources needs{};        // A part of `FunctionOptions::resources`. They are only counted.
};

// The name and the types of a function. Copies with other types count as not having it.
template <class Type>
class Function {
 public:
  // For a function that only other copies define: `Function<Pixels(Texture, Box)>("render")`.
  explicit Function(std::string name)
      : signature_(
            cluster_detail::make_signature(std::move(name), cluster_detail::Shape<Type>::text())) {}
  const cluster_detail::SignatureRef& signature() const { return signature_; }  // Internal.

 private:
  cluster_detail::SignatureRef signature_;
};

namespace cluster_detail {

using FunctionAddress = void (*)();
SignatureRef signature_at(const ScopeRef&, FunctionAddress);  // Null if it is not defined.
FutureRef submit_call(const ScopeRef&, SignatureRef, const SubmitOptions&, Arguments);
FutureRef put_value(const ScopeRef&, std::string encoded);

template <class F>
struct TypedOf : Typed<typename InvokerOf<F>::Type> {
  static_assert(std::is_pointer_v<F>, "to call a lambda, pass what `define` has returned for it");
  static SignatureRef signature(const ScopeRef& scope, F function) {
    return signature_at(scope, reinterpret_cast<FunctionAddress>(function));
  }
};
template <class Type>
struct TypedOf<Function<Type>> : Typed<Type> {
  static SignatureRef signature(const ScopeRef&, const Function<Type>& function) {
    return function.signature();
  }
};
template <class F>
using FutureOf = Future<typename TypedOf<std::decay_t<F>>::Value>;
template <class F, class... A>
concept Takes = TypedOf<std::decay_t<F>>::arity == sizeof...(A);

}  // namespace cluster_detail

// Submits calls. Those that a function submits are cancelled when it ends, unless they have a key.
class FunctionCaller {
 public:
  // `function` is a defined function, or a `Function`. The call goes to a copy that has defined it,
  // and whose `WorkOptions::version` is not older. It fails with `not_found` if there was none for
  // 30 s. Beside 100,000 unfinished calls or 256 MiB of their arguments this waits for room; where
  // it must not block, the call fails with `overloaded`.
  template <class F, class... A>
  requires cluster_detail::Takes<F, A...> cluster_detail::FutureOf<F> submit(
      const F& function, const SubmitOptions& options, const A&... arguments)
  const {
    using Typed = cluster_detail::TypedOf<std::decay_t<F>>;
    return cluster_detail::FutureOf<F>(cluster_detail::submit_call(
        scope_, Typed::signature(scope_, function), options, Typed::encode(arguments...)));
  }
  template <class F, class... A>
  requires cluster_detail::Takes<F, A...> cluster_detail::FutureOf<F> submit(const F& function,
                                                                             const A&... arguments)
  const {
    static const SubmitOptions defaults;
    return submit(function, defaults, arguments...);
  }

  // Submits a call for each item, with the item as its first argument. A key gets "/" and the
  // item's index.
  template <class F, std::ranges::input_range Items, class... A>
  requires cluster_detail::Takes<F, Items, A...> std::vector<cluster_detail::FutureOf<F>> map(
      const F& function, const SubmitOptions& options, Items&& items, const A&... further)
  const {
    std::vector<cluster_detail::FutureOf<F>> futures;
    SubmitOptions each = options;
    for (auto&& item : items) {
      if (!options.key.empty()) each.key = options.key + '/' + std::to_string(futures.size());
      futures.push_back(submit(function, each, item, further...));
    }
    return futures;
  }
  template <class F, std::ranges::input_range Items, class... A>
  requires cluster_detail::Takes<F, Items, A...> std::vector<cluster_detail::FutureOf<F>> map(
      const F& function, Items&& items, const A&... further)
  const { return map(function, SubmitOptions(), std::forward<Items>(items), further...); }

  // Keeps a copy of the value here. As an argument it is sent once to each machine that needs it.
  template <class T>
  Future<T> put(const T& value) const {
    return Future<T>(cluster_detail::put_value(scope_, encode_value(value)));
  }

  const cluster_detail::ScopeRef& scope() const { return scope_; }  // Internal.

 protected:
  explicit FunctionCaller(cluster_detail::ScopeRef scope) : scope_(std::move(scope)) {}
  cluster_detail::ScopeRef scope_;
};

// A call as its function sees it. Copies of the object refer to the same call. Futures among its
// arguments are valid until it ends.
class Call : public FunctionCaller {
 public:
  explicit Call(cluster_detail::ScopeRef scope) : FunctionCaller(std::move(scope)) {}  // Internal.

  // Is triggered when nobody will get the result. A long function should check it and return.
  std::stop_token cancel() const;
  bool is_cancelled() const;
  void progress(double fraction) const;  // See `Future::on_progress`.
  // Frees the slots of a function that is no coroutine, while it waits for something other than a
  // future. `resume` ends one `pause`, and the last one blocks until it has its slots again.
  void pause() const;
  void resume() const;
};

// What this copy has done so far, and what it holds now.
struct FunctionCounts {
  std::uint64_t submitted = 0;
  std::uint64_t ran = 0;         // Calls that have started here.
  std::uint64_t retried = 0;     // Own calls that were sent again after the loss of a copy.
  std::uint64_t stolen = 0;      // Own calls that were taken back from a busy or leaving copy.
  std::uint64_t recomputed = 0;  // Own results that were lost.
  std::uint64_t fetched_bytes = 0;
  std::uint64_t mapped_bytes = 0;  // Shared by a copy on this machine instead.
  std::uint64_t memory_bytes = 0;  // Large values in memory.
  std::uint64_t spilled_bytes = 0;
};

class Functions : public FunctionCaller {
 public:
  // Takes over a `Work` from `Node::open_work`. Destroy the result before the node.
  static Result<Functions> open(Work, FunctionOptions options = {});

  Functions(Functions&& other) noexcept : FunctionCaller(std::move(other.scope_)) {}
  Functions& operator=(Functions&&) noexcept;
  // Cancels the calls that run here, and waits until their functions have returned. Open futures,
  // and those with large values, end with `closed`. `Work::leave` and `Node::leave` let the calls
  // finish first, and hand their results over.
  ~Functions();

  Work& work() const;  // For its members, shards and handlers.

  // Offers to run a function, or an object with one const `operator()`, under a name of 1 to 256
  // bytes. Fails with `already_exists`.
  template <class F, class Invoker = cluster_detail::InvokerOf<F>>
  Result<Function<typename Invoker::Type>> define(std::string name, F function) const {
    Function<typename Invoker::Type> named(std::move(name));
    cluster_detail::FunctionAddress address = nullptr;
    if constexpr (std::is_pointer_v<F>)
      address = reinterpret_cast<cluster_detail::FunctionAddress>(function);
    auto body = [kept = std::make_shared<const F>(std::move(function))](
                    Call& call, cluster_detail::Arguments all, void*) {
      return Invoker::run(*kept, call, std::move(all));
    };
    if (auto added = add(named.signature(), address, std::move(body)); !added)
      return std::move(added).error();
    return named;
  }

  // Deletes the results of the keys that begin with this prefix, and yields their number.
  Op<std::uint64_t> forget(const std::string& key_prefix) const;

  FunctionCounts counts() const;
  Metrics metrics() const;
  // Yields the last 65,536 calls of each copy that answers, as JSON that Perfetto opens.
  Op<std::string> trace() const;

 private:
  friend class ForeignFunctions;
  // It takes the `Work` only if it succeeds. Without one there are no other copies.
  static Result<Functions> open_on(RuntimeHost&, std::optional<Work>&, FunctionOptions);
  explicit Functions(cluster_detail::ScopeRef scope) : FunctionCaller(std::move(scope)) {}
  Result<void> add(cluster_detail::SignatureRef, cluster_detail::FunctionAddress,
                   cluster_detail::Body) const;
};

}  // namespace cluster
