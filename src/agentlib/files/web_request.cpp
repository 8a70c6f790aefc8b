#include "agentlib/files/web_request.hpp"

#include <ifaddrs.h>
#include <netinet/in.h>
#include <sys/socket.h>

#include <algorithm>
#include <utility>

#include "agentlib/files/subprocess.hpp"
#include "agentlib/network/address_range.hpp"
#include "base/text/lower_case.hpp"

namespace cluster::agentlib {
namespace {

const sockaddr_in& as_ipv4(const sockaddr& address) {
  return *reinterpret_cast<const sockaddr_in*>(&address);
}

bool has_port_of_proxy(const sockaddr& address) {
  // IPv6 has its port at the same place.
  const std::string port = ":" + std::to_string(ntohs(as_ipv4(address).sin_port));
  return std::ranges::any_of(tool_environment(), [&](const auto& variable) {
    const std::string name = lower_case(variable.first);
    return name.ends_with("_proxy") && name != "no_proxy" &&
           (variable.second.ends_with(port) || variable.second.ends_with(port + "/"));
  });
}

// The addresses of services have a local route, but belong to no interface.
bool may_be_of_service(const sockaddr& address) {
  if (address.sa_family != AF_INET) return is_in_ranges(address, {"0.0.0.0/0"});
  const in_addr_t wanted = as_ipv4(address).sin_addr.s_addr;
  const OwnedFile probe(::socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0));  // It sends nothing.
  sockaddr_in source{};
  socklen_t size = sizeof source;
  if (::connect(probe.get(), &address, size) != 0) return !probe;
  ::getsockname(probe.get(), reinterpret_cast<sockaddr*>(&source), &size);
  if (source.sin_addr.s_addr != wanted) return false;
  ifaddrs* all = nullptr;
  if (::getifaddrs(&all) != 0) return true;
  bool is_assigned = false;
  for (const ifaddrs* one = all; one != nullptr; one = one->ifa_next) {
    is_assigned |= one->ifa_addr != nullptr && one->ifa_addr->sa_family == AF_INET &&
                   as_ipv4(*one->ifa_addr).sin_addr.s_addr == wanted;
  }
  ::freeifaddrs(all);
  return !is_assigned;
}

}  // namespace

net::WebRequest request_for(std::string url) {
  auto environment = tool_environment();
  return {.url = std::move(url),
          .authorities_file = environment["SSL_CERT_FILE"],
          .authorities_directory = environment["SSL_CERT_DIR"]};
}

void block_ranges(net::WebRequest& request, const std::vector<std::string>& ranges) {
  request.is_blocked = [ranges](const sockaddr& address) { return is_in_ranges(address, ranges); };
}

void block_ranges_and_machine(net::WebRequest& request, const std::vector<std::string>& ranges) {
  request.is_blocked = [ranges](const sockaddr& address) {
    if (is_in_ranges(address, {"127.0.0.1", "::1"})) return !has_port_of_proxy(address);
    return is_in_ranges(address, ranges) ||
           is_in_ranges(address, {"127.0.0.0/8", "0.0.0.0", "::"}) || may_be_of_service(address);
  };
}

}  // namespace cluster::agentlib
