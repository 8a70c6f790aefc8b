// Prints a list as an aligned table for people or as JSON for programs.
#pragma once

#include "cluster/listing.hpp"

namespace cluster::app {

void print(const Listing&, bool as_json);

}  // namespace cluster::app
