// `Future<T>` is the result of a function that runs on some copy (cluster/functions.hpp).
//
//   Result<Pixels> pixels = tile.get();        // block
//   Result<Pixels> pixels = co_await tile;     // suspend
//   tile.op().then([](Result<Pixels>) {});     // call back
//
// Unlike an `Op`, it can be copied, read many times from any thread, and passed to further calls.
// A large result stays on the copy that computed it until it is read, and is freed with the last
// future that refers to it. Dropping a future does not cancel its call.
//
// A function that waits for a future frees its slot meanwhile, and its wait ends with `cancelled`
// if it is cancelled itself. Where the runtime delivers and in a simulation, a wait that would
// block fails with `would_deadlock`.
#pragma once

#include <coroutine>
#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <typeinfo>
#include <utility>
#include <vector>

#include "cluster/op.hpp"
#include "cluster/result.hpp"
#include "cluster/types.hpp"
#include "cluster/value_codec.hpp"

namespace cluster {

namespace cluster_detail {

class FutureState;
class StoredValue;
using FutureRef = std::shared_ptr<FutureState>;

// An encoded value on this copy.
struct Payload {
  Bytes small{};
  std::shared_ptr<StoredValue> large{};

  ByteView view() const;
  int descriptor() const;  // A file with these bytes, or -1.
  // Returns what `make` has returned for this type before, if the value is large.
  std::shared_ptr<const void> decoded(
      const std::type_info&, const std::function<std::shared_ptr<const void>()>& make) const;
};
using OnPayload = std::move_only_function<void(Result<Payload>)>;

bool is_done(const FutureRef&);
void cancel(const FutureRef&);
void on_progress(const FutureRef&, std::function<void(double)>);
FutureRef first_done(const std::vector<FutureRef>&);
std::optional<Result<Payload>> payload_if_here(const FutureRef&);
Result<Payload> wait_for_payload(const FutureRef&);
// With `in_slot`, a function continues on its own threads. Otherwise the runtime delivers.
void with_payload(const FutureRef&, bool in_slot, OnPayload);
std::shared_ptr<Executor> delivery_of(const FutureRef&);

template <class T>
Result<T> decode_payload(Result<Payload> payload) {
  if (!payload) return std::move(payload).error();
  return decode_value<T>(payload->view());
}

template <class T>
Result<std::shared_ptr<const T>> share_payload(const Payload& payload) {
  Error why;
  auto shared = payload.decoded(typeid(T), [&]() -> std::shared_ptr<const void> {
    auto value = decode_value<T>(payload.view());
    if (value) return std::make_shared<const T>(*std::move(value));
    why = std::move(value).error();
    return nullptr;
  });
  if (!shared) return why;
  return std::static_pointer_cast<const T>(std::move(shared));
}

}  // namespace cluster_detail

template <class T>
class Future {
 public:
  using value_type = T;

  Future() = default;  // Its result is `invalid_argument`.
  explicit Future(cluster_detail::FutureRef state) : state_(std::move(state)) {}  // Internal.
  const cluster_detail::FutureRef& state() const { return state_; }               // Internal.

  bool is_done() const { return cluster_detail::is_done(state_); }

  Result<T> get() const {
    return cluster_detail::decode_payload<T>(cluster_detail::wait_for_payload(state_));
  }
  // Like `get`, but all readers of a large value on this copy share one object.
  Result<std::shared_ptr<const T>> share() const {
    auto payload = cluster_detail::wait_for_payload(state_);
    if (!payload) return std::move(payload).error();
    return cluster_detail::share_payload<T>(*payload);
  }
  Op<T> op() const {
    Promise<T> promise(cluster_detail::delivery_of(state_));
    Op<T> op = promise.op();
    cluster_detail::with_payload(
        state_, false, [promise = std::move(promise)](Result<cluster_detail::Payload> got) mutable {
          promise.complete(cluster_detail::decode_payload<T>(std::move(got)));
        });
    return op;
  }

  // Ends it with `cancelled` unless it is done, and with it the calls that it has submitted and
  // those that have it as an argument. A running function stops only if it checks `Call::cancel`.
  void cancel() const { cluster_detail::cancel(state_); }
  // Calls the observer where the runtime delivers, with the latest value of `Call::progress`, at
  // most ten times a second. Calls with a key and actors report none. It must not throw.
  void on_progress(std::function<void(double)> observer) const {
    cluster_detail::on_progress(state_, std::move(observer));
  }

  struct Awaiter {
    bool await_ready() { return (payload = cluster_detail::payload_if_here(state)).has_value(); }
    void await_suspend(std::coroutine_handle<> awaiting) {
      const cluster_detail::FutureRef kept = state;  // The coroutine may end before this returns.
      cluster_detail::with_payload(kept, true,
                                   [this, awaiting](Result<cluster_detail::Payload> got) {
                                     payload = std::move(got);
                                     awaiting.resume();
                                   });
    }
    Result<T> await_resume() { return cluster_detail::decode_payload<T>(*std::move(payload)); }

    cluster_detail::FutureRef state;
    std::optional<Result<cluster_detail::Payload>> payload{};
  };
  Awaiter operator co_await() const { return {state_}; }

 private:
  cluster_detail::FutureRef state_;
};

// Yields the index of one that is done, with a value or an error.
template <class T>
Future<std::size_t> first_done(const std::vector<Future<T>>& futures) {
  std::vector<cluster_detail::FutureRef> states;
  for (const Future<T>& future : futures) states.push_back(future.state());
  return Future<std::size_t>(cluster_detail::first_done(states));
}

// Waits for all, and returns their values in order, or the first error in that order.
template <class T>
auto get_all(const std::vector<Future<T>>& futures) {
  using All = Result<std::conditional_t<std::is_void_v<T>, void, std::vector<T>>>;
  All all = [] {
    if constexpr (std::is_void_v<T>)
      return All();
    else
      return All(std::vector<T>());
  }();
  for (const Future<T>& future : futures) {
    Result<T> one = future.get();
    if (!one && all) all = std::move(one).error();
    if constexpr (!std::is_void_v<T>) {
      if (all) all->push_back(*std::move(one));
    }
  }
  return all;
}

}  // namespace cluster
