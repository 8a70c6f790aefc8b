#include "proxy/network/forward_policy.hpp"

#include <sstream>
#include <vector>

#include "proxy/network/filter_rules.hpp"
#include "proxy/network/machine_links.hpp"

namespace cluster::proxy {
namespace {

bool mentions(const std::string& text, const std::string& part) {
  return text.find(part) != text.npos;
}

// A connection to a published port whose instance is on another machine has no address of the
// subnet yet. It is recognized by its translated destination in the range.
std::string set_iptables_exceptions(const SubnetAddress& subnet, const std::string& range,
                                    bool is_wanted) {
  const std::string mark = network_table_name(subnet.address);
  std::string listing;
  run_network_tool("iptables", {"--wait", "5", "-S", "FORWARD"}, {}, &listing);
  if (mentions(listing, mark) == is_wanted) return {};
  if (is_wanted && !mentions(listing, "-P FORWARD DROP")) return {};
  std::string rules = "*filter\n";
  std::istringstream lines(listing);
  for (std::string line; std::getline(lines, line);) {
    if (mentions(line, mark)) rules += "-D" + line.substr(2) + "\n";
  }
  for (const std::string& match : {"-s " + subnet.text(), "-d " + subnet.text(),
                                   "-m conntrack --ctstate DNAT --ctreplsrc " + range}) {
    if (is_wanted)
      rules += "-A FORWARD " + match + " -m comment --comment " + mark + " -j ACCEPT\n";
  }
  return run_network_tool("iptables-restore", {"--noflush", "--wait=5"}, rules + "COMMIT\n");
}

// Returns "inet filter forward" for each forward chain that sees IPv4 and is not iptables' own.
std::vector<std::string> forward_chains(bool only_dropping) {
  std::string listing;
  run_network_tool("nft", {"list", "chains"}, {}, &listing);
  std::vector<std::string> chains;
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
    if (kind == "type" && mentions(line, " hook forward ") && chain != "ip filter FORWARD" &&
        (table.starts_with("ip ") || table.starts_with("inet ")) &&
        (!only_dropping || mentions(line, "policy drop"))) {
      chains.push_back(chain);
    }
  }
  return chains;
}

std::string set_nft_exceptions(const SubnetAddress& subnet, const std::string& range,
                               bool is_wanted) {
  const std::string mark = "comment \"" + network_table_name(subnet.address) + "\"";
  std::string commands;
  for (const std::string& chain : forward_chains(is_wanted)) {
    std::string listing;
    if (!run_network_tool("nft", {"--handle", "list chain " + chain}, {}, &listing).empty() ||
        mentions(listing, mark) == is_wanted) {
      continue;
    }
    std::istringstream lines(listing);
    for (std::string line; std::getline(lines, line);) {
      if (!mentions(line, mark)) continue;
      commands += "delete rule " + chain + line.substr(line.rfind('#') + 1) + "\n";
    }
    if (!is_wanted) continue;
    for (const std::string& match : {"ip saddr " + subnet.text(), "ip daddr " + subnet.text(),
                                     "ct status dnat ct reply ip saddr " + range}) {
      commands += "add rule " + chain + " " + match + " accept " + mark + "\n";
    }
  }
  return commands.empty() ? commands : run_network_tool("nft", {"-f", "-"}, commands);
}

}  // namespace

std::string add_forward_exceptions(const AgentNetwork& network) {
  SubnetAddress range{.address = network.subnet, .bits = network.range_bits};
  range.address = range.first();
  const std::string of_iptables = set_iptables_exceptions(subnet_of(network), range.text(), true);
  const std::string of_nft = set_nft_exceptions(subnet_of(network), range.text(), true);
  return of_iptables.empty() ? of_nft : of_iptables;
}

void remove_forward_exceptions(const SubnetAddress& subnet) {
  set_iptables_exceptions(subnet, {}, false);
  set_nft_exceptions(subnet, {}, false);
}

}  // namespace cluster::proxy
