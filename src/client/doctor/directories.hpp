// Collects evidence for a diagnosis from the directories of nodes on this machine.
#pragma once

#include <string>

#include "client/advice/diagnosis.hpp"

namespace cluster::calls {

// True if the directory has an identity of its cluster's own CA.
bool is_joined_directory(const std::string& path);

// Reads the directory, and asks its node if that runs. Blocks.
void inspect_node_directory(const std::string& path, Evidence&);

// If no member has responded, takes the members from the directory with the most recent knowledge.
void take_members_from_directories(Evidence&);
// Adds the new addresses that the nodes on this machine have found for themselves.
void take_addresses_from_nodes(Evidence&);

}  // namespace cluster::calls
