// Decides what `role` and `acceptedResourceRoles` mean where that depends on more than the
// definition. Pure.
#pragma once

#include "adapters/marathon/conversion/app_conversion.hpp"
#include "adapters/marathon/reading.hpp"

namespace cluster::marathon {

// Call it once the service has its role. A role that the definition does not name uses its
// reservations by default, like a named one. An app that was stored when both fields had no effect
// stays as it is until one of them changes. `current` is null for a new app.
void settle_roles(const App* current, const Json& definition, ConvertedService&);

}  // namespace cluster::marathon
