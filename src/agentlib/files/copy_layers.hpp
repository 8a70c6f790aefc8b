// Makes one directory from the layers of an image, for machines without overlayfs.
#pragma once

#include <functional>
#include <stop_token>
#include <string>
#include <vector>

#include "base/files/confined_directory.hpp"
#include "cluster/result.hpp"

namespace cluster::agentlib {

// Copies the layers, the lowest first, on top of each other to `root`, which it creates.
Result<void> copy_layers(const std::vector<std::string>& layers, const std::string& root,
                         const std::stop_token& cancel);

// Copies one layer with its whiteouts, and changes the owners of its files.
using OwnerChange = std::function<FileOwner(FileOwner)>;
Result<void> copy_layer(const std::string& layer, const std::string& to, const OwnerChange& change,
                        const std::stop_token& cancel);

}  // namespace cluster::agentlib
