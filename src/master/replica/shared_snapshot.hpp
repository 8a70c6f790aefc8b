// One snapshot of two states that share a log: the cluster's state and the users' keys.
//
// Without keys it is identical to the cluster's own snapshot, which every version can read.
// Otherwise it begins with eight bytes of identification, followed by blocks. A block has a byte
// for its owner, its size (four bytes, little-endian) and that many bytes of the owner's snapshot.
// All blocks of the cluster come first, then all of the keys, then an empty block without an owner.
#pragma once

#include <algorithm>
#include <optional>
#include <string>

#include "cluster/state_machine.hpp"
#include "master/state/cluster_state.hpp"
#include "registry/keys/keys_difference.hpp"
#include "registry/keys/keys_state.hpp"

namespace cluster::registry {

struct SharedState {
  ClusterState cluster = ClusterState();
  KeysState keys = KeysState();

  // Digest of both states; that of the cluster's state alone while there was no command for keys.
  Digest digest() const { return shared_digest(cluster, keys); }
  Position applied() const { return std::max(cluster.applied(), keys.applied()); }

  static Digest shared_digest(const ClusterState& cluster, const KeysState& keys) {
    Digest both = cluster.digest();
    if (keys.applied()) add(both, keys.digest());
    return both;
  }
};

SnapshotJob join_snapshots(SnapshotJob cluster, std::optional<SnapshotJob> keys);
Result<SharedState> restore_shared(SnapshotReader&, RegistryLimits limits = {});

// Returns the first difference as in master/state/difference.hpp; the cluster's state is
// compared first, then the keys.
std::string first_difference(const SharedState& here, const SharedState& there);

}  // namespace cluster::registry
