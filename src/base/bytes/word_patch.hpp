// The difference between two similar messages of the same size. A patch is a list of changed words,
// each as its number (4 bytes, little-endian) and its 8 new bytes.
#pragma once

#include <cstddef>
#include <optional>

#include "cluster/types.hpp"

namespace cluster {

// Returns the patch that turns `base` into `wanted`. Returns nothing if their sizes differ or are
// not whole words, or if the patch would save less than half.
std::optional<Bytes> make_word_patch(ByteView base, ByteView wanted);

// True if the patch is complete, and changes only words within so many bytes.
bool is_word_patch(ByteView patch, std::size_t base_size);

// `is_word_patch` must hold.
Bytes apply_word_patch(const Bytes& base, ByteView patch);

}  // namespace cluster
