// The controllers of a master. Nodes and the simulator both run this list.
#pragma once

#include <vector>

#include "master/control/host.hpp"

namespace cluster::master {

std::vector<ControllerKind> all_controllers();

}  // namespace cluster::master
