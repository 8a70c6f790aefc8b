// The machine's packet filter, nf_tables, without running a program where the kernel can answer.
//
// Only root may use it.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "cluster/result.hpp"

namespace cluster::proxy {

// Returns a number that differs after each change of any rules. 0: there is none, for example
// because iptables-legacy has rules.
std::uint32_t packet_rules_version();

// True if there is a table with this name for IPv4.
bool has_packet_table(const std::string& name);
// The same for a table of the family `inet`.
bool has_inet_table(const std::string& name);

// Carries out commands of nft, all or none. `directory` gets a file with them. `wrapper` is a
// command that runs nft in another network namespace.
Result<void> change_packet_rules(const std::string& directory, const std::string& commands,
                                 std::vector<std::string> wrapper = {});

}  // namespace cluster::proxy
