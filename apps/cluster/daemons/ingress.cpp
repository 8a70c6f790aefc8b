// `cluster ingress`: routes external traffic to services until a signal comes.
#include "cluster/ingress.hpp"

#include <cstdio>
#include <memory>

#include "cli.hpp"
#include "client.hpp"
#include "local_cluster.hpp"
#include "signals.hpp"
#include "text.hpp"

namespace cluster::app {
namespace {

constexpr const char* lets_encrypt = "https://acme-v02.api.letsencrypt.org/directory";

struct IngressCommandOptions {
  ConnectOptions client;
  std::string http = ":80";
  std::string https;
  std::string certificates;
  std::string tcp = "1024-65535";
  std::string state;
  std::string metrics;
  AcmeOptions acme;
  IngressOptions plain;  // These need no conversion.
};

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

Result<IngressOptions> settings_of(const IngressCommandOptions& options) {
  IngressOptions settings = options.plain;
  settings.directory =
      chosen_directory(options.state.empty() ? default_directory() + "-ingress" : options.state);
  settings.certificates = options.certificates;
  auto http = place_to_listen("--http", options.http);
  if (!http) return std::move(http).error();
  settings.http = *std::move(http);
  if (!options.metrics.empty()) {
    auto metrics = place_to_listen("--metrics", options.metrics);
    if (!metrics) return std::move(metrics).error();
    settings.metrics = *std::move(metrics);
  }
  if (!options.acme.email.empty()) {
    if (options.https.empty())
      return wrong_option("--acme", "it needs --https, such as --https :443");
    settings.acme = options.acme;
    if (options.acme.server.empty()) settings.acme->server = lets_encrypt;
  } else if (!options.acme.server.empty() || !options.acme.ca_file.empty()) {
    return wrong_option(options.acme.server.empty() ? "--acme-ca" : "--acme-server",
                        "it needs --acme EMAIL");
  } else if (options.https.empty() != options.certificates.empty()) {
    return wrong_option(
        options.https.empty() ? "--certs" : "--https",
        "--https ADDRESS:PORT and --certs DIR go together, unless you use --acme EMAIL");
  }
  if (!options.https.empty()) {
    auto https = place_to_listen("--https", options.https);
    if (!https) return std::move(https).error();
    settings.https = *std::move(https);
  }
  const std::size_t dash = options.tcp.find('-');
  const auto first = parse_whole_number(options.tcp.substr(0, dash), 1, 65535);
  const auto last = dash == std::string::npos
                        ? first
                        : parse_whole_number(options.tcp.substr(dash + 1), 1, 65535);
  if (!first || !last || *first > *last) {
    return wrong_option("--tcp", "write the first and the last port: 5000-5999");
  }
  settings.tcp_first = static_cast<std::uint16_t>(*first);
  settings.tcp_last = static_cast<std::uint16_t>(*last);
  return settings;
}

int cmd_ingress(const IngressCommandOptions& options) {
  SignalWait signals;  // Before any thread starts.
  StderrSink sink;
  const auto settings = settings_of(options);
  if (!settings) return fail(settings.error());
  const auto client = CliClient::open_for_daemon(options.client, sink);
  if (!client) return fail(client.error());
  const auto ingress = Ingress::start(**client, *settings);
  if (!ingress) {
    Error error = ingress.error();
    if (error.code == Errc::already_exists) error.context += " with --state";
    return fail(error);
  }
  std::printf("publishing services at %s%s\n", to_string(settings->http).c_str(),
              settings->https ? (" and, with TLS, " + to_string(*settings->https)).c_str() : "");
  std::fflush(stdout);
  signals.wait();
  return 0;
}

}  // namespace

void add_ingress(CliCommand program) {
  const auto options = std::make_shared<IngressCommandOptions>();
  const CliCommand command =
      program.add("ingress", "Route external traffic to services, until SIGTERM",
                  [options] { return cmd_ingress(*options); });
  command.option("--http", options->http, "ADDRESS:PORT or :PORT to listen at for HTTP")
      .shows_default();
  command.option("--https", options->https, "The same for HTTPS; needs --certs or --acme");
  command.option("--certs", options->certificates,
                 "Directory with the sites' certificates: files NAME.pem, each with a certificate, "
                 "its chain and its key");
  command
      .option("--tcp", options->tcp,
              "The ports that services may open for other protocols than HTTP")
      .shows_default();
  command
      .option("--state", options->state,
              "Directory for the files of HAProxy; each ingress of a machine needs one of its own")
      .shows_default("~/.local/state/cluster-ingress");
  command
      .option("--acme", options->acme.email,
              "Get and renew certificates by ACME, with this email address. Accepts the CA's terms "
              "of service, and needs the program lego")
      .not_empty();
  command.option("--acme-server", options->acme.server, "URL of the CA's ACME directory")
      .not_empty()
      .shows_default(lets_encrypt);
  command.option("--acme-ca", options->acme.ca_file,
                 "File with the CA certificates that verify a private ACME server");
  command
      .option("--group", options->plain.groups, "Serve the routes of this group; may be repeated")
      .shows_default("default");
  command.option("--trusted-proxy", options->plain.trusted_proxies,
                 "Address or network of a load balancer whose X-Forwarded headers are trusted; "
                 "may be repeated");
  command.option("--access-log", options->plain.access_log,
                 "File that gets a line of JSON for each request");
  command.option("--metrics", options->metrics,
                 "ADDRESS:PORT or :PORT at which to serve /metrics for Prometheus");
  command.duration("--drain-timeout", options->plain.drain_timeout,
                   "How long connections stay open after a change of routes or certificates");
  options->client.security.prefix = "cluster-";
  add_client(command, options->client);
  command.footer(
      "Examples:\n"
      "  cluster ingress --http :8080\n"
      "  cluster ingress --http :80 --https :443 --certs /etc/cluster/sites\n\n"
      "A service says in its job file where it is published: [expose] host = "
      "[\"shop.example.org\"].\n"
      "docs/ingress.md describes it. Needs the program haproxy.");
}

}  // namespace cluster::app
