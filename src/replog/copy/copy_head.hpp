// The two ends of a copy exchange these before its data: the files that the receiver holds,
// and what the sender is going to send.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "replog/state/checkpoint.hpp"

namespace cluster::replog {

struct HeldFile {
  std::string name;
  std::uint64_t size = 0;
  std::string digest;       // SHA-256.
  bool is_partial = false;  // It is left from an interrupted copy, and may be continued.
  friend bool operator==(const HeldFile&, const HeldFile&) = default;
};

struct CopiedFile {
  std::string name;  // A relative path. That of a directory ends with '/'.
  std::uint64_t size = 0;
  std::uint64_t held = 0;  // The held file with which it begins, counted from 1; 0: none.
  friend bool operator==(const CopiedFile&, const CopiedFile&) = default;
};

// The head is followed by a snapshot's payload, or by the missing bytes of each file.
struct CopyHead {
  StatePlace place;
  std::uint64_t estimated_bytes = 0;  // 0: unknown.
  bool has_files = false;
  std::vector<CopiedFile> files{};  // Sorted by name.
  friend bool operator==(const CopyHead&, const CopyHead&) = default;
};

inline constexpr std::size_t copy_list_bytes_max = 16u << 20;  // Each list travels in one message.

Bytes encode_held_files(const std::vector<HeldFile>&);  // Leaves out those beyond the limit.
Result<std::vector<HeldFile>> decode_held_files(ByteView);
Bytes encode_copy_head(const CopyHead&);
// Refuses names that occur twice, or that would lead out of a directory.
Result<CopyHead> decode_copy_head(ByteView);

}  // namespace cluster::replog
