// `cluster ingress`: routes external traffic to services until a signal comes.
#include "cluster/ingress.hpp"

#include <cstdio>
#include <memory>

#include "cli.hpp"
#include "client.hpp"
#include "daemon_log.hpp"
#include "local_cluster.hpp"
#include "setting_options.hpp"
#include "signals.hpp"
#include "text.hpp"

namespace cluster::app {
namespace {

struct IngressCommandOptions {
  ConnectOptions client;
  SettingOptions given{NodeKind::ingress};
  std::string state;
};

int cmd_ingress(const IngressCommandOptions& options) {
  SignalWait signals;  // Before any thread starts.
  DaemonLog sink;
  const std::string directory =
      chosen_directory(options.state.empty() ? default_directory() + "-ingress" : options.state);
  auto configured = options.given.settings().configure({.directory = directory});
  if (!configured) return fail(configured.error());
  auto& settings = configured->node.ingress;
  settings->on_listening = [&settings] {
    std::printf("publishing services at %s%s\n", to_string(settings->http).c_str(),
                settings->https ? (" and, with TLS, " + to_string(*settings->https)).c_str() : "");
    std::fflush(stdout);
  };
  const auto client = CliClient::open_for_daemon(options.client, sink);
  if (!client) return fail(client.error());
  const auto ingress = Ingress::start(**client, *settings);
  if (!ingress) {
    Error error = ingress.error();
    if (error.code == Errc::already_exists) error.context += " with --state";
    return fail(error);
  }
  signals.wait();
  return 0;
}

}  // namespace

void add_ingress(CliCommand program) {
  const auto options = std::make_shared<IngressCommandOptions>();
  const CliCommand command =
      program.add("ingress", "Route external traffic to services, until SIGTERM",
                  [options] { return cmd_ingress(*options); });
  options->given.add_to(command);
  command
      .option("--state", options->state,
              "Directory for the files of HAProxy; each ingress of a machine needs one of its own")
      .shows_default("~/.local/state/cluster-ingress");
  options->client.security.prefix = "cluster-";
  add_client(command, options->client);
  command.footer(
      "Examples:\n"
      "  cluster ingress --http :8080\n"
      "  cluster ingress --http :80 --https :443 --certs /etc/cluster/sites\n\n"
      "A service says in its job file where it is published: [expose] host = "
      "[\"shop.example.org\"].\n"
      "docs/applications/ingress.md describes it. Needs the program haproxy.");
}

}  // namespace cluster::app
