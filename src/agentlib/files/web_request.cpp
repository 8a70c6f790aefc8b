#include "agentlib/files/web_request.hpp"

#include <ifaddrs.h>
#include <netinet/in.h>
#include <sys/socket.h>

#include <algorithm>
#include <fstream>
#include <iterator>
#include <utility>

#include "api/model/host_ports.hpp"
#include "base/files/address_range.hpp"
#include "base/files/subprocess.hpp"
#include "base/text/lower_case.hpp"

namespace cluster::agentlib {
namespace {

bool has_port_of_proxy(const sockaddr& address) {
  const std::string port = ":" + std::to_string(port_of_address(address));
  return std::ranges::any_of(tool_environment(), [&](const auto& variable) {
    const std::string name = lower_case(variable.first);
    return name.ends_with("_proxy") && name != "no_proxy" &&
           (variable.second.ends_with(port) || variable.second.ends_with(port + "/"));
  });
}

// The route to an address of this machine has that address as its source.
bool has_local_route(const sockaddr& address) {
  const OwnedFile probe(::socket(address.sa_family, SOCK_DGRAM | SOCK_CLOEXEC, 0));
  if (!probe) return true;
  sockaddr_in6 source{};
  socklen_t size = address.sa_family == AF_INET ? sizeof(sockaddr_in) : sizeof source;
  if (::connect(probe.get(), &address, size) != 0) return false;  // This sends nothing.
  ::getsockname(probe.get(), reinterpret_cast<sockaddr*>(&source), &size);
  return bytes_of_address(*reinterpret_cast<sockaddr*>(&source)) == bytes_of_address(address);
}

bool may_lead_to_task(const sockaddr& address, const Ranges& task_ports) {
  if (!has_local_route(address)) return false;
  const std::uint16_t port = port_of_address(address);
  if (std::ranges::any_of(task_ports,
                          [&](const Interval& one) { return one.first <= port && port < one.end; }))
    return true;
  // The addresses of services belong to no interface.
  ifaddrs* all = nullptr;
  if (::getifaddrs(&all) != 0) return true;
  bool is_assigned = false;
  for (const ifaddrs* one = all; one != nullptr; one = one->ifa_next) {
    is_assigned |=
        one->ifa_addr != nullptr && bytes_of_address(*one->ifa_addr) == bytes_of_address(address);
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

void block_ranges_and_machine(net::WebRequest& request, const std::vector<std::string>& ranges,
                              const Ranges& task_ports) {
  request.is_blocked = [ranges, task_ports](const sockaddr& address) {
    if (is_in_ranges(address, {"127.0.0.1", "::1"})) return !has_port_of_proxy(address);
    return is_in_ranges(address, ranges) ||
           is_in_ranges(address, {"127.0.0.0/8", "0.0.0.0", "::"}) ||
           may_lead_to_task(address, task_ports);
  };
}

void block_random_ports(net::WebRequest& request, const std::string& hosts_file) {
  request.is_blocked = [hosts_file, is_blocked = request.is_blocked](const sockaddr& address) {
    if (is_blocked(address)) return true;
    if (port_of_address(address) < random_port_min) return false;
    std::ifstream file(hosts_file);
    const std::vector<std::string> hosts(std::istream_iterator<std::string>(file), {});
    return is_in_ranges(address, hosts);
  };
}

}  // namespace cluster::agentlib
