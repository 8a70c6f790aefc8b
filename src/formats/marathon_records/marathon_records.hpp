// Reads the apps that the Marathon API of earlier releases has stored. Pure.
#pragma once

#include "adapters/marathon/conversion/app_conversion.hpp"
#include "adapters/marathon/reading.hpp"

namespace cluster::marathon {

// Returns the app's `ports_note` in the current form. The app must not be foreign.
Json current_ports_note(const App&);

// An app that was stored when `role` and `acceptedResourceRoles` had no effect stays as it is until
// `definition` changes one of them. For such an app, this takes both out of `service` and returns
// true.
bool keep_ignored_roles(const App& current, const Json& definition, ConvertedService& service);

}  // namespace cluster::marathon
