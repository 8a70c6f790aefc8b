// A sequence of values that arrive over time, such as the output of a task.
//
//   while (auto item = stream.next().get().value()) use(*item);
//
// Values are fetched on demand, so a slow reader needs no buffer. Destroying the stream cancels its
// work, and an open call fails with `cancelled`. Any thread may call.
#pragma once

#include <functional>
#include <optional>
#include <utility>

#include "cluster/op.hpp"

namespace cluster {

template <class T>
class Stream {
 public:
  using value_type = T;

  explicit Stream(std::function<Op<std::optional<T>>()> next) : next_(std::move(next)) {}
  Stream(Stream&&) noexcept = default;
  Stream& operator=(Stream&&) noexcept = default;

  // Yields the next value, or none at the end. Only one call may be open at a time.
  Op<std::optional<T>> next() { return next_(); }

 private:
  std::function<Op<std::optional<T>>()> next_;
};

}  // namespace cluster
