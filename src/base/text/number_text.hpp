// Checks numbers against limits, with the same errors as the parsers of cluster/text.hpp.
#pragma once

#include <cstdint>
#include <string>

#include "cluster/text.hpp"

namespace cluster {

// The error continues a sentence about the value: "is too large; the most is 4".
Result<Scalar> amount_of(double value, Scalar least = {}, Scalar most = rules::scalar_max);

// Returns "from 1 to 9", or "of at least 1" if `most` is only the limit of the type.
std::string limits_text(std::uint64_t least, std::uint64_t most);

}  // namespace cluster
