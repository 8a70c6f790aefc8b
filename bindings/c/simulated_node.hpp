// Turns the options of a real node into those of a simulated one.
#pragma once

#include <cstddef>

#include "cluster/node.hpp"

namespace cluster::c {

// A simulated directory does not find its cluster by itself, so its founders are those that the
// discovery or the enrollment's `peers` name. `machine` is the index of the simulated machine.
Result<void> number_founders(NodeOptions&, std::size_t machine);

}  // namespace cluster::c
