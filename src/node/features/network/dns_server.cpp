#include "cluster/dns_server.hpp"

#include <algorithm>
#include <chrono>
#include <optional>
#include <tuple>
#include <utility>

#include "agentlib/network/dns/server.hpp"
#include "client/start.hpp"
#include "node/features/network/instance_subscription.hpp"

namespace cluster {

struct DnsServer::Impl {
  void update_zone(const wire::InstanceRows& instances, const Logger& logger) {
    // The serial grows with each change, and also across restarts.
    const auto now = std::chrono::system_clock::now().time_since_epoch() / std::chrono::seconds(1);
    serial = std::max(serial + 1, static_cast<std::uint32_t>(now));
    auto zone = std::make_shared<const dns::Zone>(instances, options, serial);
    if (zone->without_address() > 0 && zone->without_address() != without_address) {
      logger.warning("instances have no name, because their machines are only known by host name",
                     "instances", zone->without_address(), "what_helps",
                     "start agents with --listen ADDRESS:PORT");
    }
    without_address = zone->without_address();
    server->set(std::move(zone));
  }

  dns::ZoneOptions options;
  std::unique_ptr<dns::DnsServer> server;
  std::uint32_t serial = 0;
  std::size_t without_address = 0;
  std::optional<node::InstanceSubscription> subscription;  // Its thread uses the members above.
};

Result<DnsServer> DnsServer::start(const Client& client, const DnsServerOptions& options) {
  runtime::Host& host = ClientAccess::host_of(client);
  if (host.is_forked()) return runtime::forked_error();
  if (options.ttl < Duration{} || options.ttl > std::chrono::hours(1)) {
    return Error{Errc::invalid_argument, "`ttl` must be from 0 to one hour"};
  }
  auto domain = dns::parse_domain(options.domain);
  if (!domain) return std::move(domain).error();
  auto server = dns::DnsServer::start(options.listen);
  if (!server) return std::move(server).error();
  auto impl = std::make_unique<Impl>();
  impl->options = {.domain = *std::move(domain),
                   .ttl = static_cast<std::uint32_t>(options.ttl / std::chrono::seconds(1))};
  impl->server = *std::move(server);
  impl->subscription.emplace(
      client, wire::GetInstances{},
      [self = impl.get(), logger = host.logger().with_part("dns")](const wire::InstanceRows& rows) {
        self->update_zone(rows, logger);
        return true;
      });
  return DnsServer(std::move(impl));
}

DnsServer::DnsServer(std::unique_ptr<Impl> impl) : impl_(std::move(impl)) {}
DnsServer::DnsServer(DnsServer&&) noexcept = default;

DnsServer::~DnsServer() {
  // A forked child has no threads to join.
  if (impl_ && impl_->subscription->is_forked()) std::ignore = impl_.release();
}

Endpoint DnsServer::endpoint() const { return impl_->server->endpoint(); }

}  // namespace cluster
