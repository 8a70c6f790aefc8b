// Decides what `role` and `acceptedResourceRoles` mean where that depends on more than the
// definition. Pure.
#pragma once

#include <string>
#include <vector>

#include "adapters/marathon/conversion/app_conversion.hpp"
#include "adapters/marathon/reading.hpp"

namespace cluster::marathon {

struct RoleFields {
  std::string role;
  std::vector<std::string> accepted;
  friend bool operator==(const RoleFields&, const RoleFields&) = default;
};

RoleFields role_fields_of(const Json& definition);

// Call it once the service has its role. A role that the definition does not name uses its
// reservations by default, like a named one. `current` is null for a new app.
void settle_roles(const App* current, const Json& definition, ConvertedService&);

}  // namespace cluster::marathon
