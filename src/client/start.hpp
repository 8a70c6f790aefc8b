// Starts the coroutines behind the methods of `Client` (call.hpp) from any thread, and delivers
// their results where the user's runtime delivers.
#pragma once

#include <memory>
#include <optional>
#include <stop_token>
#include <type_traits>
#include <utility>

#include "client/call.hpp"
#include "cluster/client.hpp"

namespace cluster {

// Gives the library access to the private parts of a `Client`.
struct ClientAccess {
  static Client make(std::shared_ptr<calls::Connection>);
  // Returns a copy for work in the background. It has no deadline, `stop` cancels its calls, and it
  // does not keep the connection open.
  static Client borrow(const Client&, std::stop_token stop);
  static calls::Call call_of(const Client&);
  static runtime::Host& host_of(const Client&);  // That of the user's runtime.
};

}  // namespace cluster

namespace cluster::calls {

// Runs `body(call, arguments...)` on the node thread.
template <class T, class... Arguments>
Op<T> start(const Client& client, Op<T> (*body)(Call, Arguments...),
            std::type_identity_t<Arguments>... arguments) {
  static_assert(!(std::is_reference_v<Arguments> || ...), "a coroutine takes its data by value");
  runtime::Host& host = ClientAccess::host_of(client);
  if (host.is_forked()) return Op<T>::ready(runtime::forked_error());
  Promise<T> promise(host.delivery());
  Op<T> op = promise.op();
  host.post([body, call = ClientAccess::call_of(client), promise = std::move(promise),
             ... values = std::move(arguments)]() mutable {
    body(std::move(call), std::move(values)...)
        .then([done = std::move(promise)](Result<T> result) mutable {
          done.complete(std::move(result));
        });
  });
  return op;
}

// Produces the values of a `Stream`. It lives until its open `next` has completed, which runs on
// the node thread; any thread may destroy it.
template <class T>
class Source {
 public:
  virtual ~Source() = default;
  // `call` is cancelled when the stream is destroyed. After `timed_out` this may be called again.
  virtual Op<std::optional<T>> next(Call call) = 0;
};

template <class T>
struct StreamState {
  std::shared_ptr<Source<T>> source;
  std::stop_source stop;
  bool is_busy = false;
  bool has_ended = false;
};

template <class T>
Op<std::optional<T>> next_of_stream(Call call, std::shared_ptr<StreamState<T>> state) {
  if (state->has_ended) co_return std::optional<T>();
  if (std::exchange(state->is_busy, true)) {
    co_return Error{Errc::invalid_argument, "the previous `next` of this stream is still open"};
  }
  const Call limited = call.until(state->stop.get_token());
  auto item = co_await state->source->next(limited);
  state->is_busy = false;
  state->has_ended = item && !*item;
  co_return item;
}

template <class T>
Stream<T> stream(const Client& client, std::shared_ptr<Source<T>> source) {
  auto state = std::make_shared<StreamState<T>>();
  state->source = std::move(source);
  // Only the stream holds this, so that its destruction cancels the work.
  std::shared_ptr<void> owner(nullptr, [stop = state->stop](void*) { stop.request_stop(); });
  return Stream<T>([client, state, owner] { return start(client, next_of_stream<T>, state); });
}

}  // namespace cluster::calls
