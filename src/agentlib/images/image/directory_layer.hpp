// Restores the modes and owners of directories that a layer does not describe.
//
// A layer may contain tmp/new and no entry for tmp, which a lower layer has made writable for all.
// Its unpacked form has a directory for the file all the same, and overlayfs shows the mode and the
// owner of the highest one. So such an image gets a further layer above the others, which has only
// directories. It belongs to the image and not to the layer, which other images have, too.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "cluster/result.hpp"

namespace cluster::agentlib {

// Notes beside an unpacked layer which of its directories have no entry of their own.
Result<void> write_implied(const std::string& layer, const std::set<std::string>& directories);

// Makes the further layer at `to`, which must not exist. Returns false if `layers`, the lowest
// first, need none.
Result<bool> make_directory_layer(const std::vector<std::string>& layers, const std::string& to);

}  // namespace cluster::agentlib
