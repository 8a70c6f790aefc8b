// The items of one shard. If they exceed a size, those that were not used for the longest time are
// dropped.
#pragma once

#include <list>
#include <string>
#include <string_view>
#include <unordered_map>

#include "request.hpp"

class Items {
 public:
  static constexpr std::size_t bytes_max = 16 << 20;
  static constexpr std::size_t value_size_max = 4 << 20;

  const Item* find(std::string_view key);  // Null if there is no such item or it has expired.
  // Checks whether a client's change is possible. Returns `yes`, `missing` or `refused`.
  Answer::Said judge(const Request& request);
  void put(Item item);
  void erase(std::string_view key);

  // Convert all items to one value and back.
  std::string pack() const;
  void unpack(std::string bytes);

  std::size_t size() const { return by_key_.size(); }
  std::size_t bytes() const { return bytes_; }

 private:
  static std::size_t bytes_of(const Item& item) {
    return item.key.size() + item.value.size() + 200;
  }

  std::list<Item> by_use_;  // The most recently used first.
  std::unordered_map<std::string_view, std::list<Item>::iterator> by_key_;
  std::size_t bytes_ = 0;
};
