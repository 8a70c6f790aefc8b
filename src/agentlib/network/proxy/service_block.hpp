// Claims and releases the block of virtual addresses that an agent gives to services. Agents and
// clusters that share a machine have a block each.
#pragma once

#include <optional>
#include <string>

#include "agentlib/network/proxy/ipv4.hpp"
#include "cluster/result.hpp"

namespace cluster::proxy {

// Tasks with a network of their own reach these addresses. They are reserved for benchmarks, so no
// machine has one.
inline constexpr AddressBlock shared_pool{.first = 198u << 24 | 18u << 16, .bits = 15};

// Returns where HAProxy listens to mark the block as taken: "127.64.31.254:65000".
std::string block_mark(const AddressBlock&);
bool is_block_marked(const AddressBlock&);

// Makes the addresses those of this machine. Returns false if that fails or the block is taken.
bool claim_block(const AddressBlock&);
// Claims `wanted`, or else a free block. An agent usually gets the same one again.
Result<AddressBlock> claim_new_block(const std::string& agent_directory,
                                     const std::optional<AddressBlock>& wanted);

// `directory` gets a file with commands for nft.
void remove_packet_table(const std::string& directory, const std::string& table);
// Removes the addresses and rules of the block, after HAProxy has ended.
void release_block(const std::string& directory, const AddressBlock&);

}  // namespace cluster::proxy
