// Hashes blocks of data at several gigabytes a second, with Poly1305. Whoever knows neither the key
// nor any hash cannot make two blocks collide, so a key must be random and used for one transfer.
#pragma once

#include <cstddef>
#include <string>

#include "cluster/result.hpp"
#include "cluster/types.hpp"

namespace cluster::net {

inline constexpr std::size_t block_hash_size = 16;
inline constexpr std::size_t block_hash_key_size = 32;

// Returns the hashes of all blocks, one after another. The last block may be shorter.
Result<std::string> hash_blocks(ByteView key, ByteView data, std::size_t block_size);

}  // namespace cluster::net
