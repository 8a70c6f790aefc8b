// The messages that copy a `DurableState` from one member to another, as numbered chunks. They are
// sent only to members of protocol version 1 or later. See docs/PROTOCOL.md, "Copying a state".
#pragma once

#include <cstdint>
#include <string>
#include <variant>

#include "replog/protocol/configuration.hpp"

namespace cluster::replog {

// The sender can make a copy that reaches at least to `end`.
struct CopyOffered {
  Position end;
  Configuration configuration;  // The present members, so that a removed one need not ask.
  friend bool operator==(const CopyOffered&, const CopyOffered&) = default;
};
struct CopyRequest {
  Position end_min;
  bool accepts_files = false;
  Bytes held{};  // The receiver's files: see `encode_held_files`.
  friend bool operator==(const CopyRequest&, const CopyRequest&) = default;
};
// The receiver has the chunks before `next`, and room for those before `end`.
struct CopyFetch {
  std::uint64_t next = 0;
  std::uint64_t end = 0;
  bool is_probe = false;   // Asks for a `CopyStatus`.
  bool is_repeat = false;  // Chunk `next` was lost.
  friend bool operator==(const CopyFetch&, const CopyFetch&) = default;
};
// Chunk 0 is a `CopyHead`. An empty chunk ends the copy.
struct CopyChunk {
  std::uint64_t index = 0;
  Bytes data{};
  std::uint32_t checksum = 0;  // CRC-32C of all chunks up to this one.
  friend bool operator==(const CopyChunk&, const CopyChunk&) = default;
};
struct CopyStatus {
  std::uint64_t sent = 0;  // The chunks before it should have arrived.
  std::uint64_t work = 0;  // Grows unless the sender hangs.
  bool is_queued = false;  // The sender waits for its other transfers.
  friend bool operator==(const CopyStatus&, const CopyStatus&) = default;
};
// Either end refuses the copy, or gives it up.
struct CopyAborted {
  std::string why;  // Empty: the sender does not know the copy, because it was restarted.
  friend bool operator==(const CopyAborted&, const CopyAborted&) = default;
};

struct CopyMessage {
  using Body =
      std::variant<CopyOffered, CopyRequest, CopyFetch, CopyChunk, CopyStatus, CopyAborted>;
  std::uint64_t id = 0;  // The receiver counts its attempts, from a random number on.
  Body body;
  friend bool operator==(const CopyMessage&, const CopyMessage&) = default;
};

}  // namespace cluster::replog
