#include "agentlib/network/proxy/network/filter_rules.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <utility>

#include "agentlib/container/network_plugins.hpp"
#include "agentlib/network/proxy/ipv4.hpp"
#include "agentlib/network/proxy/network/link_plan.hpp"
#include "agentlib/network/router_handle.hpp"
#include "agentlib/network/task_link.hpp"
#include "cluster/project_names.hpp"

namespace cluster::proxy {
namespace {

// Filters run after the DNAT of service addresses, and so see real destinations. Label 107 is the
// guard's (agentlib/guard): a client outside the task network is named in `allow_from`.
constexpr const char* network_chains = R"(
  set tasks {{ type ipv4_addr; }}
  set outbound {{ type ipv4_addr; }}
  set restricted {{ type ipv4_addr; }}
  set open-to-default {{ type ipv4_addr; }}
  set hairpins {{ type ipv4_addr . ipv4_addr; }}
  set published {{ type ipv4_addr . inet_proto . inet_service; }}
  set open-to-outside {{ type ipv4_addr . inet_proto . inet_service; }}
  set open-to-bridge {{ type ipv4_addr . inet_proto . inet_service; }}
  map policies {{ type ipv4_addr : verdict; }}
  chain refuse {{
    meta l4proto tcp reject with tcp reset
    reject
  }}
  chain judge {{
    ip daddr vmap @policies
    # The destination may just have been launched, and the client will retransmit.
    drop
  }}
  chain between-tasks {{
    iifname != "{vxlan}*" iifname != "{wireguard}*" fib saddr . iif oif missing drop
    ip saddr {own} goto judge
    ip daddr != {own} accept
    ip saddr @tasks goto judge
    ip saddr @lost goto refuse
    accept
  }}
  chain to-task {{
    ct state invalid drop
    ct label {published} accept
    ip saddr @subnets goto between-tasks
    ct label 107 accept
    # Tasks with the modes bridge and cni count as the default project.
    iifname "{bridge}" ip daddr @open-to-default accept
    ct status dnat iifname != "{task}*" ip daddr @open-to-default accept
    iifname "{bridge}" ip daddr . meta l4proto . th dport @open-to-bridge accept
    iifname "{bridge}" goto refuse
    # Agents send what they admit to host ports through the tunnel. The rest may be from any task.
    ip saddr @agents goto refuse
    ct status dnat ip daddr . meta l4proto . th dport @open-to-outside accept
    goto refuse
  }}
  chain from-task {{
    ip saddr != @outbound goto refuse
    # Masquerading would make these look like tunnel packets of this machine.
    udp dport @vxlan-ports goto refuse
  }}
  chain prerouting {{
    type filter hook prerouting priority -300;
    iifname "{task}*" fib saddr . iif oif missing drop
  }}
  chain forward {{
    type filter hook forward priority -5;
    # A UDP flow may outlast its server, whose address another project may get.
    meta l4proto udp ct direction original ip daddr @subnets goto to-task
    ct state established,related accept
    ip daddr @subnets goto to-task
    ip saddr {own} ct state invalid drop
    ip saddr {own} goto from-task
    iifname "{bridge}" ip daddr @machines udp dport @vxlan-ports goto refuse
  }}
  chain input {{
    type filter hook input priority -5;
    udp dport {port} @th,96,24 {id} ip saddr != @machines drop
    ct state established,related accept
    iifname "{task}*" ip saddr {own} goto from-task
  }}
  chain output {{
    type filter hook output priority -5;
    ip daddr != @restricted accept
    ct state != new accept
    ct label 107 accept
    ip daddr . meta l4proto . th dport @published accept
    goto refuse
  }}
  chain postrouting {{
    type nat hook postrouting priority 98;
    ip daddr != @subnets ip saddr {own} masquerade
    ip daddr != @subnets accept
    ip saddr . ip daddr @hairpins snat to {gateway}
    ip saddr {own} ct label {published} snat to {gateway}
    # This keeps the machine's other NAT rules from hiding the client.
    ip saddr {own} snat to ip saddr
    ip saddr @subnets accept
    oifname "{task}*" fib saddr type != local accept
    snat to {gateway}
  }}
)";

// Service addresses and published ports are translated before these.
constexpr const char* host_port_chains = R"(
  set own-addresses { type ipv4_addr; }
  set aliased { type ipv4_addr; }
  map host-ports { type ipv4_addr . inet_proto . inet_service : ipv4_addr . inet_service; }
  chain to-host-port {
    meta l4proto { tcp, udp } dnat ip to ip daddr . meta l4proto . th dport map @host-ports
  }
  # A task reaches all its own listeners at the host name, unless the machine has one there.
  chain to-itself {
    socket transparent 0 accept
    dnat to ip saddr
  }
  chain host-prerouting {
    type nat hook prerouting priority -98;
    ip daddr 127.0.0.0/8 accept
    jump to-host-port
    ip saddr @aliased ip daddr @own-addresses meta l4proto tcp goto to-itself
  }
  chain host-output {
    type nat hook output priority -98;
    jump to-host-port
  }
)";

// In a rootless router, uplinks carry mapped ports and outbound connections. The machine's loopback
// addresses would lead around the policies: to mapped ports, or to HAProxy of another agent. The
// table outlasts its agent, and must then not judge the tasks of others.
constexpr const char* router_rules = R"(
insert rule {table} forward ip saddr != {own} ip daddr != {own} accept
add set {table} private {{ type ipv4_addr; }}
add set {table} insiders {{ type ipv4_addr; }}
add chain {table} to-mapped-port
add rule {table} to-mapped-port ip daddr != @private accept
add rule {table} to-mapped-port ip saddr 127.0.0.0/8 accept
add rule {table} to-mapped-port ip saddr @insiders accept
add rule {table} to-mapped-port ip daddr . meta l4proto . th dport @open-to-outside accept
add rule {table} to-mapped-port goto refuse
insert rule {table} to-task iifname "{uplink}*" goto to-mapped-port
add rule {table} from-task ip daddr 127.0.0.0/16 goto refuse
add rule {table} from-task ip daddr 127.64.0.0/10 meta mark != {mark} goto refuse
insert rule {table} postrouting oifname "{uplink}*" accept
)";

std::string constant_set(const std::string& name, const std::string& type,
                         const std::set<std::string>& elements) {
  std::string list;
  for (const std::string& one : elements) list.append(list.empty() ? "" : ", ").append(one);
  return "\n  set " + name + " { type " + type + ";" +
         (list.empty() ? "" : " elements = { " + list + " };") + " }";
}

std::string network_frame(const AgentNetwork& own, const std::vector<NetworkPeer>& peers) {
  std::set<std::string> subnets;
  std::set<std::string> lost;
  std::set<std::string> machines;
  std::set<std::string> ports;
  std::set<std::string> agents;
  for (const NetworkPeer& peer : peers) {
    const SubnetAddress subnet = subnet_of(peer.row->network);
    subnets.insert(subnet.text());
    ports.insert(std::to_string(peer.row->network.vxlan_port));
    if (peer.path == PeerPath::vxlan) machines.insert(peer.row->machine);
    if (parse_ipv4(peer.row->machine)) agents.insert(peer.row->machine);
    if (peer.row->is_unreachable) {
      lost.insert(ipv4_text(subnet.gateway() + 1) + "-" + ipv4_text(subnet.last()));
    }
  }
  return constant_set("subnets", "ipv4_addr; flags interval", subnets) +
         constant_set("lost", "ipv4_addr; flags interval", lost) +
         constant_set("machines", "ipv4_addr", machines) +
         constant_set("agents", "ipv4_addr", agents) +
         constant_set("vxlan-ports", "inet_service", ports) +
         fmt::format(
             fmt::runtime(network_chains), fmt::arg("own", subnet_of(own).text()),
             fmt::arg("gateway", ipv4_text(subnet_of(own).gateway())),
             fmt::arg("port", own.vxlan_port), fmt::arg("id", vxlan_id(own.subnet)),
             fmt::arg("published", published_label), fmt::arg("task", agentlib::task_device_prefix),
             fmt::arg("vxlan", vxlan_device_prefix), fmt::arg("wireguard", wireguard_device_prefix),
             fmt::arg("bridge", agentlib::task_bridge));
}

std::string project_of_task(const wire::NetworkTask& task) {
  return task.project.empty() ? std::string(default_project) : task.project;
}

std::vector<std::string> segment_groups(const wire::NetworkTask& task) {
  const std::string prefix = "segment " + project_of_task(task) + " ";
  std::vector<std::string> groups;
  for (const std::string& segment : task.segments) groups.push_back(prefix + segment);
  if (groups.empty()) groups.push_back(prefix + "default");
  return groups;
}

std::vector<std::string> groups_of_client(const wire::NetworkTask& task) {
  std::vector<std::string> groups = segment_groups(task);
  groups.insert(groups.end(),
                {"project " + project_of_task(task), "project *", "name " + task.name});
  if (!task.role.empty()) groups.push_back("role " + task.role);
  return groups;
}

std::vector<std::string> policy_of_server(const NetworkView& view, const wire::NetworkTask& task) {
  if (!task.allow_from.empty()) {
    std::vector<std::string> groups{"name " + task.name};
    for (const std::string& name : task.allow_from) groups.push_back("name " + name);
    return groups;
  }
  std::vector<std::string> groups = segment_groups(task);
  if (task.admits_only_role) groups = {"role " + task.role};
  if (const wire::NetworkRow* project = view.find_project(project_of_task(task))) {
    for (const std::string& name : project->allow_from) groups.push_back("project " + name);
  }
  return groups;
}

// Returns the commands that add or delete the elements of `sets` that `others` lacks.
template <class Sets>
std::string element_commands(const std::string& verb, const std::string& table, const Sets& sets,
                             const Sets& others) {
  std::string commands;
  for (const auto& [name, elements] : sets) {
    const auto other = others.find(name);
    std::string list;
    for (const auto& [key, value] : elements) {
      if (other != others.end()) {
        const auto same = other->second.find(key);
        if (same != other->second.end() && same->second == value) continue;
      }
      list.append(list.empty() ? "" : ", ").append(key);
      if (verb == "add" && !value.empty()) list.append(" : ").append(value);
    }
    if (!list.empty())
      commands += fmt::format("{} element {} {} {{ {} }}\n", verb, table, name, list);
  }
  return commands;
}

}  // namespace

std::string network_table_name(std::uint32_t subnet) { return "cluster-net-" + ipv4_text(subnet); }

std::string FilterRules::update(const NetworkView& view, const wire::NetworkRow& own,
                                const std::vector<NetworkPeer>& peers, const HostRoutes& host) {
  const std::string table = "ip " + network_table_name(own.network.subnet);
  Table next{.frame = network_frame(own.network, peers)};
  if (host.can_match_sockets) {
    next.frame += host_port_chains;
    add_host_ports(host, next);
  }
  if (is_local_network(own.network)) add_mapped_ports(view, own, host, next);
  std::string commands;
  if (next.frame != table_.frame) {
    forget();
    commands = fmt::format("table {0}\ndelete table {0}\ntable {0} {{{1}}}\n", table, next.frame);
    if (is_local_network(own.network)) {
      commands += fmt::format(fmt::runtime(router_rules), fmt::arg("table", table),
                              fmt::arg("own", subnet_of(own.network).text()),
                              fmt::arg("uplink", agentlib::uplink_device_prefix),
                              fmt::arg("mark", service_packet_mark));
    }
  }
  for (const NetworkPeer& peer : peers) {
    for (const wire::NetworkTask& task : peer.row->tasks) add_server(view, task, next);
  }
  for (const NetworkPeer& peer : peers) {
    for (const wire::NetworkTask& task : peer.row->tasks) {
      for (const std::string& group : groups_of_client(task)) {
        const auto set = next.groups.find(group);
        if (set != next.groups.end()) next.sets[set->second].try_emplace(ipv4_text(task.address));
      }
    }
  }
  for (const wire::NetworkTask& task : own.tasks) {
    const std::string address = ipv4_text(task.address);
    next.sets["hairpins"].try_emplace(address + " . " + address);
    if (host.can_match_sockets && !task.host.empty()) next.sets["aliased"].try_emplace(address);
    if (!task.is_internal) next.sets["outbound"].try_emplace(address);
  }
  commands += changes_to(next, table);
  table_ = std::move(next);
  return commands;
}

void FilterRules::add_server(const NetworkView& view, const wire::NetworkTask& task, Table& next) {
  const auto name_in = [this](auto& names, const auto& last, const auto& key, const char* prefix) {
    std::string& name = names[key];
    if (name.empty())
      name = last.contains(key) ? last.at(key) : prefix + std::to_string(++last_name_);
    return name;
  };
  static const std::vector<std::string> default_groups = groups_of_client({});
  const std::string address = ipv4_text(task.address);
  const std::vector<std::string> policy = policy_of_server(view, task);
  for (const std::string& group : policy) name_in(next.groups, table_.groups, group, "group-");
  next.sets["policies"][address] =
      "goto " + name_in(next.policies, table_.policies, policy, "policy-");
  next.sets["tasks"].try_emplace(address);
  if (!task.allow_from.empty()) {
    next.sets["restricted"].try_emplace(address);
  } else if (std::ranges::find_first_of(policy, default_groups) != policy.end()) {
    next.sets["open-to-default"].try_emplace(address);
  }
  for (const std::uint16_t port : task.published_tcp) {
    next.sets["published"].try_emplace(address + " . tcp . " + std::to_string(port));
  }
  for (const std::uint16_t port : task.published_udp) {
    next.sets["published"].try_emplace(address + " . udp . " + std::to_string(port));
  }
}

void FilterRules::add_host_ports(const HostRoutes& host, Table& next) {
  const auto key_of = [](const HostSocket& socket) {
    return fmt::format("{} . {} . {}", ipv4_text(socket.address), socket.is_udp ? "udp" : "tcp",
                       socket.port);
  };
  for (const std::uint32_t address : host.own_addresses)
    next.sets["own-addresses"].try_emplace(ipv4_text(address));
  for (const auto& [socket, route] : host.routes) {
    next.sets["host-ports"][key_of(socket)] =
        fmt::format("{} . {}", ipv4_text(route.target.address), route.target.port);
    if (route.admits_outside) next.sets["open-to-outside"].try_emplace(key_of(route.target));
    if (route.admits_bridge) next.sets["open-to-bridge"].try_emplace(key_of(route.target));
  }
}

void FilterRules::add_mapped_ports(const NetworkView& view, const wire::NetworkRow& own,
                                   const HostRoutes& host, Table& next) {
  Elements& insiders = next.sets["insiders"];
  insiders.try_emplace("10.0.2.2");  // slirp4netns gives this address to TCP clients on loopback.
  for (const std::uint32_t address : host.own_addresses) insiders.try_emplace(ipv4_text(address));
  for (const auto& [key, row] : view.rows()) {
    if (parse_ipv4(row.machine)) insiders.try_emplace(row.machine);
  }
  for (const wire::NetworkTask& task : own.tasks) {
    if (!task.has_private_ports) continue;
    const std::string address = ipv4_text(task.address);
    next.sets["private"].try_emplace(address);
    for (const wire::HostPort& port : task.host_ports) {
      next.sets["open-to-outside"].try_emplace(fmt::format(
          "{} . {} . {}", address, port.protocol == "udp" ? "udp" : "tcp", port.target));
    }
  }
}

// An object must exist before its first reference, and until its last one is deleted.
std::string FilterRules::changes_to(const Table& next, const std::string& table) const {
  std::string commands;
  for (const auto& [group, set] : next.groups) {
    if (table_.groups.contains(group)) continue;
    commands += fmt::format("add set {} {} {{ type ipv4_addr; }}\n", table, set);
  }
  for (const auto& [policy, chain] : next.policies) {
    if (table_.policies.contains(policy)) continue;
    commands += fmt::format("add chain {} {}\n", table, chain);
    for (const std::string& group : policy) {
      commands +=
          fmt::format("add rule {} {} ip saddr @{} accept\n", table, chain, next.groups.at(group));
    }
    commands += fmt::format("add rule {} {} goto refuse\n", table, chain);
  }
  commands += element_commands("delete", table, table_.sets, next.sets);
  commands += element_commands("add", table, next.sets, table_.sets);
  for (const auto& [policy, chain] : table_.policies) {
    if (!next.policies.contains(policy))
      commands += fmt::format("delete chain {} {}\n", table, chain);
  }
  for (const auto& [group, set] : table_.groups) {
    if (!next.groups.contains(group)) commands += fmt::format("delete set {} {}\n", table, set);
  }
  return commands;
}

}  // namespace cluster::proxy
