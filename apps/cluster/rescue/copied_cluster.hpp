// Handles a directory of `cluster up` that was copied from another one.
#pragma once

#include "cluster/result.hpp"
#include "local_cluster.hpp"

namespace cluster::app {

// Turns a copied directory into a separate cluster. It keeps everything that had been decided when
// the copy was made and all volumes, but gets a new id and other ports. Does nothing
// if the directory is not a copy. After an interruption, the next call continues.
//
// If `cluster restore` has made the first master's directory, and the others are absent, all
// masters begin with that data instead.
//
// Returns true if the directory was a copy. The caller must then tell the leader that agents
// outside the directory do not belong to this cluster.
// `follow_links` confirms that the original no longer uses data to which symbolic links lead.
Result<bool> settle_copy(LocalCluster&, bool follow_links);

}  // namespace cluster::app
