#include "agentlib/network/proxy/kernel_plan.hpp"

#include <algorithm>

#include "agentlib/container/network_plugins.hpp"
#include "agentlib/network/proxy/address_book.hpp"
#include "agentlib/network/task_link.hpp"

namespace cluster::proxy {
namespace {

// Nobody listens at this port of the block's last address but one, so connections are refused.
constexpr const char* refused_port = "1";

std::string place_of(const Target& target) {
  if (target.port == all_ports) return target.address;
  return target.address + " . " + std::to_string(target.port);
}

std::string protocol_of(bool is_udp) { return is_udp ? "udp" : "tcp"; }

// Declares a set of counters, and the chain "count-SET" that counts a connection in it.
//
// A retransmitted SYN passes the NAT chains again if the first one has lost its conntrack entry,
// as after meeting a socket in TIME_WAIT. So the chain remembers recent SYNs. While their set is
// full, it counts all new ones.
std::string counter_rules(const std::string& set) {
  const std::string syn = "tcp sport . tcp sequence";
  const std::string seen = set + "-syns";
  const std::string remember = "update @" + seen + " { " + syn + " }";
  std::string text = "  set " + set + " { type ipv4_addr; size 65535; flags dynamic; counter; }\n";
  text += "  set " + seen + " { typeof " + syn + "; size 65535; flags dynamic; timeout 5s; }\n";
  text += "  chain count-" + set + " {\n";
  text += "    " + syn + " @" + seen + " " + remember + " return\n";
  text += "    " + remember + "\n";
  return text + "    add @" + set + " { ip daddr }\n  }\n";
}

// The task network has its own rules for source NAT.
std::string is_from_task_network() {
  return "iifname \"" + std::string(agentlib::task_device_prefix) + "*\"";
}

// Drops the packets of others, so that a task which is not known yet sends its own again.
std::string admission_rules(const std::string& table, std::set<std::string> matches) {
  matches.insert(is_from_task_network());
  matches.insert("iifname \"" + std::string(agentlib::task_bridge) + "\"");
  const std::string chain = " ip " + table + " own-tasks";
  std::string text = "flush chain" + chain + "\n";
  for (const std::string& match : matches) {
    text += "add rule" + chain + " " + match + " goto from-networks\n";
  }
  return text + "add rule" + chain + " drop\n";
}

// Returns the targets of `next`, where those that stay keep their places as far as possible.
std::vector<Target> arrange(const std::vector<Target>& last, const std::vector<Target>& next) {
  std::vector<Target> placed(next.size());
  std::vector<bool> is_free(next.size(), true);
  std::set<Target> missing(next.begin(), next.end());
  for (std::size_t i = 0; i < std::min(last.size(), next.size()); ++i) {
    if (missing.erase(last[i]) == 0) continue;
    placed[i] = last[i];
    is_free[i] = false;
  }
  auto one = missing.begin();
  for (std::size_t i = 0; i < placed.size() && one != missing.end(); ++i) {
    if (is_free[i]) placed[i] = *one++;
  }
  return placed;
}

}  // namespace

// Elements of the maps that the commands remove and add.
struct KernelPlan::Commands {
  std::map<std::string, std::string> removed{};
  std::map<std::string, std::string> added{};

  void remove(const std::string& map, const std::string& key) { append(removed[map], key); }
  void add(const std::string& map, const std::string& key, const std::string& value) {
    append(added[map], key + " : " + value);
  }
  static void append(std::string& list, const std::string& one) {
    list.append(list.empty() ? "" : ", ").append(one);
  }
  Chains new_chains{};
};

std::string KernelPlan::table_of(const AddressBlock& block) {
  return "cluster-" + ipv4_text(block.first);
}

void KernelPlan::replace(std::uint32_t address, const Port& port, const KernelRoute& last,
                         const KernelRoute& next, Commands& commands) {
  const bool is_any = port.first == all_ports;
  const std::string protocol = is_any ? "any" : protocol_of(port.second);
  const std::string services = is_any ? "hosts" : "services";
  const std::string key =
      ipv4_text(address) + (is_any ? "" : " . " + protocol + " . " + std::to_string(port.first));
  const std::string targets = protocol + "-targets";
  const std::size_t before = last.targets.size(), now = next.targets.size();
  for (std::size_t i = 0; i < std::max(before, now); ++i) {
    if (i < before && i < now && last.targets[i] == next.targets[i]) continue;
    const std::string number = key + " . " + std::to_string(i);
    if (i < before) commands.remove(targets, number);
    if (i < now) commands.add(targets, number, place_of(next.targets[i]));
  }
  if (before != now) {
    if (before != 0) commands.remove(services, key);
    if (now != 0) commands.add(services, key, "goto " + protocol + "-" + std::to_string(now));
    const std::pair chain(protocol, now);
    if (now != 0 && chains_.insert(chain).second) commands.new_chains.insert(chain);
  }
  if (last.proxy_port != next.proxy_port) {
    if (last.proxy_port != 0) commands.remove("proxied", key);
    if (next.proxy_port != 0) {
      commands.add("proxied", key,
                   place_of({.address = ipv4_text(address), .port = next.proxy_port}));
    }
  }
}

std::string KernelPlan::text_of(const Commands& commands) {
  const std::string table = table_of(block_);
  std::string text;
  for (const auto& [protocol, targets] : commands.new_chains) {
    const std::string count = std::to_string(targets);
    text += "table ip " + table + " { chain " + protocol + "-" + count + " { dnat ip to ip daddr" +
            (protocol == "any" ? "" : " . meta l4proto . th dport") + " . numgen random mod " +
            count + " map @" + protocol + "-targets; }; }\n";
  }
  for (const auto& [map, keys] : commands.removed) {
    text += "delete element ip " + table + " " + map + " { " + keys + " }\n";
  }
  for (const auto& [map, elements] : commands.added) {
    text += "add element ip " + table + " " + map + " { " + elements + " }\n";
  }
  return text;
}

std::string KernelPlan::change(const Routes& routes) {
  Commands commands;
  for (const auto& [address, ports] : routes) {
    std::map<Port, KernelRoute> last = std::exchange(routes_[address], {});
    std::map<Port, KernelRoute>& next = routes_[address];
    for (const KernelRoute& route : ports) next[{route.port, route.is_udp}] = route;
    for (const auto& [port, route] : next) last.try_emplace(port);
    for (const auto& [port, before] : last) {
      const auto now = next.find(port);
      if (now != next.end()) now->second.targets = arrange(before.targets, now->second.targets);
      replace(address, port, before, now == next.end() ? KernelRoute() : now->second, commands);
    }
    if (next.empty()) routes_.erase(address);
  }
  return text_of(commands);
}

std::string KernelPlan::admit(std::set<std::string> matches) {
  if (matches == admitted_) return {};
  admitted_ = std::move(matches);
  return admission_rules(table_of(block_), admitted_);
}

bool KernelPlan::is_stale(const Flow& flow) const {
  const auto address = parse_ipv4(flow.destination.address);
  if (!address || !block_.has(*address)) return false;
  if (const auto ports = routes_.find(*address); ports != routes_.end()) {
    for (const Port& port : {Port(flow.destination.port, flow.is_udp), Port(all_ports, false)}) {
      const auto route = ports->second.find(port);
      if (route == ports->second.end()) continue;
      if (flow.backend == Target{flow.destination.address, route->second.proxy_port}) return false;
      if (route->second.targets.empty()) continue;
      return std::ranges::none_of(route->second.targets, [&](Target target) {
        if (target.port == all_ports) target.port = flow.destination.port;
        return target == flow.backend;
      });
    }
  }
  return flow.backend.address != ipv4_text(AddressBook::mark_of(block_));
}

std::string KernelPlan::configure() {
  const std::string table = "table ip " + table_of(block_);
  const std::string block = block_.text();
  const std::string key = "typeof ip daddr . meta l4proto . th dport";
  const std::string is_led = "ct original ip daddr " + block + " ip daddr ";
  const std::string find_service = "    ip daddr . meta l4proto . th dport vmap @services\n";
  const std::string find_proxy = "    dnat ip to ip daddr . meta l4proto . th dport map @proxied\n";
  const std::string find_host = "    ip daddr vmap @hosts\n";
  const auto count = [](const std::string& set) { return "    jump count-" + set + "\n"; };
  // These come before the machine's other rules, which would take the addresses for the machine's
  // own. An instance must not see the service's address as that of its client. Each protocol has
  // targets of its own: nft 1.0 adds no chain later that uses a map whose values are declared with
  // `th`, and such a chain takes only the protocol that they are declared with.
  std::string text =
      table + "\ndelete " + table + "\n" + table + " {\n  map services { " + key +
      " : verdict; }\n  map tcp-targets { " + key +
      " . numgen random mod 1 : ip daddr . tcp dport; }\n  map udp-targets { " + key +
      " . numgen random mod 1 : ip daddr . udp dport; }\n  map proxied { " + key +
      " : ip daddr . tcp dport; }\n  map hosts { type ipv4_addr : verdict; }\n"
      "  map any-targets { typeof ip daddr . numgen random mod 1 : ip daddr; }\n" +
      counter_rules(connections_set) + counter_rules(refusals_set) + "  chain refuse {\n" +
      count(refusals_set) + "    meta l4proto { tcp, udp } dnat to " +
      ipv4_text(AddressBook::mark_of(block_)) + ":" + refused_port +
      "\n  }\n  chain from-here {\n" + count(connections_set) + find_service + find_proxy +
      find_host + "    goto refuse\n  }\n  chain from-networks {\n" + count(connections_set) +
      find_proxy + find_service + find_host +
      "    goto refuse\n  }\n"
      "  chain own-tasks {\n  }\n  chain output {\n    type nat hook output priority -101;\n    ip "
      "daddr " +
      block +
      " jump from-here\n  }\n"
      "  chain prerouting {\n    type nat hook prerouting priority -101;\n    ip daddr " +
      block +
      " jump own-tasks\n  }\n"
      "  chain postrouting {\n    type nat hook postrouting priority 99;\n    " +
      is_from_task_network() + " accept\n    " + is_led + "127.0.0.0/8 snat to 127.0.0.1\n    " +
      is_led + "!= " + block + " masquerade\n  }\n}\n";
  text += admission_rules(table_of(block_), admitted_);
  KernelPlan all(block_);
  Routes routes;
  for (const auto& [address, ports] : routes_) {
    for (const auto& [port, route] : ports) routes[address].push_back(route);
  }
  text += all.change(routes);
  chains_ = std::move(all.chains_);
  routes_ = std::move(all.routes_);
  return text;
}

}  // namespace cluster::proxy
