// Shares values that occur in many messages. For readers of very many rows.
#pragma once

#include <algorithm>
#include <cstddef>
#include <functional>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

#include "cluster/resources.hpp"
#include "cluster/types.hpp"

namespace cluster::wire {

// Finds ids by their text. The table is flat and stores hashes, because comparing with a wrong text
// costs more than everything else here.
template <class T>
class KnownIds {
 public:
  // Returns the place of `id`, or the place where it must be stored if it is missing. Valid until
  // the next call.
  T& place_of(std::string_view id) {
    if (2 * taken_ >= slots_.size()) grow();
    const std::size_t hash = std::hash<std::string_view>{}(id) | 1;
    Slot& slot = find(hash, id);
    if (slot.hash == 0) ++taken_;
    slot.hash = hash;
    return slot.id;
  }

 private:
  struct Slot {
    std::size_t hash = 0;  // 0: free.
    T id;
  };

  Slot& find(std::size_t hash, std::string_view id) {
    for (std::size_t at = hash >> 1;; ++at) {
      Slot& slot = slots_[at & (slots_.size() - 1)];
      if (slot.hash == 0 || (slot.hash == hash && slot.id.value() == id)) return slot;
    }
  }
  void grow() {
    std::vector<Slot> old =
        std::exchange(slots_, std::vector<Slot>(std::max<std::size_t>(2 * slots_.size(), 64)));
    for (Slot& slot : old) {
      if (slot.hash != 0) find(slot.hash, slot.id.value()) = std::move(slot);
    }
  }

  std::vector<Slot> slots_;  // The size is a power of two.
  std::size_t taken_ = 0;
};

class KnownValues {
 public:
  // Returns null for types of ids that rows seldom share.
  template <class T>
  T* place_of(std::string_view id) {
    if constexpr (std::is_same_v<T, AgentId>) {
      return &agents_.place_of(id);
    } else if constexpr (std::is_same_v<T, FrameworkId>) {
      return &frameworks_.place_of(id);
    } else if constexpr (std::is_same_v<T, JobId>) {
      return &jobs_.place_of(id);
    } else {
      return nullptr;
    }
  }

  Shared<Resources> resources;  // The resources of the last task.

 private:
  KnownIds<AgentId> agents_;
  KnownIds<FrameworkId> frameworks_;
  KnownIds<JobId> jobs_;
};

}  // namespace cluster::wire
