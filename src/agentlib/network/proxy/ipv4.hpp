// IPv4 addresses and blocks of them. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace cluster::proxy {

std::optional<std::uint32_t> parse_ipv4(std::string_view text);
std::string ipv4_text(std::uint32_t address);

// True for the address of a machine, also with IPv6; false for a name.
bool is_address(const std::string&);

// "10.64.0.0/16"
struct AddressBlock {
  std::uint32_t first = 0;
  unsigned bits = 32;  // That all addresses have in common.

  std::uint32_t size() const { return bits == 0 ? UINT32_MAX : std::uint32_t{1} << (32 - bits); }
  std::uint32_t last() const { return first + (size() - 1); }
  bool has(std::uint32_t address) const { return address >= first && address <= last(); }
  bool is_loopback() const { return first >> 24 == 127; }
  std::string text() const { return ipv4_text(first) + "/" + std::to_string(bits); }
  friend bool operator==(const AddressBlock&, const AddressBlock&) = default;
};
// Takes blocks whose first address ends with zeros, as they are written everywhere.
std::optional<AddressBlock> parse_block(std::string_view text);

}  // namespace cluster::proxy
