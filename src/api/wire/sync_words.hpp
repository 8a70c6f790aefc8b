// The words with which the two ends of a copy of a volume are driven.
#pragma once

#include "cluster/types.hpp"

namespace cluster::agentlib {

// The client sends one of these to both ends before each pass.
inline constexpr ByteView sync_pass_word = "pass";
inline constexpr ByteView sync_last_word = "last";

}  // namespace cluster::agentlib
