// Names that earlier versions declared in <cluster/registry.hpp>: the state that the masters of a
// cluster agree on. It is internal now, and programs should not depend on it.
//
// They are missing if only include/ of the source tree is on the include path: use the library's
// CMake targets or an installed package.
#pragma once

#if __has_include("master/state/cluster_state.hpp")
#include "master/state/cluster_state.hpp"
#include "master/state/command_codec.hpp"

namespace cluster {

using RegistryState [[deprecated("its name is ClusterState")]] = ClusterState;
using RegistryCommand [[deprecated("its name is ClusterCommand")]] = ClusterCommand;
using RegistryEvent [[deprecated("its name is ClusterEvent")]] = ClusterEvent;
template <class T>
using Rare [[deprecated("its name is LazilyAllocated")]] = LazilyAllocated<T>;

}  // namespace cluster
#endif
