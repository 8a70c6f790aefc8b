// The amounts of resources in guarantees and limits, as texts like "cpus:40;mem:64GiB".
#pragma once

#include <map>
#include <string>

#include "cluster/resources.hpp"
#include "cluster/text.hpp"

namespace cluster::operators {

// Unlike `Resources`, they can be 0: nothing of a resource is a limit, too.
using Amounts = std::map<std::string, Scalar>;

using cluster::amounts_text;
using cluster::parse_amounts;

}  // namespace cluster::operators
