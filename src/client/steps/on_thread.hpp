// Calls that have many steps, or wait for disks, files and other programs, are plain functions
// that block a thread of their own.
#pragma once

#include <functional>
#include <utility>

#include "client/start.hpp"

namespace cluster::calls {

template <class T>
using BlockingCall = std::function<Result<T>(const Call&)>;

template <class T>
Op<T> run_on_thread(Call call, BlockingCall<T> body) {
  Result<T> result = Error();
  const std::function<Result<void>()> work = [&] {
    result = body(call);
    return Result<void>();
  };
  const auto ran = co_await call.blocking(work);
  if (!ran) co_return ran.error();
  co_return result;
}

// Runs `body(call, arguments...)` on a thread of its own.
template <class T, class... Arguments>
Op<T> start_on_thread(const Client& client, Result<T> (*body)(const Call&, const Arguments&...),
                      std::type_identity_t<Arguments>... arguments) {
  return start(client, run_on_thread<T>,
               BlockingCall<T>([body, ... values = std::move(arguments)](const Call& call) {
                 return body(call, values...);
               }));
}

}  // namespace cluster::calls
