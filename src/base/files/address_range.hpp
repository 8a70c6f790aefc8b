// Ranges of IPv4 and IPv6 addresses.
//
// The supervisor uses this too, so it depends only on the standard library and the system.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

struct sockaddr;

namespace cluster::agentlib {

// Blocked ranges stay open for DNS, which some clouds serve at their metadata address.
inline constexpr std::uint16_t unblocked_port = 53;

// Both ends belong to the range, and have 4 or 16 bytes in network order.
struct AddressRange {
  std::string first;
  std::string last;
};

// Parses an address or a CIDR block.
std::optional<AddressRange> parse_address_range(const std::string& text);

// An IPv4-mapped IPv6 address counts as its IPv4 address. Other families have no bytes.
std::string_view bytes_of_address(const sockaddr& address);
std::uint16_t port_of_address(const sockaddr& address);

// A malformed range contains nothing.
bool is_in_ranges(const sockaddr& address, const std::vector<std::string>& ranges);

}  // namespace cluster::agentlib
