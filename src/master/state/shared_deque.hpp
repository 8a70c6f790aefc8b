// A queue whose copies share chunks of items, so that a copy costs one pointer for each chunk.
// Another thread may read a copy while the original changes.
#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <memory>
#include <utility>
#include <vector>

namespace cluster {

template <class Item>
class SharedDeque {
 public:
  SharedDeque() = default;
  SharedDeque(const SharedDeque& other)
      : chunks_(other.chunks_), first_(other.first_), size_(other.size_) {
    for (const auto& chunk : chunks_) chunk->is_shared.store(true, std::memory_order_relaxed);
  }
  SharedDeque(SharedDeque&& other) noexcept
      : chunks_(std::exchange(other.chunks_, {})),
        first_(std::exchange(other.first_, 0)),
        size_(std::exchange(other.size_, 0)) {}
  SharedDeque& operator=(SharedDeque other) noexcept {
    chunks_.swap(other.chunks_);
    first_ = other.first_;
    size_ = other.size_;
    return *this;
  }
  ~SharedDeque() = default;

  std::size_t size() const { return size_; }
  const Item& operator[](std::size_t i) const {
    return chunks_[(first_ + i) / chunk_size]->items[(first_ + i) % chunk_size];
  }
  // The reference is valid until the queue is copied, or the item is removed.
  Item& change(std::size_t i) {
    std::shared_ptr<Chunk>& chunk = chunks_[(first_ + i) / chunk_size];
    if (chunk->is_shared.load(std::memory_order_relaxed)) {
      auto own = std::make_shared<Chunk>();
      own->items = chunk->items;
      chunk = std::move(own);
    }
    return chunk->items[(first_ + i) % chunk_size];
  }

  void push_back(Item item) {
    if (first_ + size_ == chunks_.size() * chunk_size) chunks_.push_back(std::make_shared<Chunk>());
    change(size_++) = std::move(item);
  }
  Item take_front() {
    Item item = std::exchange(change(0), Item());
    --size_;
    if (++first_ == chunk_size) {
      chunks_.erase(chunks_.begin());
      first_ = 0;
    }
    return item;
  }
  // Moves the items on the shorter side.
  void erase(std::size_t i) {
    if (i < size_ / 2) {
      for (; i > 0; --i) change(i) = std::move(change(i - 1));
      take_front();
    } else {
      for (; i + 1 < size_; ++i) change(i) = std::move(change(i + 1));
      change(--size_) = Item();
    }
  }

 private:
  static constexpr std::size_t chunk_size = 128;
  struct Chunk {
    std::array<Item, chunk_size> items{};
    std::atomic<bool> is_shared = false;  // Once it is set, the items never change.
  };

  std::vector<std::shared_ptr<Chunk>> chunks_;
  std::size_t first_ = 0;  // The place of the first item in the first chunk.
  std::size_t size_ = 0;
};

}  // namespace cluster
