#include "functions/foreign/frames.hpp"

#include <cstring>
#include <utility>

#include "functions/messages.hpp"

namespace cluster::functions {
namespace {

struct FrameHead {
  FrameKind kind;
  std::uint32_t numbers;
  std::uint64_t size;
};

}  // namespace

Error broken_frame() { return {Errc::protocol, "it has broken the protocol of workers"}; }

Result<std::optional<ProcessFrame>> ProcessFrame::take(ByteView& bytes) {
  FrameHead head{};
  if (bytes.size() < sizeof head) return std::optional<ProcessFrame>();
  std::memcpy(&head, bytes.data(), sizeof head);
  const std::size_t numbers = head.numbers * sizeof(std::int64_t);
  if (head.kind > FrameKind::await || numbers > message_size_max || head.size > message_size_max)
    return broken_frame();
  if (bytes.size() - sizeof head < numbers + head.size) return std::optional<ProcessFrame>();
  const ProcessFrame frame(head.kind, bytes.substr(sizeof head, numbers),
                           bytes.substr(sizeof head + numbers, head.size));
  bytes.remove_prefix(sizeof head + numbers + head.size);
  return std::optional(frame);
}

void ProcessFrame::append_head(std::string& out, FrameKind kind,
                               std::span<const std::int64_t> numbers, std::size_t size) {
  const FrameHead head{kind, static_cast<std::uint32_t>(numbers.size()), size};
  out.append(reinterpret_cast<const char*>(&head), sizeof head);
  out += ByteView(reinterpret_cast<const char*>(numbers.data()), numbers.size_bytes());
}

// No reader has to guard against an overflow.
std::int64_t ProcessFrame::number() {
  constexpr std::int64_t limit = std::int64_t{1} << 60;
  std::int64_t found = limit;
  if (has_numbers()) {
    std::memcpy(&found, numbers_.data(), sizeof found);
    numbers_.remove_prefix(sizeof found);
  }
  if (-limit < found && found < limit) return found;
  is_sound_ = false;
  return 0;
}

ByteView ProcessFrame::bytes(std::int64_t size) {
  if (size < 0 || std::cmp_greater(size, bytes_.size())) return is_sound_ = false, ByteView();
  const ByteView found = bytes_.substr(0, static_cast<std::size_t>(size));
  bytes_.remove_prefix(found.size());
  return found;
}

}  // namespace cluster::functions
