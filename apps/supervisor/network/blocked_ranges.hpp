// Keeps a task from some addresses, with an nftables table in its own network namespace. The table
// applies to every network mode, survives reloads of the machine's firewall, and vanishes with the
// task.
#pragma once

#include <string>
#include <vector>

#include "base/files/owned_file.hpp"

// Returns the socket that has created the table, or none and sets errno. Keep it while the task
// starts, because closing it early waits for an RCU grace period. So does the program nft.
cluster::agentlib::OwnedFile block_ranges(int network, const std::vector<std::string>& ranges);
