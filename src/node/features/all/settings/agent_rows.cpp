// The settings of an agent.
#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "cluster/node_setup.hpp"
#include "cluster/text.hpp"
#include "node/features/all/settings/conversion.hpp"

namespace cluster::node {
namespace {

void add_agent_retention(SettingTable& table, SettingValues& values) {
  table.begin(NodeSetting::Part::agent, "Files of ended tasks");
  table.add("sandboxes-max", &values.agent.sandboxes_max, "How many sandboxes to keep")
      .range(1, 100'000)
      .shows_default();
  table.add("sandbox-age", &values.agent.sandbox_age_max, "How long to keep a sandbox");
  table
      .add("logs-max", &values.agent.log_bytes_max,
           "Space for the logs of removed sandboxes, shared fairly between jobs; 0: none")
      .in_bytes()
      .shows_default();
  table.add("log-age", &values.agent.log_age_max, "How long to keep those logs");
}

void add_agent_files(SettingTable& table, SettingValues& values) {
  table.begin(NodeSetting::Part::agent, "Images, downloads and volumes of tasks");
  table
      .add("registry", &values.agent.registry,
           "The default image registry: HOST, HOST:PORT or HOST/TEAM")
      .shows_default();
  table
      .add("registry-auth", &values.agent.registry_auth_file,
           "A file with credentials for registries, as `docker login` writes it")
      .path();
  table.add("cached-images-on-auth-error", &values.agent.cached_images_on_auth_error,
            "Use the cached image if its registry rejects the credentials");
  table.add("insecure-registry", &values.agent.insecure_registries,
            "HOST:PORT of a registry without TLS; may be repeated");
  table
      .add("host-path", &values.agent.host_paths,
           "A directory or file of this machine that tasks may use, with PATH:map-ids also as "
           "root; may be repeated")
      .path();
  table
      .add("csi-plugin", &values.agent.csi_plugins,
           "The Unix socket of a CSI plug-in, which provides volumes; may be repeated")
      .path();
  table
      .add("image-cache", &values.agent.image_bytes_max,
           "How much disk space images may use while no task needs them")
      .in_bytes()
      .shows_default();
  table
      .add("download-cache", &values.agent.download_bytes_max,
           "How much disk space cached downloads may use")
      .in_bytes()
      .shows_default();
}

void add_agent_network(SettingTable& table, SettingValues& values) {
  table.begin(NodeSetting::Part::agent, "Networks of tasks");
  table
      .add("network-range", &values.agent.network.range,
           "The CIDR block from which the agent gets its subnet; none: map ports instead")
      .shows_default();
  table
      .add("network-subnet-bits", &values.agent.network.subnet_bits,
           "The prefix length of its subnet; 24 allows 253 tasks")
      .range(16, 24)
      .shows_default();
  table
      .add("network-backend", &values.agent.network.backend,
           "vxlan, or routes: no encapsulation between machines on one link")
      .shows_default();
  table.add("vxlan-port", &values.agent.network.vxlan_port, "The UDP port of VXLAN")
      .range(1, 65535)
      .shows_default();
  table.add("wireguard-port", &values.agent.network.wireguard_port,
            "Encrypt traffic to other sites with WireGuard, at this UDP port");
  table.add("network-site", &values.agent.network.site,
            "Agents of one site do not use WireGuard between them");
  table
      .add("network-router-dir", &values.agent.network.router_directory,
           "Without root: agents of one user and machine that name the same directory connect "
           "their tasks")
      .path();
  table
      .add("network-mtu", &values.agent.network.mtu,
           "The MTU of tasks; default: the machine's minus the encapsulation, and 1500 on the "
           "bridge")
      .range(0, 65000);
  table.add("respect-firewall", &values.agent.network.respects_firewall,
            "Let the firewall's forward chain, not its input chain, decide about published ports");
  table
      .add("bridge-range", &values.agent.network.bridge_range,
           "The addresses of tasks with the network mode bridge")
      .shows_default();
}

void add_agent_confinement(SettingTable& table, SettingValues& values) {
  table.begin(NodeSetting::Part::agent, "Confined tasks");
  table
      .add("confined-path", &values.agent.confinement.visible_paths,
           "A directory or file that confined tasks without an image may read, besides /usr, "
           "/etc and /opt; may be repeated")
      .path();
  table
      .add("blocked-range", &values.blocked_ranges,
           "An address or CIDR block that confined tasks cannot reach, `metadata` for the "
           "metadata services of clouds, or `none`; may be repeated")
      .shows_default("metadata");
}

Result<void> set_agent_addresses(const SettingValues& values, const NodePlace& place,
                                 AgentOptions& agent) {
  if (values.is_machine()) {
    agent.listen = {machine_listen_host(values, place), values.agent_port};
    agent.advertise.host = values.advertise;
    return {};
  }
  agent.masters = place.masters;
  if (!values.masters.empty()) {
    auto masters = parse_endpoints(values.masters);
    if (!masters) return wrong_setting("masters", masters.error().context);
    agent.masters = *std::move(masters);
  }
  if (agent.masters.empty())
    return wrong_settings("--masters is required (see `cluster agent --help`)");
  const auto remote = std::ranges::find_if_not(agent.masters, is_loopback);
  if (!values.listen.empty()) {
    auto listen = parse_endpoint(values.listen);
    if (!listen) return wrong_setting("listen", listen.error().context);
    agent.listen = *std::move(listen);
  } else if (remote != agent.masters.end() && !place.is_insecure) {
    agent.listen.host = remote->host.find(':') == std::string::npos ? "0.0.0.0" : "::";
  }
  if (values.advertise.empty()) return {};
  const bool has_port =
      values.advertise.find(':') != std::string::npos && !values.advertise.ends_with(']');
  auto advertise = parse_endpoint(values.advertise + (has_port ? "" : ":0"));
  if (!advertise) return wrong_setting("advertise", advertise.error().context);
  agent.advertise = *std::move(advertise);
  return {};
}

Result<void> set_agent_attributes(const SettingValues& values, AgentOptions& agent) {
  for (const std::string& attribute : values.attributes) {
    const std::size_t equals = attribute.find('=');
    if (equals == 0 || equals == std::string::npos)
      return wrong_setting("attribute",
                           "write NAME=VALUE, as in rack=a7, not \"" + attribute + "\"");
    const std::string name = attribute.substr(0, equals);
    if (!agent.attributes.emplace(name, attribute.substr(equals + 1)).second)
      return wrong_setting("attribute", name + " is given twice");
  }
  return {};
}

void set_blocked_ranges(const std::vector<std::string>& given, ConfinementOptions& confinement) {
  if (!given.empty() && std::ranges::count(given, "metadata") == 0)
    confinement.blocked_ranges.clear();
  for (const std::string& range : given) {
    if (range != "metadata" && range != "none") confinement.blocked_ranges.push_back(range);
  }
}

}  // namespace

void add_agent_rows(SettingTable& table, SettingValues& values) {
  table.begin(NodeSetting::Part::agent, "Agent");
  table.add("resources", &values.resources,
            "What it offers: \"cpus:4;mem:2GiB\". Omitted cpus, mem, disk and gpus are detected, "
            "and ports are [31000-32000]; gpus:0 or ports:[] offers none. \"cpus(eng):4\" is "
            "reserved for the role eng. Mesos' JSON works, too. Several agents on one machine need "
            "ports and GPUs of their own");
  table
      .add("detect-resources", &values.detects_resources,
           "Detect what --resources omits; default: true, unless that changes the offer of an "
           "agent from an earlier version")
      .has_computed_default();
  table.add("hostname", &values.agent.hostname,
            "Its name in lists; default: the machine's. Frameworks of Mesos get it, too, if "
            "it can be resolved");
  table
      .add("supervisor", &values.agent.supervisor,
           "Path of the program `cluster-supervisor`; default: beside this program")
      .path();
  table
      .add("output-max", &values.agent.output_bytes_max,
           "How much of a task's stdout, and of its stderr, to keep: the newest "
           "part (64MiB, 1GiB); 0: all")
      .in_bytes()
      .shows_default();
  table
      .add("cdi-dir", &values.cdi_directories,
           "A directory with CDI specifications of GPUs; may be repeated; default: /etc/cdi "
           "and /var/run/cdi")
      .path();
  table.add("attribute", &values.attributes,
            "NAME=VALUE that describes this machine, as in rack=a7; may be repeated");
  table
      .add("output-files", &values.agent.output_files,
           "Number of rotated files within --output-max")
      .range(1, 100)
      .shows_default();
  table.add("no-reclaim", &values.no_reclaim,
            "Keep best-effort jobs from using what other tasks reserve but leave idle");
  table.add("fence-after", &values.agent.fence_after,
            "Stop tasks that write to volumes after so long without a leader; 0: never");
  table.add("reclaim-after", &values.agent.reclaim_after,
            "How long a task is observed before best-effort jobs may use what it leaves idle");
  table.add("offer-unused", &values.agent.offer_unused,
            "Oversubscription: offer unused resources as revocable_cpus and revocable_mem");
  table.add("no-cgroups", &values.no_cgroups, "Do not enforce the limits of tasks with cgroups");
  table.add("no-cpu-quota", &values.no_cpu_quota,
            "Let tasks use more cpus than they asked for while others are idle");
  table.add("service-addresses", &values.node.service_addresses,
            "The CIDR block from which each service gets an address on this machine, as in "
            "10.64.0.0/16; default: a free one; none: services have no addresses here");
  add_agent_files(table, values);
  add_agent_retention(table, values);
  add_agent_network(table, values);
  add_agent_confinement(table, values);
}

Result<void> configure_agent(const SettingValues& values, const NodePlace& place,
                             ConfiguredNode& configured) {
  AgentOptions& agent = configured.node.agent.emplace(values.agent);
  agent.directory = values.is_machine() ? place.directory + "/agent" : place.directory;
  agent.cgroups = !values.no_cgroups;
  agent.cpu_quota = !values.no_cpu_quota;
  agent.reclaim = !values.no_reclaim;
  if (!values.cdi_directories.empty()) agent.cdi_directories = values.cdi_directories;
  set_blocked_ranges(values.blocked_ranges, agent.confinement);
  if (auto set = set_agent_attributes(values, agent); !set) return set;
  if (auto set = set_agent_addresses(values, place, agent); !set) return set;
  configured.listeners[values.is_machine() ? "--agent-port or --listen" : "--listen"] =
      agent.listen;

  OfferOptions offer{.is_dry_run = place.is_dry_run};
  if (values.given.contains("detect-resources")) offer.detects = values.detects_resources;
  const auto warning = offer_resources(agent, values.resources, offer);
  if (!warning && warning.error().code != Errc::invalid_argument) return warning.error();
  if (!warning)
    return wrong_settings(
        fmt::format("--resources \"{}\": {}", values.resources, warning.error().context));
  if (!warning->empty()) configured.warnings.push_back(*warning);
  return {};
}

}  // namespace cluster::node
