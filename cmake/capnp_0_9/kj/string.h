// Cap'n Proto 0.9 relies on reversed comparison operators that the standard has since ruled out.
// The build finds this header before that version's own (cmake/dependencies.cmake).
#pragma once

#include_next <kj/string.h>

namespace kj {

inline bool operator==(const char* left, const StringPtr& right) {
  return right == StringPtr(left);
}
inline bool operator!=(const char* left, const StringPtr& right) {
  return right != StringPtr(left);
}

}  // namespace kj
