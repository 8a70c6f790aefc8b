// Values that are derived from immutable data on first use, and then shared between threads.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <utility>

namespace cluster {

// Counts what this thread has read of any state. Tests use it to bound the cost of a change.
struct StateReadCounts {
  std::uint64_t rows = 0;     // Rows of tables that were looked up or iterated over.
  std::uint64_t decodes = 0;  // Documents that were decoded.

  static StateReadCounts& of_this_thread() {
    static thread_local StateReadCounts counts;
    return counts;
  }
};

// Copies share their values, which live as long as any copy. `get` may be called from several
// threads and never blocks: if two miss a value at the same time, both compute it.
class SharedMemo {
 public:
  SharedMemo() = default;
  // There are no moves, which would leave an object without a list.
  SharedMemo(const SharedMemo&) = default;
  SharedMemo& operator=(const SharedMemo&) = default;
  ~SharedMemo() = default;

  // Returns a value with this tag that `fits`, or adds `make()`. A tag belongs to one type.
  template <class Value, class Fits, class Make>
  std::shared_ptr<const Value> get(const void* tag, Fits fits, Make make) const {
    for (const Node* node = list_->first.load(); node != nullptr; node = node->next) {
      if (node->tag == tag && fits(*static_cast<const Value*>(node->value.get())))
        return std::static_pointer_cast<const Value>(node->value);
    }
    auto value = std::make_shared<const Value>(make());
    Node* added = new Node{tag, value, list_->first.load()};
    while (!list_->first.compare_exchange_weak(added->next, added)) {
    }
    return value;
  }

  // Derived values take no part in comparisons of their owners.
  friend bool operator==(const SharedMemo&, const SharedMemo&) { return true; }

 private:
  struct Node {
    const void* tag;
    std::shared_ptr<const void> value;
    const Node* next;
  };
  struct List {
    ~List() {
      for (const Node* node = first.load(); node != nullptr;)
        delete std::exchange(node, node->next);
    }
    std::atomic<const Node*> first = nullptr;
  };

  std::shared_ptr<List> list_ = std::make_shared<List>();
};

}  // namespace cluster
