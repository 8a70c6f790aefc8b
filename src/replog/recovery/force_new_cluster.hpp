// Makes a new cluster from one surviving member, for when most members are gone for good.
//
// WARNING: this may lose entries that were acknowledged. Entries that the survivor does not have
// are lost, and entries that it has but that were never chosen count as chosen from then on. Do not
// use this if the other members are only unreachable: two clusters would continue the same history.
// To undo it, delete the new directory; the old one is only read.
#pragma once

#include <cstdint>
#include <string>

#include "cluster/log.hpp"
#include "replog/storage/store.hpp"

namespace cluster::replog {

struct ForcedCluster {
  Identity identity;    // The new directory's. Its cluster id is new, so no old member accepts it.
  Position chosen_end;  // As the survivor knew it: everything before this position had been chosen.
  Position end;         // Where the new log continues.
  // The older entries are only in the survivor's `DurableState`, which the new log needs too.
  bool needs_state = false;
};

// Reads the directory `from`, which no process may have open, and makes `to` the directory of the
// only member of the new cluster `cluster`: a voter at `endpoint` with the survivor's id. Others
// join with tokens. `seed` generates the incarnation. Fails with `corrupt` if the survivor has
// damage or gaps, `invalid_argument` if it was no member or a witness, and `already_exists` if `to`
// is in use. `now` orders the new terms after those of earlier recoveries.
Result<ForcedCluster> force_new_cluster(const std::string& from, const std::string& to,
                                        ClusterUid cluster, const Endpoint& endpoint,
                                        std::uint64_t seed, std::uint64_t store_bytes_max,
                                        WallTime now = {});

}  // namespace cluster::replog
