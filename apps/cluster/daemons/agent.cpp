// `cluster agent`: runs tasks on this machine.
#include <fmt/format.h>

#include <memory>

#include "cli.hpp"
#include "cluster/node_setup.hpp"
#include "daemon.hpp"
#include "gateway_options.hpp"
#include "host_name.hpp"
#include "text.hpp"

namespace cluster::app {
namespace {

struct AgentCommand {
  DaemonOptions daemon;
  std::string masters;
  std::string directory;
  std::string listen = "127.0.0.1:0";
  HttpOptions http;
  std::string hostname;
  std::string resources;
  std::string supervisor;
  std::uint64_t output_bytes_max = AgentOptions{}.output_bytes_max;
  std::uint32_t output_files = AgentOptions{}.output_files;
  std::vector<std::string> attributes;  // NAME=VALUE
  bool offer_unused = false;
  std::string registry = AgentOptions{}.registry;
  std::string registry_auth_file;
  std::vector<std::string> insecure_registries;
  std::vector<std::string> host_paths;
  std::vector<std::string> csi_plugins;
  std::uint64_t image_bytes_max = AgentOptions{}.image_bytes_max;
  std::uint64_t download_bytes_max = AgentOptions{}.download_bytes_max;
  bool cached_images_on_auth_error = false;
  bool no_cgroups = false;
  bool no_cpu_quota = false;
  std::string service_addresses;
};

Result<AgentOptions> agent_of(const AgentCommand& command) {
  AgentOptions agent{.directory = command.directory,
                     .hostname = command.hostname,
                     .supervisor = command.supervisor,
                     .cgroups = !command.no_cgroups,
                     .cpu_quota = !command.no_cpu_quota,
                     .output_bytes_max = command.output_bytes_max,
                     .output_files = command.output_files,
                     .registry = command.registry,
                     .registry_auth_file = command.registry_auth_file,
                     .insecure_registries = command.insecure_registries,
                     .host_paths = command.host_paths,
                     .image_bytes_max = command.image_bytes_max,
                     .download_bytes_max = command.download_bytes_max,
                     .offer_unused = command.offer_unused,
                     .csi_plugins = command.csi_plugins};
  agent.cached_images_on_auth_error = command.cached_images_on_auth_error;
  for (const std::string& attribute : command.attributes) {
    const std::size_t equals = attribute.find('=');
    if (equals == 0 || equals == std::string::npos) {
      return Error{Errc::invalid_argument,
                   "--attribute: write NAME=VALUE, as in rack=a7, not \"" + attribute + "\""};
    }
    const std::string name = attribute.substr(0, equals);
    if (!agent.attributes.emplace(name, attribute.substr(equals + 1)).second) {
      return Error{Errc::invalid_argument, "--attribute: " + name + " is given twice"};
    }
  }
  // Frameworks of Mesos connect to the host name that they are told.
  const bool is_named = agent.attributes.contains("hostname") || resolves(command.hostname);
  if (!is_named) agent.attributes["hostname"] = own_host_name();
  auto masters = parse_endpoints(command.masters);
  if (!masters) return Error{Errc::invalid_argument, "--masters: " + masters.error().context};
  agent.masters = *std::move(masters);
  auto listen = parse_endpoint(command.listen);
  if (!listen) return Error{Errc::invalid_argument, "--listen: " + listen.error().context};
  agent.listen = *std::move(listen);
  auto resources = OfferedResources::parse(command.resources);
  if (!resources) {
    return Error{Errc::invalid_argument, fmt::format("--resources \"{}\": {}", command.resources,
                                                     resources.error().context)};
  }
  agent.resources = std::move(resources->unreserved);
  agent.reserved = std::move(resources->reserved);
  // Without ports an agent gets no service that listens, and nobody thinks of them.
  const bool is_whole_machine = agent.resources.empty() && agent.reserved.empty();
  const bool has_own = is_whole_machine || command.resources.find("ports") != std::string::npos;
  if (!has_own) {
    const ResourceValue ports = Ranges{Interval{.first = 31000, .end = 32001}};
    agent.resources.set("ports", ports);
  }
  return agent;
}

int cmd_agent(const AgentCommand& command) {
  auto agent = agent_of(command);
  if (!agent) return fail(agent.error());
  auto gateway = gateway_of(command.http, command.daemon.security, 5051);
  if (!gateway) return fail(gateway.error());
  NodeOptions node{.is_member = false,
                   .agent = *std::move(agent),
                   .service_addresses = command.service_addresses};
  if (*gateway) node.agent_gateway = mesos_agent_gateway(**std::move(gateway));
  return run_daemon(std::move(node), command.daemon);
}

void add_agent_files(CliCommand command, AgentCommand& options) {
  command.option("--attribute", options.attributes,
                 "NAME=VALUE that describes this machine, as in rack=a7; may be repeated");
  command
      .number("--output-files", options.output_files,
              "How many files keep the output of --output-max", 1, 100)
      .shows_default();
  command.flag("--offer-unused", options.offer_unused,
               "Offer what running tasks do not use as revocable_cpus and revocable_mem");
  constexpr const char* group = "Images, downloads and volumes of tasks";
  command
      .option("--registry", options.registry,
              "The registry of images whose names have none: HOST, HOST:PORT or HOST/TEAM")
      .shows_default()
      .under(group);
  command
      .option("--registry-auth", options.registry_auth_file,
              "A file with credentials for registries, as `docker login` writes it")
      .under(group);
  command
      .flag("--cached-images-on-auth-error", options.cached_images_on_auth_error,
            "Use the cached image if its registry rejects the credentials")
      .under(group);
  command
      .option("--insecure-registry", options.insecure_registries,
              "HOST:PORT of a registry without TLS; may be repeated")
      .under(group);
  command
      .option("--host-path", options.host_paths,
              "A directory or file of this machine that tasks may use; may be repeated")
      .under(group);
  command
      .option("--csi-plugin", options.csi_plugins,
              "The Unix socket of a CSI plug-in, which provides volumes; may be repeated")
      .under(group);
  command
      .size("--image-cache", options.image_bytes_max,
            "How much disk space images may use while no task needs them")
      .shows_default("20GiB")
      .under(group);
  command
      .size("--download-cache", options.download_bytes_max,
            "How much disk space cached downloads may use")
      .shows_default("4GiB")
      .under(group);
}

}  // namespace

void add_agent(CliCommand program) {
  const auto options = std::make_shared<AgentCommand>();
  const CliCommand command = program.add("agent", "Run this machine's agent, until SIGTERM",
                                         [options] { return cmd_agent(*options); });
  command.option("--masters", options->masters, "HOST:PORT of the masters, separated by commas")
      .required();
  command
      .option("--dir", options->directory,
              "The directory for its identity, its tasks and their sandboxes")
      .required();
  command.option(
      "--resources", options->resources,
      "What it offers: \"cpus:4;mem:2GiB\"; default: what the machine has. \"cpus(eng):4\" is "
      "reserved for the role eng. Mesos' JSON works, too. Without ports it "
      "adds ports:[31000-32000]; ports:[] offers none. Several agents on one machine need ranges "
      "of their own");
  command
      .option("--listen", options->listen,
              "HOST:PORT where it answers `cluster logs`; port 0: any free port")
      .shows_default();
  command.option("--hostname", options->hostname,
                 "Its name in lists; default: the machine's. Frameworks of Mesos get it, too, if "
                 "it can be resolved");
  command.option("--supervisor", options->supervisor,
                 "Path of the program `cluster-supervisor`; default: beside this program");
  command
      .size("--output-max", options->output_bytes_max,
            "How much of a task's stdout, and of its stderr, to keep: the newest "
            "part (64MiB, 1GiB); 0: all")
      .shows_default("64MiB");
  add_agent_files(command, *options);
  command.flag("--no-cgroups", options->no_cgroups,
               "Do not enforce the limits of tasks with cgroups");
  command.flag("--no-cpu-quota", options->no_cpu_quota,
               "Let tasks use more cpus than they asked for while others are idle");
  command.option("--service-addresses", options->service_addresses,
                 "The block from which each service gets an address on this machine, as in "
                 "10.64.0.0/16; default: a free one; none: services have no addresses here");
  add_http(command, options->http, "127.0.0.1:5051");
  add_security(command, options->daemon.security);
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
