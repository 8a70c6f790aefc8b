// The results that a session keeps for retries: a queue whose bytes share one buffer.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <vector>

#include "cluster/types.hpp"

namespace cluster::replog {

using KeptResult = std::optional<ByteView>;  // None if it was too large to keep.

class KeptResults {
 public:
  bool empty() const { return size() == 0; }
  std::size_t size() const { return places_.size() - dropped_; }
  KeptResult operator[](std::size_t index) const;  // The view is valid until the next change.

  void push_back(KeptResult);
  void pop_front();

 private:
  struct Place {
    std::size_t offset = 0;
    bool is_kept = false;
  };

  std::size_t offset_of(std::size_t place) const;

  std::string buffer_;
  std::vector<Place> places_;
  std::size_t dropped_ = 0;  // The first places have left the queue.
};

}  // namespace cluster::replog
