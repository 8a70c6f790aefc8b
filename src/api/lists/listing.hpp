// The lists of this layer are made of these public types.
#pragma once

#include "cluster/listing.hpp"

namespace cluster::operators {

using cluster::Cell;
using cluster::Column;
using cluster::Listing;

}  // namespace cluster::operators
