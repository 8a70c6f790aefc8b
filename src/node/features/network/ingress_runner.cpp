#include "node/features/network/ingress_runner.hpp"

#include <arpa/inet.h>

#include <chrono>
#include <filesystem>
#include <utility>

#include "agentlib/limits/machine.hpp"
#include "base/bytes/sha256.hpp"
#include "base/task/spec_rules.hpp"
#include "client/start.hpp"
#include "node/features/network/acme_secrets.hpp"

namespace cluster::node {
namespace {

constexpr Duration ingress_report_interval = std::chrono::seconds(2);
// Stored routes may be out of date, so a leader gets this time to send the current ones.
constexpr Duration first_routes_timeout = std::chrono::milliseconds(1500);
constexpr Duration stored_routes_interval = std::chrono::seconds(10);

bool is_fixed_address(const Endpoint& endpoint) {
  in6_addr address{};
  const char* host = endpoint.host.c_str();
  return endpoint.port != 0 &&
         (::inet_pton(AF_INET, host, &address) == 1 || ::inet_pton(AF_INET6, host, &address) == 1);
}

// The next report replaces one that is lost.
Op<void> send_ingress_report(calls::Call call, wire::AdminBody request) {
  auto response = call.ask<void>(std::move(request), ingress_report_interval);
  co_return co_await response;
}

Op<wire::InstanceRows> ask_for_routes(calls::Call call, wire::AdminBody request) {
  auto response = call.ask<wire::InstanceRows>(std::move(request), first_routes_timeout);
  co_return co_await response;
}

}  // namespace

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

IngressRunner::IngressRunner(Client client, proxy::IngressSettings settings,
                             std::function<void()> on_listening)
    : client_(std::move(client)),
      settings_(std::move(settings)),
      logger_(ClientAccess::host_of(client_).logger()),
      on_listening_(std::move(on_listening)) {}

IngressRunner::~IngressRunner() {
  subscription_.reset();
  if (routes_) routes_->stop();
}

Result<void> IngressRunner::prepare() {
  if (routes_) return {};
  Result<std::unique_ptr<proxy::AcmeStore>> store = std::unique_ptr<proxy::AcmeStore>();
  if (settings_.acme) store = open_acme_secrets(client_);
  if (!store) return store.error();
  auto routes = std::make_unique<proxy::Ingress>(settings_, logger_);
  if (auto ready = routes->prepare(*std::move(store)); !ready) return ready;
  routes_ = std::move(routes);
  return {};
}

void IngressRunner::follow() {
  const wire::GetInstances request{.exposed = true, .routes = true};
  ask_for_routes(ClientAccess::call_of(client_).detached(), request)
      .then([is_refused = is_refused_](const Result<wire::InstanceRows>& rows) {
        *is_refused = !rows && rows.error().code == Errc::permission;
      });
  apply_stored_at_ = std::chrono::steady_clock::now() + first_routes_timeout;
  subscription_.emplace(
      client_, request, [this](const wire::InstanceRows& rows) { return apply(rows); },
      [this] { has_routes_ ? report() : apply_stored(); });
}

// It is repeated, because certificates change and ports become free.
void IngressRunner::apply_stored() {
  const auto now = std::chrono::steady_clock::now();
  if (*is_refused_ || now < apply_stored_at_) return;
  apply_stored_at_ = now + stored_routes_interval;
  if (!try_prepare()) return;
  routes_->apply_stored();
  if (on_listening_ && routes_->is_listening()) std::exchange(on_listening_, nullptr)();
}

bool IngressRunner::try_prepare() {
  const auto ready = prepare();
  if (ready) return true;
  const std::string& why = ready.error().context;
  if (std::exchange(logged_problem_, why) != why)
    logger_.error("the ingress cannot start, and keeps trying", "why", why);
  return false;
}

void IngressRunner::report() {
  const std::string machine = agentlib::system_hostname();
  wire::IngressReport report{.id = sha256_hex(machine + ":" + settings_.directory).substr(0, 16),
                             .name = machine + ":" + std::to_string(settings_.places.http.port),
                             .groups = settings_.places.groups};
  for (const Endpoint& place : proxy::fixed_listeners(settings_.places))
    report.ports.push_back(place.port);
  if (routes_) {
    routes_->add_problems(report);
  } else {
    report.problem = logged_problem_;
  }
  const auto now = std::chrono::steady_clock::now();
  if (report == reported_ && now < reported_at_ + ingress_report_interval) return;
  reported_ = report;
  reported_at_ = now;
  // No service has this name, so the response lists no routes.
  const wire::GetInstances request{
      .service = "/", .exposed = true, .routes = true, .ingress = std::move(report)};
  send_ingress_report(ClientAccess::call_of(client_).detached(), request)
      .then([](const Result<void>&) {});
}

bool IngressRunner::apply(const wire::InstanceRows& rows) {
  // Its ports should be reserved by the time it listens.
  if (!std::exchange(has_routes_, true) && routes_) report();
  if (!try_prepare()) {
    report();
    return false;
  }
  const bool is_done = routes_->apply(rows);
  report();
  if (on_listening_ && routes_->is_listening()) std::exchange(on_listening_, nullptr)();
  return is_done;
}

}  // namespace cluster::node
