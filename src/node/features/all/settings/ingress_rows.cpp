// The settings of an ingress. Those of a node have a prefix.
#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "cluster/text.hpp"
#include "node/features/all/settings/conversion.hpp"

namespace cluster::node {
namespace {

constexpr const char* default_acme_server = "https://acme-v02.api.letsencrypt.org/directory";

Error wrong_option(const std::string& option, const std::string& what) {
  return Error{Errc::invalid_argument, option + ": " + what};
}

// Reads ":80" or "10.0.0.1:80".
Result<Endpoint> place_to_listen(const std::string& option, const std::string& text) {
  auto place = parse_endpoint(text.starts_with(':') ? "0.0.0.0" + text : text);
  if (!place) return wrong_option(option, place.error().context + " or :PORT");
  if (place->port == 0) return wrong_option(option, "write the number of a port, such as :8080");
  if (place->host.find_first_not_of("0123456789abcdefABCDEF.:") != std::string::npos) {
    return wrong_option(option, "'" + text +
                                    "' names a host; write an address of this machine, or only "
                                    ":PORT for all of them");
  }
  return place;
}

Result<IngressOptions> ingress_options_of(const SettingValues& values) {
  const std::string prefix = "--" + values.ingress_prefix();
  IngressOptions ingress = values.ingress;
  auto http = place_to_listen(prefix + "http", values.ingress_http);
  if (!http) return std::move(http).error();
  ingress.http = *std::move(http);
  if (!values.ingress_metrics.empty()) {
    auto metrics = place_to_listen(prefix + "metrics", values.ingress_metrics);
    if (!metrics) return std::move(metrics).error();
    ingress.metrics = *std::move(metrics);
  }
  if (!values.acme.email.empty()) {
    if (values.ingress_https.empty())
      return wrong_option(prefix + "acme",
                          fmt::format("it needs {0}https, such as {0}https :443", prefix));
    ingress.acme = values.acme;
    if (values.acme.server.empty()) ingress.acme->server = default_acme_server;
  } else if (!values.acme.eab_file.empty()) {
    return wrong_option(prefix + "acme-eab", fmt::format("it needs {0}acme EMAIL", prefix));
  } else if (!values.acme.server.empty() || !values.acme.ca_file.empty()) {
    return wrong_option(values.acme.server.empty() ? prefix + "acme-ca" : prefix + "acme-server",
                        fmt::format("it needs {0}acme EMAIL", prefix));
  } else if (values.ingress_https.empty() != values.ingress.certificates.empty()) {
    return wrong_option(
        values.ingress_https.empty() ? prefix + "certs" : prefix + "https",
        fmt::format(
            "{0}https ADDRESS:PORT and {0}certs DIR go together, unless you use {0}acme EMAIL",
            prefix));
  }
  if (!values.ingress_https.empty()) {
    auto https = place_to_listen(prefix + "https", values.ingress_https);
    if (!https) return std::move(https).error();
    ingress.https = *std::move(https);
  }
  const std::size_t dash = values.ingress_tcp.find('-');
  const auto first = parse_whole_number(values.ingress_tcp.substr(0, dash), 1, 65535);
  const auto last = dash == std::string::npos
                        ? first
                        : parse_whole_number(values.ingress_tcp.substr(dash + 1), 1, 65535);
  if (!first || !last || *first > *last) {
    return wrong_option(prefix + "tcp", "write the first and the last port: 5000-5999");
  }
  ingress.tcp_first = static_cast<std::uint16_t>(*first);
  ingress.tcp_last = static_cast<std::uint16_t>(*last);
  return ingress;
}

}  // namespace

void add_ingress_rows(SettingTable& table, SettingValues& values) {
  const std::string prefix = values.ingress_prefix();
  table.begin(NodeSetting::Part::ingress, prefix.empty() ? "" : "Ingress");
  table
      .add("ingress", &values.runs_ingress,
           "Route external traffic to services. The other ingress options imply it, and "
           "--ingress=false turns it off")
      .has_computed_default()
      .not_for(NodeKind::ingress, "it is an ingress");
  table.add(prefix + "http", &values.ingress_http, "ADDRESS:PORT or :PORT to listen at for HTTP")
      .shows_default();
  table.add(prefix + "https", &values.ingress_https,
            fmt::format("The same for HTTPS; needs --{0}certs or --{0}acme", prefix));
  table
      .add(prefix + "certs", &values.ingress.certificates,
           "Directory with the sites' certificates: files NAME.pem, each with a certificate, "
           "its chain and its key")
      .path();
  table
      .add(prefix + "tcp", &values.ingress_tcp,
           "The ports that services may open for other protocols than HTTP")
      .shows_default();
  table.add(prefix + "acme", &values.acme.email,
            "Get and renew certificates by ACME, with this email address. Accepts the CA's terms "
            "of service, and needs the program lego");
  table.add(prefix + "acme-server", &values.acme.server, "URL of the CA's ACME directory")
      .shows_default(default_acme_server);
  table
      .add(prefix + "acme-ca", &values.acme.ca_file,
           "File with the CA certificates that verify a private ACME server")
      .path();
  table
      .add(prefix + "acme-eab", &values.acme.eab_file,
           "File with the key id and the HMAC key, for a CA that needs external account binding")
      .path();
  table
      .add(prefix + "group", &values.ingress.groups,
           "Serve the routes of this group; may be repeated")
      .shows_default("default");
  table.add(prefix + "trusted-proxy", &values.ingress.trusted_proxies,
            "Address or network of a load balancer whose X-Forwarded headers are trusted; "
            "may be repeated");
  table
      .add(prefix + "access-log", &values.ingress.access_log,
           "File that gets a line of JSON for each request")
      .path();
  table.add(prefix + "metrics", &values.ingress_metrics,
            "ADDRESS:PORT or :PORT at which to serve /metrics for Prometheus");
  table.add(prefix + "drain-timeout", &values.ingress.drain_timeout,
            "How long connections stay open after a change of routes or certificates");
}

Result<void> configure_ingress(const SettingValues& values, const NodePlace& place,
                               ConfiguredNode& configured) {
  const bool is_alone = values.kind == NodeKind::ingress;
  const bool is_implied =
      is_alone || std::ranges::any_of(values.given, [](const std::string& name) {
        return name.starts_with("ingress-");
      });
  if (!(values.given.contains("ingress") ? values.runs_ingress : is_implied)) return {};
  if (values.no_agent)
    return wrong_settings(
        "--ingress reaches tasks through this machine's agent; leave --no-agent out");
  for (const auto& [name, value] :
       {std::pair("acme", values.acme.email), std::pair("acme-server", values.acme.server)}) {
    if (values.given.contains(name) && value.empty())
      return wrong_setting(name, "the name is empty; is a variable of a script not set?");
  }
  auto ingress = ingress_options_of(values);
  if (!ingress) return std::move(ingress).error();
  ingress->directory = place.directory;
  // A separate `cluster ingress` may have its state in an agent's subdirectory "ingress".
  if (!is_alone) ingress->directory += values.is_machine() ? "/ingress" : "/node-ingress";
  configured.node.ingress = *std::move(ingress);
  return {};
}

}  // namespace cluster::node
