// HMAC-SHA256 proves that the sender of some bytes knows a secret, without revealing it.
#pragma once

#include <string>

#include "cluster/types.hpp"

namespace cluster::net {

inline constexpr std::size_t hmac_size = 32;

std::string hmac_sha256(ByteView key, ByteView data);

// Compares in constant time, so that the time does not show where the values differ.
bool is_same_hmac(ByteView a, ByteView b);

}  // namespace cluster::net
