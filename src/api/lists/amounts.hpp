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

// Returns `present` with the amounts of `change`, in which `Scalar::max()` removes one. An empty
// change removes all.
inline Amounts changed_amounts(Amounts present, const Amounts& change) {
  if (change.empty()) return {};
  for (const auto& [name, amount] : change) {
    present[name] = amount;
    if (amount == Scalar::max()) present.erase(name);
  }
  return present;
}

}  // namespace cluster::operators
