// Recognizes snapshots whose payload begins with the log's own data.
#pragma once

#include <cstdint>

#include "cluster/types.hpp"

namespace cluster::replog {

// Long enough that no application's snapshot begins with it by chance.
inline constexpr ByteView snapshot_head_magic = "\x89libcluster head\xd1\x7e\x05\xb3";

// Replaces the offset 0 of such a snapshot on the wire.
inline constexpr std::uint64_t snapshot_head_offset = ~std::uint64_t{0};

}  // namespace cluster::replog
