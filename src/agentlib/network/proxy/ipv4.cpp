#include "agentlib/network/proxy/ipv4.hpp"

#include <arpa/inet.h>

#include "api/model/agent_network.hpp"
#include "base/text/parse.hpp"

namespace cluster::proxy {
namespace {

// Refuses a leading zero, which some programs read as octal.
std::optional<unsigned> plain_decimal(std::string_view text, unsigned most) {
  const auto number = to_number<unsigned>(text);
  if (!number || *number > most || (text.size() > 1 && text.front() == '0')) return {};
  return number;
}

}  // namespace

std::optional<std::uint32_t> parse_ipv4(std::string_view text) {
  const auto parts = split(text, ".");
  if (parts.size() != 4) return {};
  std::uint32_t address = 0;
  for (const std::string_view part : parts) {
    const auto number = plain_decimal(part, 255);
    if (!number) return {};
    address = address << 8 | *number;
  }
  return address;
}

bool is_address(const std::string& text) {
  in6_addr six{};
  return parse_ipv4(text) || ::inet_pton(AF_INET6, text.c_str(), &six) == 1;
}

std::string ipv4_text(std::uint32_t address) {
  return address == 0 ? "0.0.0.0" : task_address_text(address);
}

std::optional<AddressBlock> parse_block(std::string_view text) {
  const std::size_t slash = text.find('/');
  if (slash == text.npos) return {};
  const auto first = parse_ipv4(text.substr(0, slash));
  const auto bits = plain_decimal(text.substr(slash + 1), 32);
  if (!first || !bits) return {};
  const AddressBlock block{.first = *first, .bits = *bits};
  const bool is_aligned = block.bits == 0 ? block.first == 0 : block.first % block.size() == 0;
  return is_aligned ? std::optional(block) : std::nullopt;
}

}  // namespace cluster::proxy
