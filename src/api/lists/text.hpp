// Formats values for operators.
#pragma once

#include <string>

#include "cluster/text.hpp"

namespace cluster::operators {

using cluster::age_text;
using cluster::for_terminal;
inline std::string iso_text(WallTime at) { return utc_text(at); }

}  // namespace cluster::operators
