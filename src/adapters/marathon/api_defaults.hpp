// The differences between an app that is posted to the API and one that is imported. Pure.
#pragma once

#include "adapters/json/object_reader.hpp"
#include "adapters/marathon/conversion/app_conversion.hpp"

namespace cluster::marathon {

// Turns the refusals of fields into warnings where Marathon accepts them and the app can run.
void tolerate(Findings&);
// Removes the unknown fields of an app or a pod, because clients fail when they read them back.
// Returns a warning for each.
Findings drop_unknown_fields(Json& definition, bool is_pod);

bool has_persistent_volume(const StageSpec&);
// True if the definition sets the time between an instance's removal from lists and SIGTERM.
bool has_stop_delay_label(const Json& definition);
// Adds what load balancers need: the tasks' metadata, and a default for the stop delay.
void add_api_defaults(const Json& definition, ConvertedService&);

}  // namespace cluster::marathon
