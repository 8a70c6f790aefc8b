#include "agentlib/network/proxy/ingress/ingress_plan.hpp"

#include <algorithm>
#include <functional>

#include "agentlib/network/proxy/haproxy_plan.hpp"
#include "agentlib/network/proxy/ingress/backend_rules.hpp"
#include "agentlib/network/proxy/ingress/frontend_rules.hpp"

namespace cluster::proxy {
namespace {

// A request that was sent to an instance is repeated only if it changes nothing there.
constexpr std::string_view http_defaults = R"(defaults
  mode http
  balance leastconn
  retries 3
  option redispatch 1
  retry-on conn-failure empty-response
  option idle-close-on-response
  timeout connect 2s
  timeout http-request 10s
  timeout http-keep-alive 10s
  timeout client 5m
  timeout server 5m
  timeout tunnel 1h
)";

// A failed connection triggers a probe. If that fails too, the instance is avoided until a probe
// succeeds. Only probes change its state, so the next one is always scheduled. Healthy instances
// are left to the checks of their agents. Without `timeout check`, a probe could last for `inter`.
constexpr std::string_view passive_checks =
    "  timeout check 2s\n"
    "  default-server check inter 24h fastinter 500ms downinter 1s rise 1 fall 1 observe layer4 "
    "error-limit 1 on-error fastinter\n";

constexpr std::string_view http_log_fields =
    R"("client":"%[var(txn.client)]","host":"%[var(txn.host),bytes(0,255),json(utf8s)]",)"
    R"("method":"%[capture.req.method,json(utf8s)]",)"
    R"("path":"%[var(txn.requested),json(utf8s)]","status":%ST,"ms":%Ta)";
constexpr std::string_view tcp_log_fields = R"("client":"%ci","port":%fp,"ms":%Tt)";

std::string access_log_rules(const IngressOptions& options, std::string_view fields) {
  if (options.log_port == 0) return {};
  return "  log 127.0.0.1:" + std::to_string(options.log_port) +
         " len 16000 format raw local0\n  log-format '" + options.log_prefix +
         R"({"time":%Ts.%ms,)" + std::string(fields) +
         R"(,"bytes":%B,"route":"%b","instance":"%si:%sp","end":"%ts"}')" + "\n";
}

std::string bind_line(const Endpoint& endpoint) {
  return "  bind " + to_string(endpoint) + bind_options(endpoint.host);
}

ServerSection section_of_service(const IngressService& service) {
  return {.name = backend_of(service), .targets = service.targets};
}

std::string http_frontends(const std::vector<IngressService>& services,
                           const IngressOptions& options) {
  const IngressPlaces& places = options.places;
  std::string text;
  if (places.metrics) {
    text += "frontend metrics\n" + bind_line(*places.metrics) +
            "\n  http-request use-service prometheus-exporter if { path /metrics }\n  http-request "
            "deny deny_status 404\n";
  }
  text += "frontend http\n" + bind_line(places.http) + "\n";
  if (places.https) {
    text += bind_line(*places.https) + " ssl crt certs crt acme-certs alpn h2,http/1.1" +
            (options.has_certificates ? "\n" : " strict-sni\n");
  }
  return text + "  option dontlognull\n" + access_log_rules(options, http_log_fields) +
         frontend_rules(services, options);
}

using AddServers = std::function<std::string(const IngressService&)>;

// Returns the configuration, into which `add_servers` puts the lines with the instances.
std::string text_of(const std::vector<IngressService>& services, const IngressOptions& options,
                    const AddServers& add_servers) {
  std::string http = http_frontends(services, options).append(login_tables);
  std::string tcp;
  for (const IngressService& service : services) {
    if (service.state != RouteState::served) continue;
    if (service.expose.tcp == 0) {
      http += http_backend(service, options.places) + add_servers(service);
      continue;
    }
    const Endpoint place{.host = options.places.http.host, .port = service.expose.tcp};
    tcp += "frontend tcp:" + std::to_string(place.port) + "\n" + bind_line(place) +
           "\n  maxconn 15000\n" + access_log_rules(options, tcp_log_fields) +
           "  default_backend " + backend_of(service) + "\n" + tcp_backend(service) +
           add_servers(service);
  }
  // normalize-uri is an experimental directive.
  std::string text =
      "  expose-experimental-directives\n  max-spread-checks 1s\n  hard-stop-after " +
      std::to_string(options.drain_timeout / std::chrono::seconds(1)) + "s\n  # certificates " +
      options.certificates + "\n";
  if (std::ranges::any_of(services, needs_password_checker))
    text.append("  lua-load ").append(password_script_file) += '\n';
  text.append(http_defaults).append(passive_checks).append(http);
  return text.append(tcp_defaults).append(passive_checks).append(tcp);
}

std::string frame_of(const std::vector<IngressService>& services, const IngressOptions& options) {
  return text_of(services, options, [](const IngressService&) { return std::string(); });
}

}  // namespace

std::string IngressPlan::configure(const std::vector<IngressService>& services,
                                   const IngressOptions& options, const std::string& id) {
  frame_ = frame_of(services, options);
  slots_ = {};
  ports_.clear();
  for (const IngressService& service : services) ports_[backend_of(service)] = service.expose.port;
  return global_section(20'000, options.is_root, id) +
         text_of(services, options, [this](const IngressService& service) {
           return slots_.add(section_of_service(service));
         });
}

std::optional<std::string> IngressPlan::change(const std::vector<IngressService>& services,
                                               const IngressOptions& options) {
  if (frame_of(services, options) != frame_) return {};
  for (const IngressService& service : services) ports_[backend_of(service)] = service.expose.port;
  std::vector<ServerSection> sections;
  for (const IngressService& service : services) {
    if (service.state == RouteState::served) sections.push_back(section_of_service(service));
  }
  return slots_.change(sections);
}

std::string IngressPlan::change_known(const std::vector<IngressService>& services) {
  std::string commands;
  for (const IngressService& service : services) {
    const ServerSection section = section_of_service(service);
    // After routes were reordered, the backend may stand for another port, with other protections.
    if (!slots_.contains(section.name) || ports_[section.name] != service.expose.port) continue;
    commands += slots_.change({section}).value_or("");
  }
  return commands;
}

}  // namespace cluster::proxy
