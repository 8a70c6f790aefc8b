#include "agentlib/network/proxy/network/forward_policy.hpp"

#include <fmt/format.h>
#include <sys/stat.h>

#include <algorithm>
#include <filesystem>
#include <sstream>
#include <system_error>
#include <utility>
#include <vector>

#include "agentlib/container/network_options.hpp"
#include "agentlib/container/network_plugins.hpp"
#include "agentlib/network/proxy/ipv4.hpp"
#include "agentlib/network/proxy/network/filter_rules.hpp"
#include "agentlib/network/proxy/network/machine_links.hpp"
#include "agentlib/network/proxy/packet_filter.hpp"
#include "agentlib/network/proxy/task_interfaces.hpp"
#include "agentlib/network/task_link.hpp"
#include "api/model/host_ports.hpp"
#include "base/files/record_fields.hpp"
#include "base/files/whole_file.hpp"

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

bool find_firewall(bool only_input) {
  std::string listing;
  run_network_tool("iptables", {"--wait", "5", "-S"}, {}, &listing);
  if (mentions(listing, "-P INPUT DROP") || mentions(listing, "-A INPUT ") ||
      (!only_input && mentions(listing, "-P FORWARD DROP")))
    return true;
  return std::ranges::any_of(filter_chains(), [&](const FilterChain& chain) {
    return chain.is_input ? chain.drops || has_rules(chain) : chain.drops && !only_input;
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

// Flushing keeps the admitted clients. A translation to the same address ends the search for NAT
// rules, so the packet goes to the input chains, of which this table's is the last.
constexpr const char* gate_rules = R"(table ip {table}
flush table ip {table}
table ip {table} {{
  set admitted {{
    type ipv4_addr . inet_proto . inet_service; flags dynamic, timeout; timeout 1m; size 262144;
  }}
  chain refuse {{
    meta l4proto tcp reject with tcp reset
    reject
  }}
  chain prerouting {{
    type nat hook prerouting priority -110;
    fib daddr type != local accept
    meta l4proto != {{ tcp, udp }} accept
{insiders}{closed}    ip saddr . meta l4proto . th dport @admitted accept
{open}  }}
  chain input {{
    type filter hook input priority 1000;
    ct state new ct label 109 update @admitted {{ ip saddr . meta l4proto . th dport }} drop
  }}
  chain forward {{
    type filter hook forward priority -5;
    oifname != "{bridge}" accept
    ct state != new accept
    ct status dnat accept
{insiders}    goto refuse
  }}
}}
)";

// Returns no rule for an empty set, which nft refuses.
template <class Elements>
std::string gate_rule(const char* key, const Elements& elements, const char* action) {
  std::string list;
  for (const auto& one : elements) list += fmt::format("{}{}", list.empty() ? "" : ", ", one);
  return list.empty() ? list : fmt::format("    {} {{ {} }} {}\n", key, list, action);
}

std::string insider_rules(const NetworkView& view, const std::string& agent_directory) {
  std::set<std::string> machines;
  for (const auto& [key, row] : view.rows()) {
    if (parse_ipv4(row.machine)) machines.insert(row.machine);
  }
  std::string rules = gate_rule("ip saddr", machines, "accept");
  std::set<std::string> matches = cni_task_matches(agent_directory);
  matches.insert(fmt::format("iifname \"{}\"", agentlib::task_bridge));
  matches.insert(fmt::format("iifname \"{}*\"", agentlib::task_device_prefix));
  for (const std::string& match : matches) rules += "    " + match + " accept\n";
  return rules;
}

std::string gate_table(const std::string& agent_directory) {
  struct stat info {};
  ::stat(agent_directory.c_str(), &info);
  return fmt::format("cluster-gate-{}-{}", info.st_dev, info.st_ino);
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
  return has_firewall_ = find_firewall(only_input_);
}

PortGate::PortGate(std::string agent_directory, bool respects_firewall)
    : agent_directory_(std::move(agent_directory)),
      table_(gate_table(agent_directory_)),
      respects_firewall_(respects_firewall) {}

std::string PortGate::update(const NetworkView& view, const std::string& agent) {
  const std::vector<std::string> waiting = read_tasks();
  const std::string rules = plan(view, agent);
  if (rules.empty()) {
    if (std::exchange(may_have_table_, false) && has_packet_table(table_))
      run_network_tool("nft", {"delete", "table", "ip", table_});
  } else if (rules != rules_ || !has_packet_table(table_)) {
    may_have_table_ = true;
    const auto done = change_packet_rules(agentlib::network_directory(agent_directory_), rules);
    if (!done) return done.error().context;
  }
  rules_ = rules;
  const std::filesystem::path directory = agentlib::gate_directory(agent_directory_);
  std::error_code ignored;
  for (const std::string& name : waiting) {
    std::filesystem::rename(directory / (name + agentlib::gate_request_suffix), directory / name,
                            ignored);
  }
  return {};
}

std::vector<std::string> PortGate::read_tasks() {
  std::map<std::string, Task> tasks;
  std::vector<std::string> waiting;
  std::error_code error;
  for (std::filesystem::directory_iterator at(agentlib::gate_directory(agent_directory_), error),
       end;
       !error && at != end; at.increment(error)) {
    const std::string name = at->path().stem().string();
    const bool waits = at->path().extension() == agentlib::gate_request_suffix;
    if (!waits && (at->path().has_extension() || tasks.contains(name))) continue;
    if (!waits && tasks_.contains(name)) {
      tasks[name] = tasks_.at(name);
      continue;
    }
    const auto text = agentlib::read_file(at->path().string());
    if (!text) continue;
    Task& task = tasks[name] = {};
    agentlib::FieldReader reader(*text);
    for (std::string_view field, value; reader.next(field, value);) {
      std::uint32_t number = 0;
      agentlib::parse_number(value, number);
      if (field == "private") task.closed.insert(static_cast<std::uint16_t>(number));
      if (field == "open") task.open.insert(static_cast<std::uint16_t>(number));
      if (field == "address") task.address = number;
    }
    if (waits) waiting.push_back(name);
  }
  // A directory that cannot be read for a moment must not open the ports.
  if (error && error != std::errc::no_such_file_or_directory) return {};
  tasks_ = std::move(tasks);
  return waiting;
}

std::string PortGate::plan(const NetworkView& view, const std::string& agent) {
  Task all;
  std::set<std::uint32_t> addresses;
  for (const auto& [name, task] : tasks_) {
    all.closed.insert(task.closed.begin(), task.closed.end());
    all.open.insert(task.open.begin(), task.open.end());
    addresses.insert(task.address);
  }
  if (const wire::NetworkRow* own = view.find_agent(agent)) {
    for (const wire::NetworkTask& task : own->tasks) {
      if (!addresses.contains(task.address)) continue;
      for (const wire::HostPort& port : task.host_ports) all.open.insert(port.port);
      if (!task.has_random_ports) continue;
      for (const std::uint16_t port : random_ports_of(task.address)) all.open.insert(port);
    }
  }
  if (all.open.empty() || respects_firewall_ || !firewall_.has_firewall()) all.open.clear();
  if (all.closed.empty() && all.open.empty()) return {};
  return fmt::format(
      fmt::runtime(gate_rules), fmt::arg("table", table_),
      fmt::arg("bridge", agentlib::task_bridge),
      fmt::arg("insiders", insider_rules(view, agent_directory_)),
      fmt::arg("closed", gate_rule("th dport", all.closed, "dnat to ip daddr")),
      fmt::arg("open", gate_rule("th dport", all.open, "ct label set 109 dnat to ip daddr")));
}

}  // namespace cluster::proxy
