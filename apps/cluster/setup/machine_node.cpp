#include "machine_node.hpp"

#include <fmt/format.h>
#include <algorithm>
#include <filesystem>
#include <memory>
#include <set>
#include <tuple>

#include "cluster/credentials.hpp"
#include "cluster/gateway.hpp"
#include "cluster/ingress.hpp"
#include "leave.hpp"
#include "rescue/stopped_daemons.hpp"
#include "system.hpp"
#include "text.hpp"

namespace cluster::app {
namespace {

std::string option_name_in(const std::string& word) { return word.substr(0, word.find('=')); }

constexpr std::uint64_t log_reserve_min = 64 << 20;

std::uint64_t log_reserve_of(const MachineDirectory& directory, const MachineSettings& settings) {
  if (settings.log_reserve != MachineSettings::by_disk_size) return settings.log_reserve;
  std::error_code ignored;
  const std::uint64_t capacity = std::filesystem::space(directory.path(), ignored).capacity;
  if (capacity < log_reserve_min * 3 / 2) return 0;
  return capacity < 16 * log_reserve_min ? log_reserve_min : 2 * log_reserve_min;
}

Result<NodeOptions> machine_node_options(const MachineDirectory& directory,
                                         const MachineSettings& settings,
                                         const Credentials& credentials) {
  NodeOptions node{.directory = directory.path(),
                   .is_member = credentials.identity().kind == IdentityKind::master,
                   .service_addresses = settings.agent.service_addresses,
                   .agent_timeout = settings.agent_timeout};
  const bool has_ipv6 = std::ranges::any_of(credentials.masters(), [](const Endpoint& master) {
    return master.host.find(':') != std::string::npos;
  });
  std::string host = settings.listen;
  if (host.empty()) host = has_ipv6 ? "::" : "0.0.0.0";
  if (!settings.no_agent) {
    auto agent = agent_options_of(settings.agent);
    if (!agent) return std::move(agent).error();
    agent->directory = directory.agent_path();
    agent->listen = {host, settings.agent_port};
    agent->advertise.host = settings.advertise;
    node.agent = *std::move(agent);
    node.agent_gateway = mesos_agent_gateway({.listen = {}});  // Only for executors.
  }
  if (settings.runs_ingress) {
    auto ingress = ingress_options_of(settings.ingress, directory.ingress_path());
    if (!ingress) return std::move(ingress).error();
    node.ingress = *std::move(ingress);
  }
  if (!node.is_member) return node;
  auto provider = provider_of(settings.login);
  if (!provider) return std::move(provider).error();
  node.listen = {host, settings.port};
  node.members.voters = settings.voters;
  node.size_limits = settings.size_limits;
  node.log.reserved_bytes = log_reserve_of(directory, settings);
  node.log.catch_up_bytes_per_second = master_catch_up_rate;
  node.log.election_timeout = master_election_timeout;
  node.gateway = mesos_gateway({.listen = {host, settings.http_port},
                                .tls = credentials.tls(),
                                .needs_certificate = false,
                                .oidc = *std::move(provider)});
  return node;
}

int cmd_node(const std::string& path) {
  MachineDirectory directory(path);
  if (!path_exists(directory.options_path())) {
    return fail({Errc::not_found, "there is no node in " + directory.path() +
                                      "; run `cluster create` or `cluster join` first"});
  }
  const auto words = directory.read_options();
  if (!words) return fail(words.error());
  auto settings = parse_machine_settings(directory, *words);
  if (!settings) return fail(settings.error());
  return run_machine(directory, *std::move(settings));
}

}  // namespace

void add_machine_settings(CliCommand command, MachineSettings& settings) {
  command.option("--advertise", settings.advertise,
                 "The address or host name by which others reach this machine; default: detected");
  command.option("--listen", settings.listen, "The address to listen at; default: all");
  command.number("--port", settings.port, "The master's port", 1, 65'535).shows_default();
  command
      .number("--agent-port", settings.agent_port, "The agent's port; 0: any free one", 0, 65'535)
      .shows_default();
  command
      .number("--http-port", settings.http_port, "The master's port for HTTPS; 0: any free one", 0,
              65'535)
      .shows_default();
  command.flag("--no-agent", settings.no_agent, "Run no tasks on this master");
  command
      .number("--voters", settings.voters,
              "How many masters vote, while others stand by; the same on all masters", 1,
              masters_max)
      .shows_default();
  command.duration("--agent-timeout", settings.agent_timeout,
                   "How long an agent may be silent before its tasks are rescheduled",
                   {.least = agent_timeout_min});
  add_log_reserve(command, settings.log_reserve, "128MiB, less on a disk below 1GiB");
  add_size_limits(command, settings.size_limits);
  add_agent_settings(command, settings.agent);
  command.flag("--ingress", settings.runs_ingress,
               "Route external traffic to services. The other ingress options imply it, and "
               "--ingress=false turns it off");
  add_ingress_settings(command, settings.ingress);
  add_login(command, settings.login);
  add_dns_option(command, settings.daemon.dns);
  add_log_level(command, settings.daemon.log_level);
}

Result<MachineSettings> parse_machine_settings(const MachineDirectory& directory,
                                               std::vector<std::string> words) {
  MachineSettings settings;
  settings.runs_ingress = std::ranges::any_of(
      words, [&](const std::string& word) { return word.starts_with(settings.ingress.prefix); });
  const auto parsed = parse_options(std::move(words), [&settings](CliCommand command) {
    add_machine_settings(command, settings);
  });
  if (!parsed)
    return Error{Errc::invalid_argument, directory.options_path() + ": " + parsed.error().context};
  return settings;
}

std::vector<std::string> merge_options(std::vector<std::string> stored,
                                       const std::vector<std::string>& given) {
  // The node may run in another working directory.
  const std::set<std::string> paths{
      "--confined-path",    "--csi-plugin",       "--host-path",         "--oidc-ca",
      "--oidc-secret-file", "--registry-auth",    "--supervisor",        "--ingress-certs",
      "--ingress-acme-ca",  "--ingress-acme-eab", "--ingress-access-log"};
  std::erase_if(stored, [&given](const std::string& word) {
    return std::ranges::count(given, option_name_in(word), option_name_in) > 0;
  });
  for (const std::string& word : given) {
    const std::string name = option_name_in(word);
    std::string value = word.substr(name.size() + 1);
    std::ranges::replace(value, '\n', ' ');  // JSON for --resources may have several lines.
    if (without_spaces(value).empty()) continue;
    // This option implies --ingress, so it also overrides a stored --ingress=false.
    if (name.starts_with("--ingress-") &&
        std::ranges::count(given, "--ingress", option_name_in) == 0)
      std::ranges::replace_if(
          stored, [](const std::string& one) { return one.starts_with("--ingress="); },
          "--ingress=true");
    std::error_code ignored;
    if (paths.contains(name) && !value.starts_with("unix:"))
      value = std::filesystem::absolute(value, ignored);
    stored.push_back(fmt::format("{}={}", name, without_spaces(value)));
  }
  std::ranges::stable_sort(stored, {}, option_name_in);
  return stored;
}

Result<void> check_machine_settings(const MachineSettings& settings, bool is_master,
                                    bool checks_ports) {
  if (settings.no_agent && !is_master)
    return Error{Errc::invalid_argument, "--no-agent is only for masters"};
  if (settings.log_reserve != 0 && (settings.log_reserve < log_reserve_min ||
                                    (settings.log_reserve > LogOptions().store_bytes_max &&
                                     settings.log_reserve != MachineSettings::by_disk_size)))
    return Error{Errc::invalid_argument, "--log-reserve: write 0, or from 64MiB to 64GiB"};
  for (const std::string& host : {settings.advertise, settings.listen}) {
    if (std::ranges::count(host, ':') != 1 && !host.starts_with('[')) continue;
    return Error{
        Errc::invalid_argument,
        "'" + host +
            "': write only the address; --port, --agent-port and --http-port set the ports"};
  }
  if (const auto agent = agent_options_of(settings.agent); !agent) return agent.error();
  if (const auto provider = provider_of(settings.login); !provider) return provider.error();
  if (!checks_ports) return {};
  for (const auto& [option, port, is_used] :
       {std::tuple("--port", settings.port, is_master),
        std::tuple("--http-port", settings.http_port, is_master),
        std::tuple("--agent-port", settings.agent_port, !settings.no_agent)}) {
    if (!is_used) continue;
    const auto free =
        check_can_listen({settings.listen.empty() ? "0.0.0.0" : settings.listen, port});
    if (!free)
      return Error{free.error().code,
                   fmt::format("{}; change {} or --listen", free.error().context, option)};
  }
  return {};
}

Result<void> check_machine_ingress(const MachineDirectory& directory,
                                   const MachineSettings& settings) {
  if (!settings.runs_ingress) return {};
  if (settings.no_agent)
    return Error{Errc::invalid_argument,
                 "--ingress reaches tasks through this machine's agent; leave --no-agent out"};
  const auto options = ingress_options_of(settings.ingress, directory.ingress_path());
  if (!options) return options.error();
  const auto checked = Ingress::check(*options);
  if (checked) return {};
  return Error{checked.error().code, "--ingress: " + checked.error().context};
}

int run_machine(MachineDirectory& directory, MachineSettings settings) {
  if (auto marked = directory.mark_running(); !marked) return fail(marked.error());
  for (;;) {
    const auto credentials = Credentials::open(directory.path());
    if (!credentials) return fail(credentials.error());
    auto node = machine_node_options(directory, settings, *credentials);
    if (!node) return fail(node.error());
    if (!settings.runs_ingress) stop_ingress_proxy(directory.ingress_path());
    settings.daemon.security.managed = credentials->tls();
    const int code = run_daemon(*std::move(node), settings.daemon);
    // The masters replace the tasks of a revoked machine, whose agent cannot start to end them.
    if (credentials->identity().is_revoked) end_machine_tasks(directory);
    if (code != daemon_must_reopen) return code;
    settings.daemon.on_open = nullptr;
  }
}

void add_node(CliCommand program) {
  const auto path = std::make_shared<std::string>();
  const CliCommand command =
      program.add("node", "Run the node that `create` or `join` has set up, until SIGTERM",
                  [path] { return cmd_node(*path); });
  command.explain_extra_argument("; `cluster agents` lists and changes machines");
  add_machine_directory(command, *path);
  command.footer(
      "Examples:\n  cluster node --dir /var/lib/cluster/node\n\nThis is the command for an init "
      "system. Its options are in DIR/node.conf.");
}

}  // namespace cluster::app
