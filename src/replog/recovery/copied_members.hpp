// Makes a separate cluster from copies of a cluster's directories.
//
// A copy never votes in the original cluster, because it does not know what the original promised
// later. The new cluster has the same members with the same ids, but another cluster id, so the two
// clusters ignore each other. It begins with everything that a majority of the copies shows to have
// been chosen, even if they were taken from a running cluster at different moments.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "cluster/log.hpp"

namespace cluster::replog {

struct CopiedMember {
  NodeId id;
  std::string from;   // The copy. It is only read.
  std::string to;     // The new member's directory. Nothing may exist there.
  Endpoint endpoint;  // The new member's endpoint.
};

// `members` are all voters of the new cluster. `seed` generates their incarnations. Fails with
// `corrupt` if too few copies are sound (the context names the damaged ones), and with `not_found`
// if none of them is a member's directory. Give `now` if the new cluster succeeds the old one, as
// for `restore_backup`.
Result<void> copy_cluster(const std::vector<CopiedMember>& members, ClusterUid cluster,
                          std::uint64_t seed, WallTime now = {});

}  // namespace cluster::replog
