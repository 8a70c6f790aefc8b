#include "cluster/text.hpp"

#include <algorithm>

#include "base/text/parse.hpp"

namespace cluster {
namespace {

constexpr std::string_view unix_mark = "unix:";

}  // namespace

Endpoint unix_endpoint(const std::string& path) {
  return {.host = std::string(unix_mark) + path, .port = 0};
}

std::optional<std::string> unix_path(const Endpoint& endpoint) {
  if (!endpoint.host.starts_with(unix_mark)) return std::nullopt;
  return endpoint.host.substr(unix_mark.size());
}

std::string to_string(const Endpoint& endpoint) {
  if (endpoint.host.starts_with(unix_mark)) return endpoint.host;
  bool is_v6 = endpoint.host.find(':') != std::string::npos;
  return (is_v6 ? "[" + endpoint.host + "]" : endpoint.host) + ":" + std::to_string(endpoint.port);
}

namespace {

struct HostAndPort {
  std::string_view host;
  std::string_view port;
};

Result<HostAndPort> host_and_port(std::string_view text) {
  auto wrong = [](const char* what) { return Error{Errc::invalid_argument, what}; };
  if (text.empty()) return wrong("it is empty");
  if (text.find("://") != std::string_view::npos) return wrong("it begins with a protocol");
  if (text.front() == '[') {
    const auto close = text.find(']');
    if (close == std::string_view::npos) return wrong("the closing bracket is missing");
    const std::string_view host = text.substr(1, close - 1);
    const std::string_view rest = text.substr(close + 1);
    if (rest.empty()) return wrong("the port is missing");
    if (rest.front() != ':') return wrong("a colon is missing after the bracket");
    if (host.find('[') != std::string_view::npos) return wrong("it has two opening brackets");
    return HostAndPort{host, rest.substr(1)};
  }
  const auto colon = text.find(':');
  if (colon == std::string_view::npos) return wrong("the port is missing");
  if (text.find(':', colon + 1) != std::string_view::npos) {
    return wrong("an IPv6 host stands in brackets, as in [::1]:5050");
  }
  return HostAndPort{text.substr(0, colon), text.substr(colon + 1)};
}

bool is_space(char c) { return static_cast<unsigned char>(c) <= ' '; }

}  // namespace

Result<Endpoint> parse_endpoint(std::string_view text) {
  while (!text.empty() && is_space(text.front())) text.remove_prefix(1);
  while (!text.empty() && is_space(text.back())) text.remove_suffix(1);
  auto wrong = [&](std::string_view what) {
    return Error{Errc::invalid_argument, "'" + std::string(text) + "' is no address: " +
                                             std::string(what) + "; write HOST:PORT"};
  };
  auto parts = host_and_port(text);
  if (!parts) return wrong(parts.error().context);
  const auto [host, port] = *parts;
  if (host.empty()) return wrong("the host is missing");
  if (host.starts_with(unix_mark)) return wrong("a socket's path has no port");
  if (std::any_of(host.begin(), host.end(), is_space)) return wrong("the host has a space in it");
  if (port.empty()) {
    return wrong("the port is missing; a port is a number from 0 to 65535");
  }
  const auto number = to_number<std::uint16_t>(port);
  if (!number) return wrong("a port is a number from 0 to 65535");
  return Endpoint{.host = std::string(host), .port = *number};
}

Result<std::vector<Endpoint>> parse_endpoints(std::string_view text) {
  std::vector<Endpoint> endpoints;
  for (const std::string_view one : split(text, ",")) {
    auto endpoint = parse_endpoint(one);
    if (!endpoint) return std::move(endpoint).error();
    endpoints.push_back(*std::move(endpoint));
  }
  return endpoints;
}

bool is_wildcard_host(std::string_view host) { return host == "0.0.0.0" || host == "::"; }

bool is_loopback(const Endpoint& endpoint) {
  const std::string& host = endpoint.host;
  // A host name may begin with digits too ("127.example.com") and point anywhere.
  bool is_numeric = host.find_first_not_of("0123456789.") == std::string::npos;
  return host == "localhost" || host == "::1" || (is_numeric && host.starts_with("127."));
}

}  // namespace cluster
