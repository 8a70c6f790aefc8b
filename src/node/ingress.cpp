#include "cluster/ingress.hpp"

#include <arpa/inet.h>

#include <chrono>
#include <filesystem>
#include <tuple>
#include <utility>

#include "base/task/spec_rules.hpp"
#include "client/start.hpp"
#include "node/acme_secrets.hpp"
#include "node/instance_subscription.hpp"
#include "proxy/ingress/ingress.hpp"

namespace cluster {
namespace {

bool is_fixed_address(const Endpoint& endpoint) {
  in6_addr address{};
  const char* host = endpoint.host.c_str();
  return endpoint.port != 0 &&
         (::inet_pton(AF_INET, host, &address) == 1 || ::inet_pton(AF_INET6, host, &address) == 1);
}

Result<proxy::IngressSettings> ingress_settings(const IngressOptions& options) {
  const auto invalid = [](std::string why) {
    return Error{Errc::invalid_argument, std::move(why)};
  };
  if (options.directory.empty()) return invalid("an ingress needs a `directory`");
  for (const Endpoint& listen : {options.http, options.https.value_or(options.http),
                                 options.metrics.value_or(options.http)}) {
    if (is_fixed_address(listen)) continue;
    return invalid("cannot listen at " + to_string(listen) +
                   ": an ingress needs a numeric address and a port other than 0");
  }
  if (options.https.has_value() == (options.certificates.empty() && !options.acme)) {
    return invalid("`https` must be set together with `certificates` or `acme`");
  }
  if (options.tcp_first == 0 || options.tcp_first > options.tcp_last) {
    return invalid("`tcp_first` must be from 1 to `tcp_last`");
  }
  if (options.https == options.http ||
      (options.metrics && (options.metrics == options.http || options.metrics == options.https))) {
    return invalid("HTTP, HTTPS and metrics need different ports");
  }
  for (const std::string& group : options.groups) {
    if (auto problem = rules::problem_of_id("the ingress group", group); !problem.empty())
      return invalid(problem);
  }
  for (const std::string& network : options.trusted_proxies) {
    if (is_client_network(network)) continue;
    return invalid("the trusted proxy is '" + network +
                   "'; write an address, or a network such as 10.0.0.0/24");
  }
  if (options.drain_timeout < std::chrono::seconds(1) ||
      options.drain_timeout > std::chrono::days(24)) {
    return invalid("the drain timeout must be from 1 second to 24 days");
  }
  std::error_code error;
  const auto directory = std::filesystem::absolute(options.directory, error);
  if (error)
    return Error{Errc::storage, "cannot use " + options.directory + ": " + error.message()};
  return proxy::IngressSettings{.directory = directory.string(),
                                .places = {.http = options.http,
                                           .https = options.https,
                                           .tcp_first = options.tcp_first,
                                           .tcp_last = options.tcp_last,
                                           .metrics = options.metrics,
                                           .groups = options.groups},
                                .certificates = options.certificates,
                                .trusted_proxies = options.trusted_proxies,
                                .access_log = options.access_log,
                                .drain_timeout = options.drain_timeout,
                                .acme = options.acme};
}

}  // namespace

struct Ingress::Impl {
  Impl(proxy::IngressSettings settings, const Logger& logger)
      : routes(std::move(settings), logger) {}

  proxy::Ingress routes;
  std::optional<node::InstanceSubscription> subscription;
};

Result<Ingress> Ingress::start(const Client& client, const IngressOptions& options) {
  runtime::Host& host = ClientAccess::host_of(client);
  if (host.is_forked()) return runtime::forked_error();
  auto settings = ingress_settings(options);
  if (!settings) return std::move(settings).error();
  Result<std::unique_ptr<proxy::AcmeStore>> store = std::unique_ptr<proxy::AcmeStore>();
  if (options.acme) store = node::open_acme_secrets(client);
  if (!store) return store.error();
  auto impl = std::make_unique<Impl>(*std::move(settings), host.logger());
  if (auto ready = impl->routes.prepare(*std::move(store)); !ready) return ready.error();
  impl->subscription.emplace(
      client, wire::GetInstances{.exposed = true, .routes = true},
      [self = impl.get()](const wire::InstanceRows& rows) { return self->routes.apply(rows); });
  return Ingress(std::move(impl));
}

Ingress::Ingress(std::unique_ptr<Impl> impl) : impl_(std::move(impl)) {}
Ingress::Ingress(Ingress&&) noexcept = default;

Ingress::~Ingress() {
  if (!impl_) return;
  if (impl_->subscription->is_forked()) {  // The thread and HAProxy belong to the parent.
    std::ignore = impl_.release();
    return;
  }
  impl_->subscription.reset();
  impl_->routes.stop();
}

}  // namespace cluster
