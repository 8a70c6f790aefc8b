#include "gateway_options.hpp"

#include <utility>
#include <variant>

#include "cluster/text.hpp"
#include "security.hpp"

namespace cluster::app {
namespace {

Error wrong_http(std::string why) { return {Errc::invalid_argument, std::move(why)}; }

}  // namespace

void add_http(CliCommand command, HttpOptions& options, const std::string& usual) {
  command.option(
      "--http", options.listen,
      "HOST:PORT for HTTP: the web UI, metrics, and frameworks and tools of Apache Mesos; "
      "or `off`; default: " +
          usual + ", if it is free");
  command.option("--http-advertise", options.advertise,
                 "HOST:PORT at which others reach --http, if it is another address");
  command.flag("--http-tls", options.tls, "Serve --http with TLS and the certificates");
  command.flag("--http-plain", options.plain,
               "Serve --http without authentication to other machines");
  command.flag("--http-optional", options.is_optional,
               "Continue without HTTP if another process has the port of --http");
}

Result<std::optional<GatewayOptions>> gateway_of(const HttpOptions& options,
                                                 const SecurityOptions& security,
                                                 std::uint16_t default_port) {
  if (options.listen == "off") return std::optional<GatewayOptions>();
  GatewayOptions gateway{.listen = {"127.0.0.1", default_port},
                         .may_be_taken = options.listen.empty() || options.is_optional};
  gateway.zookeeper = options.zookeeper;
  if (!options.listen.empty()) {
    auto listen = parse_endpoint(options.listen);
    if (!listen) return wrong_http("--http: " + listen.error().context);
    gateway.listen = *std::move(listen);
  }
  if (!options.advertise.empty()) {
    auto advertise = parse_endpoint(options.advertise);
    if (!advertise) return wrong_http("--http-advertise: " + advertise.error().context);
    gateway.advertise = *std::move(advertise);
  }
  if (options.tls) {
    auto chosen = daemon_security(security);
    if (!chosen) return std::move(chosen).error();
    const Tls* tls = std::get_if<Tls>(&*chosen);
    if (tls == nullptr) return wrong_http("--http-tls needs certificates: leave --insecure out");
    gateway.tls = *tls;
    gateway.needs_certificate = !options.takes_logins;
  } else if (!is_loopback(gateway.listen) && !options.plain) {
    return wrong_http("--http " + options.listen +
                      " lets everybody who reaches it run programs; add --http-tls to admit only "
                      "owners of certificates, or --http-plain if the network is protected");
  }
  return std::optional(std::move(gateway));
}

}  // namespace cluster::app
