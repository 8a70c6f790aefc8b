#include "ingress_settings.hpp"

#include <fmt/format.h>

#include "text.hpp"

namespace cluster::app {
namespace {

constexpr const char* lets_encrypt = "https://acme-v02.api.letsencrypt.org/directory";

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

}  // namespace

void add_ingress_settings(CliCommand command, IngressSettings& options) {
  const std::string& prefix = options.prefix;
  command.option(prefix + "http", options.http, "ADDRESS:PORT or :PORT to listen at for HTTP")
      .shows_default();
  command.option(prefix + "https", options.https,
                 fmt::format("The same for HTTPS; needs {0}certs or {0}acme", prefix));
  command.option(prefix + "certs", options.certificates,
                 "Directory with the sites' certificates: files NAME.pem, each with a certificate, "
                 "its chain and its key");
  command
      .option(prefix + "tcp", options.tcp,
              "The ports that services may open for other protocols than HTTP")
      .shows_default();
  CliOption email = command.option(
      prefix + "acme", options.acme.email,
      "Get and renew certificates by ACME, with this email address. Accepts the CA's terms "
      "of service, and needs the program lego");
  CliOption server =
      command.option(prefix + "acme-server", options.acme.server, "URL of the CA's ACME directory")
          .shows_default(lets_encrypt);
  // For a node, an empty value removes the stored one.
  if (prefix == "--") {
    email.not_empty();
    server.not_empty();
  }
  command.option(prefix + "acme-ca", options.acme.ca_file,
                 "File with the CA certificates that verify a private ACME server");
  command.option(
      prefix + "acme-eab", options.acme.eab_file,
      "File with the key id and the HMAC key, for a CA that needs external account binding");
  command
      .option(prefix + "group", options.plain.groups,
              "Serve the routes of this group; may be repeated")
      .shows_default("default");
  command.option(prefix + "trusted-proxy", options.plain.trusted_proxies,
                 "Address or network of a load balancer whose X-Forwarded headers are trusted; "
                 "may be repeated");
  command.option(prefix + "access-log", options.plain.access_log,
                 "File that gets a line of JSON for each request");
  command.option(prefix + "metrics", options.metrics,
                 "ADDRESS:PORT or :PORT at which to serve /metrics for Prometheus");
  command.duration(prefix + "drain-timeout", options.plain.drain_timeout,
                   "How long connections stay open after a change of routes or certificates");
}

Result<IngressOptions> ingress_options_of(const IngressSettings& options,
                                          const std::string& directory) {
  const std::string& prefix = options.prefix;
  IngressOptions settings = options.plain;
  settings.directory = directory;
  settings.certificates = options.certificates;
  auto http = place_to_listen(prefix + "http", options.http);
  if (!http) return std::move(http).error();
  settings.http = *std::move(http);
  if (!options.metrics.empty()) {
    auto metrics = place_to_listen(prefix + "metrics", options.metrics);
    if (!metrics) return std::move(metrics).error();
    settings.metrics = *std::move(metrics);
  }
  if (!options.acme.email.empty()) {
    if (options.https.empty())
      return wrong_option(prefix + "acme",
                          fmt::format("it needs {0}https, such as {0}https :443", prefix));
    settings.acme = options.acme;
    if (options.acme.server.empty()) settings.acme->server = lets_encrypt;
  } else if (!options.acme.eab_file.empty()) {
    return wrong_option(prefix + "acme-eab", fmt::format("it needs {0}acme EMAIL", prefix));
  } else if (!options.acme.server.empty() || !options.acme.ca_file.empty()) {
    return wrong_option(options.acme.server.empty() ? prefix + "acme-ca" : prefix + "acme-server",
                        fmt::format("it needs {0}acme EMAIL", prefix));
  } else if (options.https.empty() != options.certificates.empty()) {
    return wrong_option(
        options.https.empty() ? prefix + "certs" : prefix + "https",
        fmt::format(
            "{0}https ADDRESS:PORT and {0}certs DIR go together, unless you use {0}acme EMAIL",
            prefix));
  }
  if (!options.https.empty()) {
    auto https = place_to_listen(prefix + "https", options.https);
    if (!https) return std::move(https).error();
    settings.https = *std::move(https);
  }
  const std::size_t dash = options.tcp.find('-');
  const auto first = parse_whole_number(options.tcp.substr(0, dash), 1, 65535);
  const auto last = dash == std::string::npos
                        ? first
                        : parse_whole_number(options.tcp.substr(dash + 1), 1, 65535);
  if (!first || !last || *first > *last) {
    return wrong_option(prefix + "tcp", "write the first and the last port: 5000-5999");
  }
  settings.tcp_first = static_cast<std::uint16_t>(*first);
  settings.tcp_last = static_cast<std::uint16_t>(*last);
  return settings;
}

}  // namespace cluster::app
