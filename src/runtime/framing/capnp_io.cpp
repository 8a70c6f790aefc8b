#include "runtime/framing/capnp_io.hpp"

#include <algorithm>
#include <array>
#include <string>

#include "runtime/framing/flat_builder.hpp"

namespace cluster::wire {
namespace {

// Returns the same as `messageToFlatArray`, with one copy less.
Bytes flat_bytes(kj::ArrayPtr<const capnp::word> segment) {
  std::string flat;
  flat.reserve((1 + segment.size()) * sizeof(capnp::word));
  flat.append(4, '\0');  // The number of further segments.
  for (int shift = 0; shift < 32; shift += 8) flat += static_cast<char>(segment.size() >> shift);
  flat.append(segment.asChars().begin(), segment.asChars().size());
  return Bytes(std::move(flat));
}

}  // namespace

Bytes encode_message(void (*fill)(void* context, capnp::MessageBuilder&), void* context,
                     unsigned words_expected, std::vector<std::uint64_t>* room) {
  const auto finish = [&](capnp::MessageBuilder& message, FlatBuilder* flat = nullptr) {
    fill(context, message);
    const auto segments = message.getSegmentsForOutput();
    if (segments.size() == 1) {
      // A message that is much smaller than expected is copied, so that it keeps no spare memory.
      const bool is_filled = flat != nullptr && segments[0].size() >= words_expected / 8 * 7;
      return is_filled ? flat->take() : flat_bytes(segments[0]);
    }
    std::size_t words = 0;
    for (const auto& segment : segments) words += segment.size();
    FlatBuilder whole(words);
    fill(context, whole);
    return whole.take();
  };
  try {
    if (room != nullptr) {  // The builder needs zeros, and leaves zeros.
      if (room->size() < words_expected) room->resize(words_expected);
      capnp::MallocMessageBuilder message(
          kj::arrayPtr(reinterpret_cast<capnp::word*>(room->data()), room->size()));
      return finish(message);
    }
    if (words_expected > usual_words_max) {
      FlatBuilder message(words_expected);
      return finish(message, &message);
    }
    // Asked for a kibibyte or more, glibc's allocator first merges all its small free blocks, which
    // takes longer than the encoding.
    alignas(capnp::word) std::array<char, usual_words_max * sizeof(capnp::word)> stack{};
    capnp::MallocMessageBuilder message(
        kj::arrayPtr(reinterpret_cast<capnp::word*>(stack.data()), usual_words_max));
    return finish(message);
  } catch (const kj::Exception& e) {
    // Only a list of more than half a gibibyte can't be built, and limits refuse those long before.
    CLUSTER_CHECK(false, "a message of ours can be encoded", e.getDescription().cStr());
    return {};
  }
}

std::size_t size_of_flat_message(ByteView bytes) {
  std::array<std::uint32_t, 2>
      table{};  // The number of further segments, and the first one's size.
  bytes.copy(reinterpret_cast<char*>(table.data()), sizeof table);
  if (table[0] != 0) return bytes.size();
  return std::min(bytes.size(), sizeof table + table[1] * sizeof(capnp::word));
}

}  // namespace cluster::wire
