#include "agentlib/advertised_address.hpp"

#include <netdb.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>

#include "cluster/text.hpp"

namespace cluster::agentlib {

HostKind kind_of_host(const std::string& host) {
  addrinfo hints{};
  hints.ai_flags = AI_NUMERICHOST;
  addrinfo* found = nullptr;
  if (::getaddrinfo(host.c_str(), nullptr, &hints, &found) != 0) return HostKind::name;
  const int probe = ::socket(found->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
  const bool is_other =
      probe >= 0 && ::bind(probe, found->ai_addr, found->ai_addrlen) != 0 && errno == EADDRNOTAVAIL;
  if (probe >= 0) ::close(probe);
  ::freeaddrinfo(found);
  return is_other ? HostKind::other_address : HostKind::own_address;
}

Endpoint initial_address(const AddressOptions& options) {
  Endpoint address = options.bound;
  if (is_wildcard_host(address.host)) address.host = options.hostname;
  if (!options.advertise.host.empty()) address.host = options.advertise.host;
  if (options.advertise.port != 0) address.port = options.advertise.port;
  return address;
}

Endpoint next_address(const AddressOptions& options, const Endpoint& current,
                      const MasterRoute& route,
                      const std::function<HostKind(const std::string&)>& kind_of) {
  if (!options.advertise.host.empty()) return current;
  const bool is_usable = !route.local.empty() && !is_loopback({route.local, 0});
  Endpoint local = is_usable ? Endpoint{route.local, current.port} : current;
  // Where all runs on one machine, others can connect to the default, which is a loopback address.
  if (options.is_default)
    return route.local == route.master && is_loopback(current) ? current : local;
  if (!is_wildcard_host(options.bound.host)) {
    const bool is_gone = kind_of(options.bound.host) == HostKind::other_address;
    return is_gone ? local : initial_address(options);
  }
  if (options.bound.host == "0.0.0.0" && local.host.find(':') != std::string::npos) return current;
  // Direct connections need a host that the certificate names, if it names any.
  if (is_usable && std::ranges::count(route.certified, local.host) > 0) return local;
  for (const std::string& name : route.certified) {
    Endpoint named{name, current.port};
    if (!is_loopback(named) && kind_of(name) == HostKind::own_address) return named;
  }
  return std::ranges::count(route.certified, options.hostname) > 0 ? initial_address(options)
                                                                   : local;
}

}  // namespace cluster::agentlib
