// Cap'n Proto 0.9 relies on reversed comparison operators in a way that clang 16 and later reject.
// The build includes this file first for that combination (cmake/dependencies.cmake).
#pragma once

#include <capnp/common.h>
#include <kj/string.h>

#if defined(__clang__) && __clang_major__ >= 16 && CAPNP_VERSION < 10000
namespace kj {

inline bool operator==(const char* left, const StringPtr& right) {
  return right == StringPtr(left);
}
inline bool operator!=(const char* left, const StringPtr& right) {
  return right != StringPtr(left);
}

}  // namespace kj
#endif
