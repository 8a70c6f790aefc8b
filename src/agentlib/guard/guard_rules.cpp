#include "agentlib/guard/guard_rules.hpp"

#include <algorithm>
#include <map>
#include <string_view>

#include "agentlib/container/network_plugins.hpp"

namespace cluster::agentlib {
namespace {

// All agents of a machine use the same label, because they vouch to each other.
constexpr const char* is_vouched = "ct label 107";
constexpr const char* vouch = "ct label set 107";
constexpr const char* vouching_dscp = "7";  // For local use: RFC 2474, section 6.

constexpr const char* only_new_connections =
    "    ct state != new accept\n    meta l4proto != { tcp, udp } accept\n";
constexpr const char* refusing_chain =
    "  chain refuse {\n    meta l4proto tcp reject with tcp reset\n    reject\n  }\n";

using Elements = std::vector<std::string>;

// Returns no rule for an empty set, which nft refuses.
std::string rule_for(const std::string& key, const Elements& elements, const std::string& action) {
  if (elements.empty()) return {};
  std::string list;
  for (const std::string& one : elements) list.append(list.empty() ? "" : ", ").append(one);
  return "    " + key + " { " + list + " } " + action + "\n";
}

Elements elements_of(const std::set<std::uint16_t>& ports) {
  Elements elements;
  for (const std::uint16_t port : ports) elements.push_back(std::to_string(port));
  return elements;
}

std::string family_of(const std::string& address) {
  return address.find(':') == address.npos ? "ip" : "ip6";
}

// `field` is "saddr" or "daddr". `before` may be a further condition.
std::string rules_for(const std::string& before, const std::string& field,
                      const GuardPlaces& places, const std::string& action) {
  std::map<std::string, Elements> by_key;
  for (const std::string& address : places.addresses) {
    by_key[family_of(address) + " " + field].push_back(address);
  }
  for (const auto& [address, port] : places.ports) {
    by_key[family_of(address) + " " + field + " . th dport"].push_back(address + " . " +
                                                                       std::to_string(port));
  }
  std::string rules;
  for (const auto& [key, elements] : by_key) rules += rule_for(before + key, elements, action);
  return rules;
}

// Returns the expression that has the cgroup of a socket at the depth of this one.
std::string cgroup_key(const GuardSetup& setup, const std::string& cgroup) {
  const auto depth = std::ranges::count(cgroup, '/') - std::ranges::count(setup.mount, '/');
  return "socket cgroupv2 level " + std::to_string(depth);
}

// nft looks for cgroups below this directory.
std::string cgroup_value(std::string_view cgroup) {
  constexpr std::string_view root = "/sys/fs/cgroup/";
  return '"' + std::string(cgroup.substr(std::min(root.size(), cgroup.size()))) + '"';
}

std::string is_in_cgroup(const GuardSetup& setup, const std::string& cgroup) {
  return cgroup == setup.mount ? "" : cgroup_key(setup, cgroup) + " " + cgroup_value(cgroup) + " ";
}

// HAProxy may connect where some client may: the addresses of services keep the others from it.
std::string client_chains(const GuardFacts& facts) {
  std::string chains;
  std::string proxy;
  for (std::size_t i = 0; i < facts.clients.size(); ++i) {
    const GuardClient& client = facts.clients[i];
    const std::string known = "known-" + std::to_string(i);
    chains += "  chain " + known + " {\n" + rules_for("", "daddr", client.known, vouch) +
              "  }\n  chain client-" + std::to_string(i) + " {\n" +
              rule_for("fib daddr type local th dport", elements_of(client.ports_here), vouch) +
              rules_for("", "daddr", {.addresses = client.addresses_here}, vouch) + "    goto " +
              known + "\n  }\n";
    proxy += "    jump " + known + "\n";
  }
  return chains + "  chain proxy {\n" + proxy + "  }\n";
}

// Connections that programs on the machine's network open.
std::string output_chain(const GuardFacts& facts) {
  const GuardSetup& setup = facts.setup;
  if (setup.tasks.empty()) return {};
  std::map<std::string, Elements> tasks;
  for (std::size_t i = 0; i < facts.clients.size(); ++i) {
    for (const std::string& cgroup : facts.clients[i].cgroups) {
      tasks[cgroup_key(setup, cgroup)].push_back(cgroup_value(cgroup) + " : goto client-" +
                                                 std::to_string(i));
    }
  }
  std::string rules = only_new_connections;
  for (const auto& [key, elements] : tasks) rules += rule_for(key + " vmap", elements, "");
  rules += "    " + is_in_cgroup(setup, setup.tasks) + "accept\n    meta skgid " +
           std::to_string(proxy_group) + " goto proxy\n";
  if (!setup.agent.empty()) {
    for (const char* loopback : {"ip saddr 127.0.0.1", "ip6 saddr ::1"}) {  // Health checks.
      rules += rule_for(is_in_cgroup(setup, setup.agent) + loopback + " th dport",
                        elements_of(facts.closed), vouch);
    }
  }
  return "  chain output {\n    type filter hook output priority -150;\n" + rules + "  }\n";
}

// Connections of tasks with a network of their own, and of other machines. A machine that vouches
// and is not known has just got its first client. That client sends its packet again after a
// second, so it is dropped instead of refused. Addresses of services are refused before they are
// translated, because a refusal that goes to the bridge is not translated back.
std::string prerouting_chain(const GuardFacts& facts) {
  Elements tasks;
  for (std::size_t i = 0; i < facts.clients.size(); ++i) {
    for (const std::string& address : facts.clients[i].addresses) {
      tasks.push_back(address + " : jump client-" + std::to_string(i));
    }
  }
  std::string rules = only_new_connections + std::string("    iif lo accept\n") +
                      rule_for("fib saddr . iif oif exists ip saddr vmap", tasks, "") + "    " +
                      is_vouched + " accept\n" +
                      rules_for("", "daddr", {.addresses = facts.gates}, "goto refuse") +
                      "    iifname \"" + task_bridge + "\" accept\n";
  for (const std::string family : {"ip", "ip6"}) {
    rules += "    " + family + " dscp " + vouching_dscp + " fib daddr type local goto vouched\n";
  }
  return "  chain vouched {\n" +
         rules_for("", "saddr", facts.machines, std::string(vouch) + " accept") +
         rule_for("th dport", elements_of(facts.closed), "drop") +
         "  }\n  chain prerouting {\n    type filter hook prerouting priority -150;\n" + rules +
         "  }\n";
}

std::string input_chain(const GuardFacts& facts) {
  return refusing_chain +
         std::string("  chain input {\n    type filter hook input priority -10;\n") +
         "    ct state established,related accept\n    " + is_vouched + " accept\n" +
         rules_for("ct original ", "daddr", {.addresses = facts.gates}, "goto refuse") +
         rule_for("meta l4proto { tcp, udp } th dport", elements_of(facts.closed), "goto refuse") +
         "  }\n";
}

std::string postrouting_chain() {
  std::string rules;
  for (const std::string dscp : {"ip dscp ", "ip6 dscp "}) {
    rules += "    ct state new " + std::string(is_vouched) + " " + dscp + "set " + vouching_dscp +
             " accept\n    " + dscp + vouching_dscp + " " + dscp + "set 0\n";
  }
  return "  chain postrouting {\n    type filter hook postrouting priority 50;\n" + rules + "  }\n";
}

// Packets between two tasks on the bridge need not pass the machine's other rules.
std::string bridge_table(const std::string& table, const std::string& range) {
  return "table bridge " + table +
         " {\n  chain prerouting {\n    type filter hook prerouting priority -200;\n    ip daddr " +
         range + " ip dscp " + vouching_dscp + " ip dscp set 0\n  }\n}\n";
}

}  // namespace

std::string guard_rules(const std::string& table, const GuardFacts& facts) {
  return guard_removal(table) + "table inet " + table + " {\n" + client_chains(facts) +
         output_chain(facts) + prerouting_chain(facts) + input_chain(facts) + postrouting_chain() +
         "}\n" + (facts.has_private_instances ? bridge_table(table, facts.setup.bridge_range) : "");
}

std::string guard_removal(const std::string& table) {
  std::string commands;
  for (const std::string family : {"inet", "bridge"}) {
    commands += "table " + family + " " + table + "\ndelete table " + family + " " + table + "\n";
  }
  return commands;
}

std::string private_guard_rules() {
  return "table inet cluster-guard {\n" + std::string(refusing_chain) +
         "  chain input {\n    type filter hook input priority 0;\n    iif lo accept\n"
         "    ct state established,related accept\n    ip dscp " +
         vouching_dscp + " accept\n    goto refuse\n  }\n}\n";
}

}  // namespace cluster::agentlib
