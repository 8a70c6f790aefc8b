#include "agentlib/history/output_lines.hpp"

#include <unistd.h>

#include <algorithm>
#include <utility>

namespace cluster::agentlib {
namespace {

constexpr std::uint64_t line_block_size = 64 << 10;
constexpr std::size_t output_ranges_max = 4096;  // A task can fill its file with holes.

}  // namespace

OutputLines::OutputLines(std::vector<OpenPart> parts) : parts_(std::move(parts)) {
  for (const OpenPart& part : parts_) {
    const OutputFile& file = part.file;
    for (off_t at = file.first_data(0);
         at >= 0 && at < file.size() && ranges_.size() < output_ranges_max;
         at = file.first_data(at)) {
      const std::uint64_t begin = part.begin + static_cast<std::uint64_t>(at);
      at = std::clamp(file.end_of_data(at), at + 1, file.size());
      if (ranges_.empty() || ranges_.back().end != begin) ranges_.push_back({.begin = begin});
      ranges_.back().end = part.begin + static_cast<std::uint64_t>(at);
    }
  }
}

OutputLines::Block OutputLines::first_block(std::uint64_t begin, std::uint64_t end) {
  const auto range =
      std::ranges::find_if(ranges_, [&](const Range& one) { return one.end > begin; });
  if (range == ranges_.end()) return {};
  begin = std::max(begin, range->begin);
  end = std::min(end, range->end);
  std::string_view text;
  for (const std::uint64_t length : {line_block_size, line_size_max}) {
    text = read(begin, std::min(end, begin + length));
    if (begin + length >= end) break;
    if (const std::size_t last = text.rfind('\n'); last != text.npos)
      return {begin, text.substr(0, last + 1)};
  }
  return {begin, text};
}

OutputLines::Block OutputLines::last_block(std::uint64_t begin, std::uint64_t end) {
  const auto range = std::find_if(ranges_.rbegin(), ranges_.rend(),
                                  [&](const Range& one) { return one.begin < end; });
  if (range == ranges_.rend()) return {};
  begin = std::max(begin, range->begin);
  end = std::min(end, range->end);
  Block block;
  for (const std::uint64_t length : {line_block_size, line_size_max}) {
    if (begin + length >= end) return {begin, read(begin, end)};
    block = {end - length, read(end - length, end)};
    const std::size_t skipped = block.text.find('\n') + 1;
    if (skipped > 0 && skipped < block.text.size())
      return {block.offset + skipped, block.text.substr(skipped)};
  }
  return block;
}

std::uint64_t OutputLines::start_of_line(std::uint64_t offset) {
  if (offset == 0 || read(offset - 1, offset) == "\n") return offset;
  const Block block = last_block(0, offset);
  if (block.offset + block.text.size() != offset) return offset;  // A gap precedes it.
  const std::size_t start = block.text.rfind('\n') + 1;
  return block.text.size() - start >= line_size_max ? offset : block.offset + start;
}

// Returns fewer bytes if the task has truncated its file.
std::string_view OutputLines::read(std::uint64_t begin, std::uint64_t end) {
  if (begin >= end) return {};
  if (buffer_.size() < end - begin) buffer_.resize(end - begin);
  std::uint64_t at = begin;
  for (const OpenPart& part : parts_) {
    if (at < part.begin || at >= std::min(end, part.end())) continue;
    const ssize_t count =
        ::pread(part.file.descriptor(), buffer_.data() + (at - begin),
                std::min(end, part.end()) - at, static_cast<off_t>(at - part.begin));
    if (count > 0) at += static_cast<std::uint64_t>(count);
  }
  return {buffer_.data(), at - begin};
}

}  // namespace cluster::agentlib
