// Reads one output of a task in blocks of whole lines, forwards or backwards, across its rotated
// files and around the parts that were released. It sees the output as it was when it was opened.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "agentlib/process/log_reader.hpp"

namespace cluster::agentlib {

class OutputLines {
 public:
  static constexpr std::uint64_t line_size_max = 256 << 10;  // Longer lines are split.

  struct Block {
    std::uint64_t offset = 0;
    std::string_view text{};  // It is valid until the next call. Empty: there is no more.
  };

  explicit OutputLines(std::vector<OpenPart> parts);

  std::uint64_t size() const { return parts_.empty() ? 0 : parts_.back().end(); }
  // Both return lines within [begin, end), which must be starts of lines or the end of the output.
  Block first_block(std::uint64_t begin, std::uint64_t end);
  Block last_block(std::uint64_t begin, std::uint64_t end);
  std::uint64_t start_of_line(std::uint64_t offset);

 private:
  struct Range {
    std::uint64_t begin = 0;
    std::uint64_t end = 0;
  };
  std::string_view read(std::uint64_t begin, std::uint64_t end);

  std::vector<OpenPart> parts_;
  std::vector<Range> ranges_;  // The bytes that exist, in order.
  std::string buffer_;
};

}  // namespace cluster::agentlib
