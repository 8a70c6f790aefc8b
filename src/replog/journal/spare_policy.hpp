// Decides how many old segments a journal keeps for reuse.
//
// A truncation frees several segments at once. A busy log needs as many again soon, and writes
// faster if it neither deletes nor allocates files. A file is created only when no spare is left,
// so spares never raise the journal's peak size.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>

namespace cluster::replog::journal {

class SparePolicy {
 public:
  // `room` is the number of further segments that both the disk and the store's limit allow.
  std::size_t spares_kept(std::uint64_t room) const { return room < room_min ? kept_min : kept_; }

  void on_deleted() { deleted_ += 1; }
  void on_created() {
    if (deleted_ == 0) return;
    deleted_ -= 1;
    kept_ = std::min(kept_ + 1, kept_max);
  }
  void on_idle() { *this = {}; }

 private:
  static constexpr std::size_t kept_min = 2;
  static constexpr std::size_t kept_max = 8;
  static constexpr std::uint64_t room_min = 2 * kept_max;

  std::size_t kept_ = kept_min;
  std::size_t deleted_ = 0;  // Counts the deleted segments that no new file has replaced yet.
};

}  // namespace cluster::replog::journal
