// `cluster dns`: answers DNS queries about services until a signal comes.
#include <cstdio>
#include <memory>

#include "cli.hpp"
#include "client.hpp"
#include "daemon.hpp"
#include "daemon_log.hpp"
#include "signals.hpp"
#include "text.hpp"

namespace cluster::app {
namespace {

struct DnsOptions {
  ConnectOptions client;
  std::string listen = "127.0.0.1:8600";
  DnsServerOptions dns;
};

int cmd_dns(const DnsOptions& options) {
  SignalWait signals;  // Before any thread starts.
  DaemonLog sink;
  const auto client = CliClient::open_for_daemon(options.client, sink);
  if (!client) return fail(client.error());
  const auto server = start_dns(**client, options.listen, options.dns);
  if (!server) return fail(server.error());
  std::printf("answering for *.%s at %s (UDP and TCP)\n", options.dns.domain.c_str(),
              to_string(server->endpoint()).c_str());
  std::fflush(stdout);
  signals.wait();
  return 0;
}

}  // namespace

void add_dns(CliCommand program) {
  const auto options = std::make_shared<DnsOptions>();
  const CliCommand command = program.add("dns", "Answer DNS queries about services, until SIGTERM",
                                         [options] { return cmd_dns(*options); });
  command
      .option("--listen", options->listen,
              "HOST:PORT to listen at, for UDP and TCP; port 0: a free one")
      .shows_default();
  command.option("--domain", options->dns.domain, "The domain of the services' names")
      .shows_default();
  command.duration("--ttl", options->dns.ttl, "How long clients may cache a response",
                   {.most = std::chrono::hours(1)});
  add_client(command, options->client);
  command.footer(
      "Examples:\n"
      "  cluster dns --listen 127.0.0.1:8600\n"
      "  dig @127.0.0.1 -p 8600 web.cluster\n"
      "  dig @127.0.0.1 -p 8600 _http._tcp.web.cluster SRV\n\n"
      "Queries for other names are refused, never forwarded. docs/applications/discovery.md lists "
      "the "
      "names.");
}

}  // namespace cluster::app
