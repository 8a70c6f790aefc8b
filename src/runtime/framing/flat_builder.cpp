#include "runtime/framing/flat_builder.hpp"

#include <capnp/serialize.h>

#include <algorithm>
#include <array>
#include <cstdint>
#include <cstring>
#include <utility>

namespace cluster::wire {

kj::ArrayPtr<capnp::word> FlatBuilder::allocateSegment(unsigned words_min) {
  const std::size_t words = text_.size() / sizeof(capnp::word) - 1;
  if (!std::exchange(is_used_, true) && words_min <= words)
    return kj::arrayPtr(reinterpret_cast<capnp::word*>(text_.data()) + 1, words);
  more_.push_back(kj::heapArray<capnp::word>(std::max<std::size_t>(words_min, 8192)));
  std::memset(more_.back().begin(), 0, more_.back().size() * sizeof(capnp::word));
  return more_.back();
}

Bytes FlatBuilder::take() {
  if (!more_.empty()) {
    const auto all = capnp::messageToFlatArray(*this);
    return Bytes(ByteView(all.asChars().begin(), all.asChars().size()));
  }
  const std::size_t words = getSegmentsForOutput()[0].size();
  const std::array<std::uint32_t, 2> table{0, static_cast<std::uint32_t>(words)};  // One segment.
  std::memcpy(text_.data(), table.data(), sizeof table);
  text_.resize((words + 1) * sizeof(capnp::word));
  return Bytes(std::move(text_));
}

}  // namespace cluster::wire
