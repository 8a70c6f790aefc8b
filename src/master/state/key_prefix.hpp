// The first bytes of a key, stored in place. A binary search compares these instead of following
// two pointers to each key's text, which in a large table is rarely in the processor's cache.
#pragma once

#include <algorithm>
#include <array>
#include <cstring>
#include <string>

#include "api/model/task_key.hpp"

namespace cluster {

// Most tables are small, so their keys have no prefix.
template <class Key>
class KeyPrefix {
 public:
  explicit KeyPrefix(const Key&) {}

  // Returns `a < b`.
  static bool is_less(const Key& a, const KeyPrefix&, const Key& b, const KeyPrefix&) {
    return a < b;
  }
};

template <>
class KeyPrefix<TaskKey> {
 public:
  explicit KeyPrefix(const TaskKey& key) {
    const std::string& id = key.task.value();
    std::copy_n(id.begin(), std::min(id.size(), bytes_.size()), bytes_.begin());
  }

  static bool is_less(const TaskKey& a, const KeyPrefix& of_a, const TaskKey& b,
                      const KeyPrefix& of_b) {
    if (a.framework != b.framework) return a.framework < b.framework;
    const int order = std::memcmp(of_a.bytes_.data(), of_b.bytes_.data(), of_a.bytes_.size());
    return order == 0 ? a.task < b.task : order < 0;
  }

 private:
  std::array<char, 32> bytes_{};  // Padding with zeros keeps the order of the ids.
};

}  // namespace cluster
