// CRC-32C (Castagnoli), the checksum of network frames and of data on disk.
#pragma once

#include <cstddef>
#include <cstdint>

#include "cluster/types.hpp"

namespace cluster {

// Returns the checksum of `bytes`. With the checksum of earlier bytes as `seed`, continues it.
std::uint32_t crc32c(ByteView bytes, std::uint32_t seed = 0);
// Returns the checksum of two texts in a row from the checksum of each, without reading them.
std::uint32_t crc32c_joined(std::uint32_t first, std::uint32_t second, std::size_t second_size);

namespace detail {
// The same without the processor's instruction, for machines that lack it and for tests.
std::uint32_t crc32c_by_table(ByteView bytes, std::uint32_t seed);
}  // namespace detail

}  // namespace cluster
