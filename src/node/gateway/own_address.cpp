#include "node/gateway/own_address.hpp"

#include "agentlib/limits/machine.hpp"
#include "cluster/text.hpp"
#include "runtime/transport.hpp"

namespace cluster::gateway {

Endpoint told_address(const GatewayOptions& options, const Endpoint& bound) {
  Endpoint address = bound;
  if (is_wildcard_host(address.host)) address.host = agentlib::system_hostname();
  if (!options.advertise.host.empty()) address.host = options.advertise.host;
  if (options.advertise.port != 0) address.port = options.advertise.port;
  return address;
}

bool has_open_host(const GatewayOptions& options) {
  return options.advertise.host.empty() && is_wildcard_host(options.listen.host);
}

Result<std::optional<Tls>> server_tls(const GatewayOptions& options, runtime::Host& host) {
  std::optional<Tls> tls = options.tls;
  if (!tls || tls->certificates) return tls;
  runtime::run_on_node(host, [&] { tls->certificates = host.transport().certificate_source(); });
  if (tls->certificates) return tls;
  return Error{
      Errc::invalid_argument,
      "HTTPS needs certificates: give them to the gateway or to the runtime, or enroll the node"};
}

OwnNames own_names(const GatewayOptions& options) {
  OwnNames names{.hosts = {agentlib::system_hostname(), options.listen.host},
                 .is_local = !options.tls && is_loopback(options.listen)};
  if (!options.advertise.host.empty()) {
    names.hosts.push_back(options.advertise.host);
    names.advertised = to_string(options.advertise);
  }
  return names;
}

}  // namespace cluster::gateway
