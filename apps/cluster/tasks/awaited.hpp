// Lets a command wait for operations and for signals at the same time.
#pragma once

#include <utility>

#include "cluster/op.hpp"
#include "signals.hpp"

namespace cluster::app {

// Returns an operation with the same result, which wakes `signals` once it `is_done`. `signals`
// must outlive the client.
template <class T>
Op<T> with_wakeup(Op<T> op, SignalWait& signals) {
  Promise<T> promise;
  Op<T> result = promise.op();
  op.then([&signals, done = std::move(promise)](Result<T> value) mutable {
    done.complete(std::move(value));
    signals.wake();
  });
  return result;
}

}  // namespace cluster::app
