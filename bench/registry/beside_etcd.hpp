// Measures the registry and etcd in turns under the same load: three members in processes of their
// own, and callers in a fourth that put values of 128 bytes to 10,000 keys, over at most 16
// connections to the leader.
#pragma once

#include "bench/registry/through_log.hpp"

namespace bench {

// Prints one JSON line for each store and number of callers: the median of three runs.
void run_beside_etcd(const RegistrySettings&);

}  // namespace bench
