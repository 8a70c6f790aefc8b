// `cluster agent`: runs tasks on this machine.
#include <memory>
#include <string>

#include "cli.hpp"
#include "cluster/credentials.hpp"
#include "daemon.hpp"
#include "rescue/stopped_daemons.hpp"
#include "setting_options.hpp"
#include "text.hpp"

namespace cluster::app {
namespace {

struct AgentCommand {
  DaemonOptions daemon;
  std::string directory;
  SettingOptions given{NodeKind::agent};
};

int cmd_agent(AgentCommand command) {
  const SecurityOptions& security = command.daemon.security;
  const NodeSettings settings = command.given.settings();
  // Wrong options must not leave a directory behind.
  NodePlace place{
      .directory = command.directory, .is_insecure = security.insecure, .is_dry_run = true};
  if (Credentials::exist_in(command.directory)) {
    const auto credentials = Credentials::open(command.directory);
    if (!credentials) return fail(credentials.error());
    place.masters = credentials->masters();
  }
  auto agent = settings.configure(place);
  if (!agent) return fail(agent.error());
  const auto used =
      use_identity(command.directory, {.masters = agent->node.agent->masters}, command.daemon);
  if (!used) return fail(used.error());
  if (const auto chosen = daemon_security(security); !chosen) return fail(chosen.error());
  place.is_dry_run = false;
  agent = settings.configure(place);
  if (!agent) return fail(agent.error());
  agent->node.agent->confinement.hidden_paths = {security.directory, security.key};
  // A killed agent leaves the proxy of its ingress running.
  command.daemon.on_open = [&]() -> Result<void> {
    if (!agent->node.ingress) stop_ingress_proxy(command.directory + "/node-ingress");
    return {};
  };
  return run_daemon(*agent, command.daemon);
}

}  // namespace

void add_agent(CliCommand program) {
  const auto options = std::make_shared<AgentCommand>();
  const CliCommand command = program.add("agent", "Run this machine's agent, until SIGTERM",
                                         [options] { return cmd_agent(*options); });
  command.explain_extra_argument("; `cluster agents show NAME` shows an agent");
  options->given.add_to(command);
  command
      .option("--dir", options->directory,
              "The directory for its identity, its tasks and their sandboxes")
      .required();
  add_daemon_security(command, options->daemon);
  command.footer(
      "Examples:\n"
      "  cluster agent --masters 10.0.0.1:7001,10.0.0.2:7001,10.0.0.3:7001 --listen 10.0.0.9:7002 "
      "\\\n"
      "    --dir /var/lib/cluster/agent --certs /etc/cluster/certs\n"
      "  cluster agent --masters 127.0.0.1:5050 --dir /tmp/a1 --resources \"cpus:2;mem:1024\" "
      "--insecure\n\n"
      "Its tasks keep running without it; restarted with the same directory, it finds them again.");
}

}  // namespace cluster::app
