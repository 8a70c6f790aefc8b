// Names the types that an image store returns. They are public, because programs can have a store.
#pragma once

#include "cluster/agent_extensions.hpp"

namespace cluster::agentlib {

using cluster::Image;
using cluster::ImageConfig;

}  // namespace cluster::agentlib
