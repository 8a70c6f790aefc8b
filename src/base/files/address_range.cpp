#include "base/files/address_range.hpp"

#include <arpa/inet.h>
#include <netinet/in.h>

#include <algorithm>
#include <string_view>

#include "base/files/record_fields.hpp"

namespace cluster::agentlib {

std::string_view bytes_of_address(const sockaddr& address) {
  if (address.sa_family == AF_INET) {
    const in_addr& v4 = reinterpret_cast<const sockaddr_in*>(&address)->sin_addr;
    return {reinterpret_cast<const char*>(&v4), sizeof v4};
  }
  if (address.sa_family != AF_INET6) return {};
  const in6_addr& v6 = reinterpret_cast<const sockaddr_in6*>(&address)->sin6_addr;
  const std::string_view bytes(reinterpret_cast<const char*>(&v6), sizeof v6);
  return IN6_IS_ADDR_V4MAPPED(&v6) ? bytes.substr(sizeof v6 - sizeof(in_addr)) : bytes;
}

std::uint16_t port_of_address(const sockaddr& address) {
  // IPv6 has its port at the same place.
  return ntohs(reinterpret_cast<const sockaddr_in*>(&address)->sin_port);
}

std::optional<AddressRange> parse_address_range(const std::string& text) {
  const std::size_t slash = text.find('/');
  const bool is_v6 = text.find(':') != text.npos;
  std::string bytes(is_v6 ? sizeof(in6_addr) : sizeof(in_addr), '\0');
  if (::inet_pton(is_v6 ? AF_INET6 : AF_INET, text.substr(0, slash).c_str(), bytes.data()) != 1)
    return std::nullopt;
  const std::size_t bits = 8 * bytes.size();
  std::size_t fixed = bits;
  if (slash != text.npos && (!parse_number(text.substr(slash + 1), fixed) || fixed > bits))
    return std::nullopt;
  AddressRange range{bytes, bytes};
  for (std::size_t i = fixed; i < bits; ++i) {
    const int mask = 0x80 >> i % 8;
    range.first[i / 8] = static_cast<char>(range.first[i / 8] & ~mask);
    range.last[i / 8] = static_cast<char>(range.last[i / 8] | mask);
  }
  return range;
}

bool is_in_ranges(const sockaddr& address, const std::vector<std::string>& ranges) {
  const std::string_view bytes = bytes_of_address(address);
  return std::ranges::any_of(ranges, [&](const std::string& text) {
    const auto range = parse_address_range(text);
    return range && range->first.size() == bytes.size() && range->first <= bytes &&
           bytes <= range->last;
  });
}

}  // namespace cluster::agentlib
