#include "agent_settings.hpp"

#include <fmt/format.h>
#include <algorithm>
#include <filesystem>
#include <utility>

#include "cluster/node_setup.hpp"
#include "host_name.hpp"

namespace cluster::app {
namespace {

void add_agent_retention(CliCommand command, AgentSettings& options) {
  constexpr const char* group = "Files of ended tasks";
  command.number("--sandboxes-max", options.sandboxes_max, "How many sandboxes to keep", 1, 100'000)
      .shows_default()
      .under(group);
  command.duration("--sandbox-age", options.sandbox_age_max, "How long to keep a sandbox")
      .under(group);
  command
      .size("--logs-max", options.log_bytes_max,
            "Space for the logs of removed sandboxes, shared fairly between jobs; 0: none")
      .shows_default("1GiB")
      .under(group);
  command.duration("--log-age", options.log_age_max, "How long to keep those logs").under(group);
}

void add_agent_files(CliCommand command, AgentSettings& options) {
  command.option("--attribute", options.attributes,
                 "NAME=VALUE that describes this machine, as in rack=a7; may be repeated");
  command
      .number("--output-files", options.output_files, "Number of rotated files within --output-max",
              1, 100)
      .shows_default();
  command.flag("--no-reclaim", options.no_reclaim,
               "Keep best-effort jobs from using what other tasks reserve but leave idle");
  command.duration(
      "--reclaim-after", options.reclaim_after,
      "How long a task is observed before best-effort jobs may use what it leaves idle");
  command.flag("--offer-unused", options.offer_unused,
               "Oversubscription: offer unused resources as revocable_cpus and revocable_mem");
  constexpr const char* group = "Images, downloads and volumes of tasks";
  command
      .option("--registry", options.registry,
              "The default image registry: HOST, HOST:PORT or HOST/TEAM")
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
              "A directory or file of this machine that tasks may use, with PATH:map-ids also as "
              "root; may be repeated")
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

void add_agent_network(CliCommand command, TaskNetworkOptions& options) {
  constexpr const char* group = "Networks of tasks";
  command
      .option("--network-range", options.range,
              "The CIDR block from which the agent gets its subnet; none: map ports instead")
      .shows_default()
      .under(group);
  command
      .number("--network-subnet-bits", options.subnet_bits,
              "The prefix length of its subnet; 24 allows 253 tasks", 16, 24)
      .shows_default()
      .under(group);
  command
      .option("--network-backend", options.backend,
              "vxlan, or routes: no encapsulation between machines on one link")
      .shows_default()
      .under(group);
  command.number("--vxlan-port", options.vxlan_port, "The UDP port of VXLAN", 1, 65535)
      .shows_default()
      .under(group);
  command
      .number("--wireguard-port", options.wireguard_port,
              "Encrypt traffic to other sites with WireGuard, at this UDP port", 0, 65535)
      .under(group);
  command
      .option("--network-site", options.site,
              "Agents of one site do not use WireGuard between them")
      .under(group);
  command
      .option("--network-router-dir", options.router_directory,
              "Without root: agents of one user and machine that name the same directory connect "
              "their tasks")
      .under(group);
  command
      .number("--network-mtu", options.mtu,
              "The MTU of tasks; default: the machine's minus the encapsulation, and 1500 on the "
              "bridge",
              0, 65000)
      .under(group);
  command
      .flag("--respect-firewall", options.respects_firewall,
            "Do not open published ports in a firewall whose forward policy is drop")
      .under(group);
  command
      .option("--bridge-range", options.bridge_range,
              "The addresses of tasks with the network mode bridge")
      .shows_default()
      .under(group);
}

void add_agent_confinement(CliCommand command, AgentSettings& options) {
  constexpr const char* group = "Confined tasks";
  command
      .option("--confined-path", options.confined_paths,
              "A directory or file that confined tasks without an image may read, besides /usr, "
              "/etc and /opt; may be repeated")
      .under(group);
  command
      .option("--blocked-range", options.blocked_ranges,
              "An address or CIDR block that confined tasks cannot reach, `metadata` for the "
              "metadata services of clouds, or `none`; may be repeated")
      .shows_default("metadata")
      .under(group);
}

ConfinementOptions confinement_of(const AgentSettings& settings) {
  std::error_code ignored;
  ConfinementOptions confinement{
      .visible_paths = settings.confined_paths,
      .program = std::filesystem::read_symlink("/proc/self/exe", ignored)};
  const std::vector<std::string>& given = settings.blocked_ranges;
  if (!given.empty() && std::ranges::count(given, "metadata") == 0)
    confinement.blocked_ranges.clear();
  for (const std::string& range : given) {
    if (range != "metadata" && range != "none") confinement.blocked_ranges.push_back(range);
  }
  return confinement;
}

}  // namespace

void add_agent_settings(CliCommand command, AgentSettings& options) {
  command.option(
      "--resources", options.resources,
      "What it offers: \"cpus:4;mem:2GiB\"; default: what the machine has. \"cpus(eng):4\" is "
      "reserved for the role eng. Mesos' JSON works, too. Without ports it "
      "adds ports:[31000-32000]; ports:[] offers none. Several agents on one machine need ranges "
      "of their own");
  command.option("--hostname", options.hostname,
                 "Its name in lists; default: the machine's. Frameworks of Mesos get it, too, if "
                 "it can be resolved");
  command.option("--supervisor", options.supervisor,
                 "Path of the program `cluster-supervisor`; default: beside this program");
  command
      .size("--output-max", options.output_bytes_max,
            "How much of a task's stdout, and of its stderr, to keep: the newest "
            "part (64MiB, 1GiB); 0: all")
      .shows_default("64MiB");
  command.option("--cdi-dir", options.cdi_directories,
                 "A directory with CDI specifications of GPUs; may be repeated; default: /etc/cdi "
                 "and /var/run/cdi");
  add_agent_files(command, options);
  add_agent_retention(command, options);
  add_agent_network(command, options.network);
  add_agent_confinement(command, options);
  command.flag("--no-cgroups", options.no_cgroups,
               "Do not enforce the limits of tasks with cgroups");
  command.flag("--no-cpu-quota", options.no_cpu_quota,
               "Let tasks use more cpus than they asked for while others are idle");
  command.option("--service-addresses", options.service_addresses,
                 "The CIDR block from which each service gets an address on this machine, as in "
                 "10.64.0.0/16; default: a free one; none: services have no addresses here");
}

Result<AgentOptions> agent_options_of(const AgentSettings& settings) {
  AgentOptions agent{.hostname = settings.hostname,
                     .supervisor = settings.supervisor,
                     .cgroups = !settings.no_cgroups,
                     .cpu_quota = !settings.no_cpu_quota,
                     .output_bytes_max = settings.output_bytes_max,
                     .output_files = settings.output_files,
                     .registry = settings.registry,
                     .registry_auth_file = settings.registry_auth_file,
                     .insecure_registries = settings.insecure_registries,
                     .host_paths = settings.host_paths,
                     .image_bytes_max = settings.image_bytes_max,
                     .download_bytes_max = settings.download_bytes_max,
                     .offer_unused = settings.offer_unused,
                     .csi_plugins = settings.csi_plugins};
  agent.network = settings.network;
  agent.sandboxes_max = settings.sandboxes_max;
  agent.sandbox_age_max = settings.sandbox_age_max;
  agent.log_bytes_max = settings.log_bytes_max;
  agent.log_age_max = settings.log_age_max;
  if (!settings.cdi_directories.empty()) agent.cdi_directories = settings.cdi_directories;
  agent.reclaim = !settings.no_reclaim;
  agent.reclaim_after = settings.reclaim_after;
  agent.confinement = confinement_of(settings);
  agent.cached_images_on_auth_error = settings.cached_images_on_auth_error;
  for (const std::string& attribute : settings.attributes) {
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
  const bool is_named = agent.attributes.contains("hostname") || resolves(settings.hostname);
  if (!is_named) agent.attributes["hostname"] = own_host_name();
  auto resources = OfferedResources::parse(settings.resources);
  if (!resources) {
    return Error{Errc::invalid_argument, fmt::format("--resources \"{}\": {}", settings.resources,
                                                     resources.error().context)};
  }
  agent.resources = std::move(resources->unreserved);
  agent.reserved = std::move(resources->reserved);
  // Without ports an agent gets no service that listens, and nobody thinks of them.
  const bool is_whole_machine = agent.resources.empty() && agent.reserved.empty();
  const bool has_own = is_whole_machine || settings.resources.find("ports") != std::string::npos;
  if (!has_own) {
    const ResourceValue ports = Ranges{Interval{.first = 31000, .end = 32001}};
    agent.resources.set("ports", ports);
  }
  return agent;
}

}  // namespace cluster::app
