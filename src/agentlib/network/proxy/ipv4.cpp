#include "agentlib/network/proxy/ipv4.hpp"

#include <arpa/inet.h>

#include <charconv>

#include "api/model/agent_network.hpp"

namespace cluster::proxy {
namespace {

// Takes a number without a leading zero, which some programs read as octal.
std::optional<unsigned> take_number(std::string_view& text, unsigned most) {
  unsigned number = 0;
  const auto [end, failure] = std::from_chars(text.data(), text.data() + text.size(), number);
  const auto length = static_cast<std::size_t>(end - text.data());
  if (failure != std::errc{} || number > most || (length > 1 && text.front() == '0')) return {};
  text.remove_prefix(length);
  return number;
}

}  // namespace

std::optional<std::uint32_t> parse_ipv4(std::string_view text) {
  std::uint32_t address = 0;
  for (int part = 0; part < 4; ++part) {
    if (part > 0) {
      if (!text.starts_with('.')) return {};
      text.remove_prefix(1);
    }
    const auto number = take_number(text, 255);
    if (!number) return {};
    address = address << 8 | *number;
  }
  return text.empty() ? std::optional(address) : std::nullopt;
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
  text.remove_prefix(slash + 1);
  const auto bits = take_number(text, 32);
  if (!first || !bits || !text.empty()) return {};
  const AddressBlock block{.first = *first, .bits = *bits};
  const bool is_aligned = block.bits == 0 ? block.first == 0 : block.first % block.size() == 0;
  return is_aligned ? std::optional(block) : std::nullopt;
}

}  // namespace cluster::proxy
