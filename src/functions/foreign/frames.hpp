// A copy and its worker processes exchange these frames. docs/PROTOCOL.md lists each kind's
// contents.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "cluster/result.hpp"
#include "cluster/types.hpp"

namespace cluster::functions {

enum class FrameKind : std::uint32_t {
  value,  // In both directions.
  // To the process.
  run,
  drop,
  answer,
  stop,
  ended,
  timed,
  // From the process.
  ready,
  began,
  question,
  results,
  state,
  progress,
  submit,
  put,
  load,
  cancel,
  withdraw,
  release,
  await,
};

// A frame has numbers and bytes, which are read in order. Past their end `is_sound` is false.
class ProcessFrame {
 public:
  // Removes the first frame from `bytes`, to which it refers. None: it is incomplete.
  static Result<std::optional<ProcessFrame>> take(ByteView& bytes);
  static void append_head(std::string& out, FrameKind, std::span<const std::int64_t> numbers,
                          std::size_t size);

  FrameKind kind() const { return kind_; }
  bool has_numbers() const { return !numbers_.empty(); }
  std::int64_t number();
  ByteView bytes(std::int64_t size);
  ByteView text() { return bytes(number()); }
  ByteView rest() { return bytes(static_cast<std::int64_t>(bytes_.size())); }
  bool is_sound() const { return is_sound_; }

 private:
  ProcessFrame(FrameKind kind, ByteView numbers, ByteView bytes)
      : kind_(kind), numbers_(numbers), bytes_(bytes) {}

  FrameKind kind_;
  ByteView numbers_;
  ByteView bytes_;
  bool is_sound_ = true;
};

Error broken_frame();

}  // namespace cluster::functions
