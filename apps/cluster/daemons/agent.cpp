// `cluster agent`: runs tasks on this machine.
#include <algorithm>
#include <memory>

#include "agent_settings.hpp"
#include "cli.hpp"
#include "cluster/credentials.hpp"
#include "daemon.hpp"
#include "gateway_options.hpp"
#include "text.hpp"

namespace cluster::app {
namespace {

struct AgentCommand {
  DaemonOptions daemon;
  std::string masters;
  std::string directory;
  std::string listen;
  std::string advertise;
  HttpOptions http;
  AgentSettings settings;
};

Result<void> set_addresses(const AgentCommand& command, AgentOptions& agent) {
  const auto remote = std::ranges::find_if_not(agent.masters, is_loopback);
  if (!command.listen.empty()) {
    auto listen = parse_endpoint(command.listen);
    if (!listen) return Error{Errc::invalid_argument, "--listen: " + listen.error().context};
    agent.listen = *std::move(listen);
  } else if (remote != agent.masters.end() && !command.daemon.security.insecure) {
    agent.listen.host = remote->host.find(':') == std::string::npos ? "0.0.0.0" : "::";
  }
  if (command.advertise.empty()) return {};
  const bool has_port =
      command.advertise.find(':') != std::string::npos && !command.advertise.ends_with(']');
  auto advertise = parse_endpoint(command.advertise + (has_port ? "" : ":0"));
  if (!advertise) return Error{Errc::invalid_argument, "--advertise: " + advertise.error().context};
  agent.advertise = *std::move(advertise);
  return {};
}

Result<AgentOptions> agent_of(const AgentCommand& command) {
  auto agent = agent_options_of(command.settings);
  if (!agent) return agent;
  agent->directory = command.directory;
  agent->confinement.hidden_paths = {command.daemon.security.directory,
                                     command.daemon.security.key};
  if (command.masters.empty() && !Credentials::exist_in(command.directory)) {
    return Error{Errc::invalid_argument, "--masters is required (see `cluster agent --help`)"};
  }
  if (command.masters.empty()) {
    const auto credentials = Credentials::open(command.directory);
    if (!credentials) return credentials.error();
    agent->masters = credentials->masters();
  } else {
    auto masters = parse_endpoints(command.masters);
    if (!masters) return Error{Errc::invalid_argument, "--masters: " + masters.error().context};
    agent->masters = *std::move(masters);
  }
  if (auto set = set_addresses(command, *agent); !set) return set.error();
  return agent;
}

int cmd_agent(AgentCommand command) {
  auto agent = agent_of(command);
  if (!agent) return fail(agent.error());
  if (auto used = use_identity(command.directory, {.masters = agent->masters}, command.daemon);
      !used)
    return fail(used.error());
  auto gateway = gateway_of(command.http, command.daemon.security, 5051);
  if (!gateway) return fail(gateway.error());
  NodeOptions node{.is_member = false,
                   .agent = *std::move(agent),
                   .service_addresses = command.settings.service_addresses};
  node.agent_gateway = mesos_agent_gateway(gateway->value_or(GatewayOptions{.listen = {}}));
  return run_daemon(std::move(node), command.daemon);
}

}  // namespace

void add_agent(CliCommand program) {
  const auto options = std::make_shared<AgentCommand>();
  const CliCommand command = program.add("agent", "Run this machine's agent, until SIGTERM",
                                         [options] { return cmd_agent(*options); });
  command.explain_extra_argument("; `cluster agents show NAME` shows an agent");
  command.option("--masters", options->masters, "HOST:PORT of the masters, separated by commas");
  command
      .option("--dir", options->directory,
              "The directory for its identity, its tasks and their sandboxes")
      .required();
  command.option("--listen", options->listen,
                 "HOST:PORT for logs, exec and files; port 0: any free port; default: "
                 "0.0.0.0:0, but 127.0.0.1:0 with --insecure or masters on loopback");
  command.option("--advertise", options->advertise,
                 "HOST[:PORT] at which others reach it and its tasks; default: that of --listen, "
                 "else the address from which it reaches the masters");
  add_agent_settings(command, options->settings);
  add_http(command, options->http, "127.0.0.1:5051");
  add_daemon_security(command, options->daemon);
  add_dns_option(command, options->daemon.dns);
  add_log_level(command, options->daemon.log_level);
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
