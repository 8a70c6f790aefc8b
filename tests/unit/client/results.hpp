// Unwraps results in tests.
#pragma once

#include <type_traits>
#include <utility>

#include "cluster/op.hpp"
#include "tests/catch.hpp"

namespace cluster::test {

// Returns the value, or fails the test.
template <class T>
T value_of(Result<T> result) {
  INFO((result ? "" : result.error().message()));
  REQUIRE(static_cast<bool>(result));
  if constexpr (!std::is_void_v<T>) return *std::move(result);
}
template <class T>
T value_of(Op<T> op) {
  return value_of(op.get());
}

// Returns the error, or fails the test.
template <class T>
Error error_of(Op<T> op) {
  const Result<T> result = op.get();
  REQUIRE_FALSE(static_cast<bool>(result));
  return result.error();
}

}  // namespace cluster::test
