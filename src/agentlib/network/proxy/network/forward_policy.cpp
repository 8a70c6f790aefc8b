#include "agentlib/network/proxy/network/forward_policy.hpp"

#include <algorithm>
#include <sstream>
#include <utility>
#include <vector>

#include "agentlib/container/network_plugins.hpp"
#include "agentlib/network/proxy/network/filter_rules.hpp"
#include "agentlib/network/proxy/network/machine_links.hpp"
#include "agentlib/network/proxy/packet_filter.hpp"

namespace cluster::proxy {
namespace {

bool mentions(const std::string& text, const std::string& part) {
  return text.find(part) != text.npos;
}

std::size_t count_mentions(const std::string& text, const std::string& part) {
  std::size_t count = 0;
  for (auto at = text.find(part); at != text.npos; at = text.find(part, at + 1)) ++count;
  return count;
}

struct ForwardMatch {
  std::string iptables;
  std::string nft;
};

// The two lists differ in length, by which an agent recognizes the rules of the other setting.
std::vector<ForwardMatch> forward_matches(const std::string& subnet, const std::string& range,
                                          bool respects_firewall) {
  const ForwardMatch outbound{"-s " + subnet, "ip saddr " + subnet};
  // A connection to a published port whose instance is on another machine has no address of the
  // subnet yet. It is recognized by its translated destination in the range.
  if (!respects_firewall) {
    return {outbound,
            {"-d " + subnet, "ip daddr " + subnet},
            {"-m conntrack --ctstate DNAT --ctreplsrc " + range,
             "ct status dnat ct reply ip saddr " + range}};
  }
  const std::string bridge(agentlib::task_bridge);
  const ForwardMatch known{"-m conntrack --ctstate ESTABLISHED,RELATED",
                           "ct state established,related"};
  return {outbound,
          {"-s " + range + " -d " + subnet, "ip saddr " + range + " ip daddr " + subnet},
          {"-i " + bridge + " -d " + range, "iifname \"" + bridge + "\" ip daddr " + range},
          {known.iptables + " -d " + subnet, known.nft + " ip daddr " + subnet},
          {known.iptables + " --ctreplsrc " + range, known.nft + " ct reply ip saddr " + range}};
}

std::string set_iptables_exceptions(const SubnetAddress& subnet,
                                    const std::vector<ForwardMatch>& matches) {
  const std::string mark = network_table_name(subnet.address);
  std::string listing;
  run_network_tool("iptables", {"--wait", "5", "-S", "FORWARD"}, {}, &listing);
  if (count_mentions(listing, mark) == matches.size()) return {};
  if (!matches.empty() && !mentions(listing, "-P FORWARD DROP")) return {};
  std::string rules = "*filter\n";
  std::istringstream lines(listing);
  for (std::string line; std::getline(lines, line);) {
    if (mentions(line, mark)) rules += "-D" + line.substr(2) + "\n";
  }
  for (const ForwardMatch& match : matches) {
    rules += "-A FORWARD " + match.iptables + " -m comment --comment " + mark + " -j ACCEPT\n";
  }
  return run_network_tool("iptables-restore", {"--noflush", "--wait=5"}, rules + "COMMIT\n");
}

struct FilterChain {
  std::string name;  // "inet filter forward"
  bool is_input = false;
  bool drops = false;
};

// Returns the input and forward chains that see IPv4, except those of agents.
std::vector<FilterChain> filter_chains() {
  std::string listing;
  run_network_tool("nft", {"list", "chains"}, {}, &listing);
  std::vector<FilterChain> chains;
  std::istringstream lines(listing);
  std::string table;
  std::string chain;
  for (std::string line; std::getline(lines, line);) {
    std::string kind;
    std::string first;
    std::string second;
    std::istringstream(line) >> kind >> first >> second;
    if (kind == "table") table = first + " " + second;
    if (kind == "chain") chain = table + " " + first;
    const bool is_input = mentions(line, " hook input ");
    if (kind == "type" && first == "filter" && (is_input || mentions(line, " hook forward ")) &&
        (table.starts_with("ip ") || table.starts_with("inet ")) && !mentions(table, " cluster-")) {
      chains.push_back(
          {.name = chain, .is_input = is_input, .drops = mentions(line, "policy drop")});
    }
  }
  return chains;
}

bool has_rules(const FilterChain& chain) {
  std::string listing;
  run_network_tool("nft", {"--handle", "list chain " + chain.name}, {}, &listing);
  std::istringstream lines(listing);
  for (std::string line; std::getline(lines, line);) {
    if (mentions(line, " # handle ") && !mentions(line, "{ # handle ")) return true;
  }
  return false;
}

bool find_firewall() {
  std::string listing;
  run_network_tool("iptables", {"--wait", "5", "-S"}, {}, &listing);
  for (const char* sign : {"-P INPUT DROP", "-P FORWARD DROP", "-A INPUT "}) {
    if (mentions(listing, sign)) return true;
  }
  return std::ranges::any_of(filter_chains(), [](const FilterChain& chain) {
    return chain.drops || (chain.is_input && has_rules(chain));
  });
}

std::string set_nft_exceptions(const SubnetAddress& subnet,
                               const std::vector<ForwardMatch>& matches) {
  const std::string mark = "comment \"" + network_table_name(subnet.address) + "\"";
  std::string commands;
  for (const auto& [chain, is_input, drops] : filter_chains()) {
    if (is_input || chain == "ip filter FORWARD" || (!drops && !matches.empty())) continue;
    std::string listing;
    if (!run_network_tool("nft", {"--handle", "list chain " + chain}, {}, &listing).empty() ||
        count_mentions(listing, mark) == matches.size()) {
      continue;
    }
    std::istringstream lines(listing);
    for (std::string line; std::getline(lines, line);) {
      if (!mentions(line, mark)) continue;
      commands += "delete rule " + chain + line.substr(line.rfind('#') + 1) + "\n";
    }
    for (const ForwardMatch& match : matches) {
      commands += "add rule " + chain + " " + match.nft + " accept " + mark + "\n";
    }
  }
  return commands.empty() ? commands : run_network_tool("nft", {"-f", "-"}, commands);
}

}  // namespace

std::string add_forward_exceptions(const AgentNetwork& network, bool respects_firewall) {
  SubnetAddress range{.address = network.subnet, .bits = network.range_bits};
  range.address = range.first();
  const auto matches = forward_matches(subnet_of(network).text(), range.text(), respects_firewall);
  const std::string of_iptables = set_iptables_exceptions(subnet_of(network), matches);
  const std::string of_nft = set_nft_exceptions(subnet_of(network), matches);
  return of_iptables.empty() ? of_nft : of_iptables;
}

void remove_forward_exceptions(const SubnetAddress& subnet) {
  set_iptables_exceptions(subnet, {});
  set_nft_exceptions(subnet, {});
}

bool FirewallWatch::has_firewall() {
  const auto now = std::chrono::steady_clock::now();
  if (now < read_at_ + std::chrono::seconds(1)) return has_firewall_;
  const std::uint32_t version = packet_rules_version();
  if (version != 0 && std::exchange(rules_version_, version) == version) return has_firewall_;
  read_at_ = now;
  return has_firewall_ = find_firewall();
}

}  // namespace cluster::proxy
