#include "agentlib/network/network_setup.hpp"

#include <arpa/inet.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <bit>
#include <cerrno>
#include <cstring>
#include <filesystem>
#include <functional>
#include <optional>
#include <sstream>

#include "agentlib/container/run_tool.hpp"
#include "agentlib/limits/machine.hpp"
#include "agentlib/network/guard_setup.hpp"
#include "agentlib/network/router_handle.hpp"
#include "base/files/subprocess.hpp"
#include "base/files/whole_file.hpp"
#include "cluster/text.hpp"

namespace cluster::agentlib {
namespace {

AgentNetwork network_in(const SubnetAddress& range, const TaskNetworkOptions& options) {
  return {.subnet = range.address,
          .subnet_bits = options.subnet_bits,
          .range_bits = range.bits,
          .vxlan_port = options.vxlan_port,
          .uses_routes = options.backend == "routes",
          .site = options.site};
}

// The search begins at a place that depends on the id, so agents rarely want the same subnet, also
// if they belong to two clusters on one machine.
std::uint32_t preferred_subnet(AgentNetwork network, const std::string& directory,
                               const AgentId& agent) {
  const SubnetAddress range{.address = network.subnet, .bits = network.range_bits};
  const auto last = parse_network_range(read_file(directory + "/" + subnet_file).value_or(""));
  if (last && last->bits == network.subnet_bits && last->overlaps(range)) return last->address;
  network.subnet +=
      static_cast<std::uint32_t>(std::hash<std::string>()(agent.value()) % range.size());
  network.subnet = subnet_of(network).first();
  std::vector<SubnetAddress> taken;
  for (const MachineRoute& route : read_machine_routes()) {
    if (route.destination.bits >= range.bits) taken.push_back(route.destination);
  }
  return first_free_subnet(network, taken);
}

// Returns the public key; empty if `wg` fails. The private one never leaves the directory.
std::string open_wireguard_key(const std::string& directory) {
  const std::string program = find_program("wg");
  std::string secret = read_file(directory + "/" + wireguard_key_file).value_or("");
  if (secret.empty() &&
      (!run_tool({.program = program, .arguments = {"genkey"}}, secret) ||
       write_file(directory, wireguard_key_file, secret, {.durable = true}) != 0)) {
    return {};
  }
  ::chmod((directory + "/" + wireguard_key_file).c_str(), 0600);
  std::string key;
  if (!run_tool({.program = program, .arguments = {"pubkey"}, .input = secret}, key)) return {};
  return key.substr(0, key.find('\n'));
}

NetworkSupport find_subnet(const AgentOptions& agent, const AgentId& id) {
  const TaskNetworkOptions& options = agent.network;
  const auto range = parse_network_range(options.range);
  if (!range) return {.missing = "the agent runs with --network-range none", .maps_ports = true};
  if (!expects_guard_news(agent.directory)) {
    return {.missing = "the agent gives services no addresses", .maps_ports = true};
  }
  std::string missing = has_program("nft") ? "" : "nft is not installed (package nftables)";
  if (!has_program("ip"))
    missing.append(missing.empty() ? "" : ", and ")
        .append("ip is not installed (package iproute2)");
  if (!missing.empty()) return {.missing = missing};
  const std::string directory = network_directory(agent.directory);
  ::mkdir(directory.c_str(), 0700);
  AgentNetwork network = network_in(*range, options);
  network.subnet = preferred_subnet(network, directory, id);
  if (network.subnet == 0) {
    return {.missing = "the machine has routes to all of " + options.range +
                       "; choose another --network-range"};
  }
  if (options.wireguard_port == 0 || ::geteuid() != 0) return {.network = network};
  if (!has_program("wg")) return {.missing = "wg is not installed (package wireguard-tools)"};
  network.wireguard_port = options.wireguard_port;
  network.wireguard_key = open_wireguard_key(directory);
  if (cluster::problem_of(network).empty()) return {.network = network};
  return {.missing = "cannot create or read the key " + directory + "/" + wireguard_key_file};
}

// Tries what a router needs of the kernel, in a namespace that ends at once.
std::string why_no_router(const AgentOptions& agent, const std::string& directory) {
  ::mkdir(directory.c_str(), 0700);
  if (::access((directory + "/").c_str(), W_OK) != 0) {
    return "cannot use the router's directory " + directory + ": " + std::strerror(errno);
  }
  if (RouterHandle::find(directory)) return {};
  const auto supervisor = find_supervisor(agent.supervisor);
  if (!supervisor) return supervisor.error().context;
  constexpr const char* script =
      R"("$0" link add type veth && "$0" rule add iif lo table 1 && "$1" 'table ip probe {
        chain sources { ct label 1 fib saddr type local reject; }
        chain services { numgen random mod 2 0 masquerade; dnat to 10.0.0.1; }; }')";
  std::string output;
  if (run_tool({.program = *supervisor,
                .arguments = {"router", "new", "/bin/sh", "-c", script, find_program("ip"),
                              find_program("nft")},
                .has_errors = true},
               output)) {
    return {};
  }
  return "this user's network namespaces lack veth, policy routing or nftables: " +
         output.substr(0, output.find('\n'));
}

}  // namespace

std::string problem_of_network_options(const TaskNetworkOptions& options) {
  if (auto problem = problem_of_bridge_options(options); !problem.empty()) return problem;
  if (options.backend != "vxlan" && options.backend != "routes") {
    return "the network backend is \"" + options.backend + "\"; write vxlan or routes";
  }
  if (options.site.starts_with(local_site_prefix)) {
    return "the name of a site must not begin with " + std::string(local_site_prefix);
  }
  if (options.range == "none") return {};
  const auto range = parse_network_range(options.range);
  if (!range) {
    return "the task network's range is \"" + options.range +
           "\"; write a block such as 10.112.0.0/12, or none";
  }
  const auto bridge = parse_network_range(options.bridge_range);
  if (bridge && range->overlaps(*bridge)) {
    return "the task network's range " + options.range + " overlaps the bridge's, " +
           options.bridge_range + "; change one of them";
  }
  if (options.wireguard_port != 0 && options.wireguard_port == options.vxlan_port) {
    return "WireGuard and VXLAN need different ports";
  }
  return cluster::problem_of(network_in(*range, options));
}

NetworkSupport find_network_support(const AgentOptions& agent, const AgentId& id,
                                    const std::string& no_bridge) {
  NetworkSupport found = find_subnet(agent, id);
  if (::geteuid() == 0) return found;
  NetworkSupport support{.missing = "the agent does not run as root",
                         .maps_ports = true,
                         .no_router = found.missing.empty() ? no_bridge : found.missing};
  const std::string directory = router_directory_of(agent.directory, agent.network);
  if (support.no_router.empty()) support.no_router = why_no_router(agent, directory);
  if (!support.no_router.empty()) return support;
  support.network = std::move(found.network);
  support.network.site = std::string(local_site_prefix) + router_site(directory);
  return support;
}

std::string router_directory_of(const std::string& agent_directory,
                                const TaskNetworkOptions& options) {
  if (options.router_directory.empty()) return network_directory(agent_directory) + "/router";
  std::error_code ignored;
  return std::filesystem::absolute(options.router_directory, ignored).string();
}

std::vector<MachineRoute> read_machine_routes() {
  std::vector<MachineRoute> routes;
  std::istringstream lines(read_file("/proc/thread-self/net/route").value_or(""));
  for (std::string line; std::getline(lines, line);) {
    std::istringstream words(line);
    std::string skipped;
    std::uint32_t destination = 0;
    std::uint32_t metric = 0;
    std::uint32_t mask = 0;
    words >> skipped >> std::hex >> destination >> skipped >> skipped >> skipped >> skipped >>
        std::dec >> metric >> std::hex >> mask;
    if (!words || mask == 0) continue;
    routes.push_back({.destination = {.address = ntohl(destination),
                                      .bits = static_cast<std::uint32_t>(std::popcount(mask))},
                      .metric = metric});
  }
  return routes;
}

}  // namespace cluster::agentlib
