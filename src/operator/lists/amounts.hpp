// The amounts of resources in guarantees and limits, as texts like "cpus:40;mem:64GiB".
#pragma once

#include <map>
#include <string>
#include <string_view>

#include "cluster/resources.hpp"
#include "cluster/result.hpp"

namespace cluster::operators {

// Unlike `Resources`, they can be 0: nothing of a resource is a limit, too.
using Amounts = std::map<std::string, Scalar>;

std::string amounts_text(const Amounts&);
// Accepts what `Resources::parse` does, except ranges and sets, and "none" for no amounts.
Result<Amounts> parse_amounts(std::string_view text);

}  // namespace cluster::operators
