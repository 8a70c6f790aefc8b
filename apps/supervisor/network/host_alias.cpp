#include "network/host_alias.hpp"

#include <cstdint>
#include <string_view>
#include <vector>

#include "agentlib/container/network_plugins.hpp"
#include "agentlib/container/run_tool.hpp"
#include "agentlib/network/host_alias_file.hpp"
#include "base/files/record_fields.hpp"
#include "base/files/whole_file.hpp"
#include "network/network_tools.hpp"
#include "network/veth_link.hpp"

using namespace cluster::agentlib;

namespace {

struct HostAlias {
  std::string address;
  std::string ip;
  std::string nft;
  std::string range;
  std::vector<std::uint32_t> random_ports;
};

HostAlias parse_host_alias(const std::string& text) {
  HostAlias alias;
  FieldReader reader(text);
  for (std::string_view name, value; reader.next(name, value);) {
    if (name == "address") alias.address = value;
    if (name == "ip") alias.ip = value;
    if (name == "nft") alias.nft = value;
    if (name == "range") alias.range = value;
    if (name == "random_port") parse_number(value, alias.random_ports.emplace_back());
  }
  return alias;
}

// "socket transparent 0" matches if a socket would receive the packet. A datagram without one is
// rejected before its flow is recorded, because a later socket may have either address.
constexpr const char* host_alias_rules = R"(
table ip cluster-host {
  chain prerouting {
    type nat hook prerouting priority -100;
    socket transparent 0 accept
    ip daddr $own meta l4proto { tcp, udp } dnat to $alias
  }
  chain input {
    type filter hook input priority 0;
    ct state != new accept
    socket transparent 0 accept
    ip daddr $alias meta l4proto udp reject
  }
  chain outbound {
    type filter hook postrouting priority 0;
    oifname "eth0" ip daddr 127.0.0.0/8 drop
  }
  chain postrouting {
    type nat hook postrouting priority 100;
    oifname "eth0" ip saddr $alias snat to $own
  }
}
)";

// Nobody has asked to open the random ports. So outside the task network they admit only hosts to
// which the task has connected, such as that of its scheduler.
constexpr const char* random_port_rules = R"(
table ip cluster-host {
  set contacted { type ipv4_addr; flags dynamic, timeout; timeout 1h; size 4096; }
  chain outbound {
    ct direction original ip daddr != $range update @contacted { ip daddr }
  }
  chain random-ports {
    type filter hook input priority 1;
    ct state != new accept
    iifname "eth0" tcp dport $ports ip saddr != $range ip saddr != @contacted reject with tcp reset
  }
}
)";

std::string rules_of_alias(const HostAlias& alias, const std::string& own) {
  std::string rules =
      "define own = " + own + "\ndefine alias = " + alias.address + host_alias_rules;
  if (alias.random_ports.empty()) return rules;
  rules += "define range = " + alias.range + "\ndefine ports = {";
  for (const std::uint32_t port : alias.random_ports) rules += std::to_string(port) + ",";
  return rules + "}" + random_port_rules;
}

// Linux prefers the parity of the range's first port for connect(), and the other one for bind().
// Only the task's ports stay free in that other parity, so listeners get those, and connections
// still have thousands. The lower half is reserved, because bind() with SO_REUSEADDR exhausts it
// first.
bool steer_random_ports(const std::vector<std::uint32_t>& ports) {
  constexpr std::uint32_t upper_half = 33300;
  const std::uint32_t parity = ports.front() % 2;
  std::string reserved = "1024-" + std::to_string(upper_half);
  for (std::uint32_t port = upper_half + parity; port < ports.front(); port += 2)
    reserved += "," + std::to_string(port);
  // The kernel ignores the last port of a range with an odd size.
  const std::string range = std::to_string(1025 - parity) + " " + std::to_string(ports.back());
  return set_network_sysctl("ipv4/ip_local_port_range", range) &&
         set_network_sysctl("ipv4/ip_local_reserved_ports", reserved);
}

std::string configure_host_alias(const HostAlias& alias, const std::string& own) {
  std::string output;
  if (!run_tool({.program = alias.nft,
                 .arguments = {"-f", "-"},
                 .input = rules_of_alias(alias, own),
                 .has_errors = true},
                output))
    return "nft: " + output.substr(0, output.find('\n'));
  if (!set_network_sysctl("ipv4/conf/eth0/accept_local", "1") ||
      (!alias.random_ports.empty() && !steer_random_ports(alias.random_ports)))
    return "cannot set the kernel's parameters for its host name";
  // The task's own packets to the alias skip the table of local addresses.
  return run_ip_batch(alias.ip, "address add " + alias.address +
                                    "/32 dev lo\nrule add pref 1 iif lo to " + alias.address +
                                    " lookup main\nrule add pref 2 lookup local\n"
                                    "rule delete pref 0\n");
}

}  // namespace

std::string add_host_alias(const ContainerPlan& plan, int network, const std::string& own,
                           const std::string& run_directory) {
  const auto text = read_file(run_directory + "/" + host_alias_file);
  if (!text) return {};
  const HostAlias alias = parse_host_alias(*text);
  std::string problem = run_in_network(network, [&] { return configure_host_alias(alias, own); });
  // The machine may resolve its own name to a loopback address. The chain `outbound` keeps the
  // task from using this route in the other direction.
  if (problem.empty() && is_veth_network(plan))
    set_network_sysctl("ipv4/conf/" + VethLink(plan.plugins.front()).device + "/route_localnet",
                       "1");
  return problem;
}
