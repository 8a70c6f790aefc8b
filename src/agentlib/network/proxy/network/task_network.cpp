#include "agentlib/network/proxy/network/task_network.hpp"

#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <condition_variable>
#include <cstring>
#include <utility>

#include "agentlib/guard/guard.hpp"
#include "agentlib/network/cni_repair.hpp"
#include "agentlib/network/host_alias.hpp"
#include "agentlib/network/network_setup.hpp"
#include "agentlib/network/proxy/conntrack.hpp"
#include "agentlib/network/proxy/ipv4.hpp"
#include "agentlib/network/proxy/network/forward_policy.hpp"
#include "agentlib/network/proxy/network/machine_links.hpp"
#include "agentlib/network/proxy/packet_filter.hpp"
#include "agentlib/network/task_link.hpp"
#include "base/files/whole_file.hpp"
#include "base/files/worker.hpp"

namespace cluster::proxy {
namespace {

constexpr const char* network_rows_file = "rows.json";
// Projects are not isolated while the table is missing, so this check is frequent. It runs no
// program; the thorough one does if any rule of the machine has changed.
constexpr std::chrono::milliseconds network_check_interval{250};
constexpr int checks_per_thorough_one = 8;
constexpr std::uint32_t ethernet_mtu = 1500;
constexpr std::uint32_t loopback_mtu = 65536;

std::optional<SubnetAddress> claimed_subnet(const std::string& directory) {
  return parse_subnet_address(
      agentlib::read_file(directory + "/" + agentlib::subnet_file).value_or(""));
}

bool has_connected_tasks(const SubnetAddress& subnet) {
  return std::ranges::any_of(agentlib::read_machine_routes(), [&](const auto& route) {
    return subnet.is_for_task(route.destination.address);
  });
}

// False after `nft flush table`, which leaves empty chains.
bool has_network_rules(const std::string& table) {
  std::string listing;
  run_network_tool("nft", {"list", "chain", "ip", table, "forward"}, {}, &listing);
  return listing.find("goto") != listing.npos;
}

// Behind NAT no interface has the advertised address, so the route to a peer decides.
std::uint32_t machine_mtu(const wire::NetworkRow& own, const std::vector<NetworkPeer>& peers,
                          const std::map<std::string, std::uint32_t>& addresses) {
  const auto mtu_of = [&](const std::string& address) {
    const auto link = addresses.find(address);
    return link == addresses.end() ? loopback_mtu : link->second;
  };
  if (const std::uint32_t mtu = mtu_of(own.machine); mtu < loopback_mtu) return mtu;
  const auto remote = std::ranges::find_if(peers, [](const NetworkPeer& peer) {
    return peer.path != PeerPath::same_machine && peer.path != PeerPath::none;
  });
  return std::min(
      ethernet_mtu,
      mtu_of(source_address_for(remote == peers.end() ? own.machine : remote->row->machine)));
}

// Other addresses of the loopback interface may belong to services.
HostRoutes host_routes_of(const std::vector<NetworkPeer>& peers,
                          const std::map<std::string, std::uint32_t>& addresses,
                          const std::string& directory) {
  // Hosts files give the machine's own name 127.0.0.1 or 127.0.1.1.
  HostRoutes host{.own_addresses = {0x7f000001, 0x7f000101},
                  .can_match_sockets = agentlib::supports_host_aliases(directory)};
  for (const auto& [text, mtu] : addresses) {
    if (const auto address = parse_ipv4(text); address && mtu < loopback_mtu)
      host.own_addresses.insert(*address);
  }
  for (const NetworkPeer& peer : peers) {
    if (peer.path == PeerPath::same_machine) host.own_addresses.insert(peer.row->network.subnet);
  }
  host.routes = plan_host_routes(peers, host.own_addresses);
  return host;
}

std::string task_hosts_text(const HostRoutes& host) {
  std::string text;
  std::uint32_t last = 0;
  for (const auto& [socket, route] : host.routes) {
    if (std::exchange(last, socket.address) != socket.address) text += ipv4_text(last) + "\n";
  }
  return text;
}

// A client that keeps sending would otherwise never reach the port's next task.
void forget_stale_udp_flows(const HostRoutes& before, const HostRoutes& after) {
  const std::set<HostSocket> changed = changed_udp_routes(before, after);
  if (changed.empty()) return;
  sweep_flows(FlowSelection::all, [&](const Flow& flow) {
    const HostSocket socket{parse_ipv4(flow.destination.address).value_or(0), flow.destination.port,
                            flow.is_udp};
    if (!changed.contains(socket)) return false;
    const auto route = after.routes.find(socket);
    return route == after.routes.end() ||
           ipv4_text(route->second.target.address) != flow.backend.address;
  });
}

std::string taken_port_text(const AgentNetwork& own, const LinkPlan& plan) {
  std::string ports;
  if (!plan.vxlan.empty()) ports = std::to_string(own.vxlan_port) + " (--vxlan-port)";
  if (!plan.wireguard.empty())
    ports +=
        (ports.empty() ? "" : " or ") + std::to_string(own.wireguard_port) + " (--wireguard-port)";
  return "another program uses UDP port " + ports + "; stop it, or choose another port";
}

}  // namespace

TaskNetwork::TaskNetwork(TaskNetworkSetup setup, const Logger& logger)
    : setup_(std::move(setup)),
      directory_(agentlib::network_directory(setup_.agent_directory)),
      logger_(logger.with_part("network")) {
  if (const auto text = agentlib::read_file(directory_ + "/" + network_rows_file)) {
    if (auto rows = wire::parse_message<wire::InstanceRows>(*text))
      view_.update(rows->network, false);
  }
  thread_ = agentlib::start_worker([this](const std::stop_token& stop) { watch(stop); });
}

TaskNetwork::~TaskNetwork() {
  thread_ = {};
  gate_.update(view_, setup_.agent);  // The table goes with the last task.
  store();
}

void TaskNetwork::apply(const wire::InstanceRows& rows) {
  if (rows.is_change && rows.network.empty()) return;
  const std::lock_guard lock(mutex_);
  view_.update(rows.network, rows.is_change);
  is_stored_ = is_inherited_ = false;
  warn(gate_.update(view_, setup_.agent));
  configure();
}

void TaskNetwork::watch(const std::stop_token& stop) {
  std::condition_variable_any never;
  std::uint32_t checked_version = 0;
  std::unique_lock lock(mutex_);
  for (std::uint64_t round = 0; !stop.stop_requested(); ++round) {
    const bool is_thorough = round % checks_per_thorough_one == 0;
    warn(gate_.update(view_, setup_.agent));
    repair(is_thorough);
    store();
    const std::uint32_t version = is_thorough ? packet_rules_version() : 0;
    if (is_thorough && (version == 0 || version != checked_version)) {
      lock.unlock();  // Starting tasks need not wait for this.
      if (repair_other_rules()) checked_version = version;
      lock.lock();
    }
    never.wait_for(lock, stop, network_check_interval, [] { return false; });
  }
}

void TaskNetwork::repair(bool is_thorough) {
  const wire::NetworkRow* own = view_.find_agent(setup_.agent);
  if (own == nullptr || (has_failed_ && !is_thorough)) return;
  if (!has_failed_ && !has_packet_table(network_table_name(own->network.subnet))) {
    logger_.warning("the rules of the task network are missing; restoring them");
    filter_.forget();
    is_inherited_ = false;
    configure();
  }
  if (!is_thorough) return;
  if (links_ && (!link_problem_.empty() || !has_links(*links_))) links_.reset();
  if (has_failed_ || !links_) configure();
}

// Returns false if it must be called again even if no rule changes.
bool TaskNetwork::repair_other_rules() {
  const std::string& agent = setup_.agent_directory;
  std::string problem;
  // The guard and the gate come first, because the mappings open ports.
  if (agentlib::has_guard_rules(agent) && !has_inet_table(agentlib::guard_table(agent))) {
    problem = agentlib::update_guard(agent, {}, true);
  }
  {
    const std::lock_guard lock(mutex_);
    if (gate_.has_rules() && !has_network_rules(gate_.table())) gate_.forget();
    problem += gate_.update(view_, setup_.agent);
  }
  const agentlib::CniRepair cni = agentlib::repair_cni_rules(agent);
  if (cni.repaired > 0 && cni.problem.empty()) {
    logger_.warning("restored the missing rules of private networks", "tasks", cni.repaired);
  }
  const auto subnet = claimed_subnet(directory_);
  const bool is_flushed = subnet && !has_network_rules(network_table_name(subnet->address));
  const std::lock_guard lock(mutex_);
  if (is_flushed) {
    filter_.forget();
    is_inherited_ = false;
    configure();
  }
  const wire::NetworkRow* own = view_.find_agent(setup_.agent);
  if (own != nullptr && !has_failed_)
    problem += add_forward_exceptions(own->network, setup_.respects_firewall);
  warn(problem);
  warn(cni.problem);
  return problem.empty() && cni.is_complete;
}

void TaskNetwork::configure() {
  const wire::NetworkRow* own = view_.find_agent(setup_.agent);
  if (own == nullptr && is_inherited_) return;
  const auto claimed = claimed_subnet(directory_);
  // Masters that were restored from an old copy may not know tasks that still need their filter.
  if (claimed && own == nullptr && has_connected_tasks(*claimed)) return;
  if (claimed && (own == nullptr || *claimed != subnet_of(own->network))) {
    remove_task_network(setup_.agent_directory);
    filter_.forget();
    links_.reset();
    status_.clear();
  }
  if (own == nullptr) return prober_.set_targets({});

  const auto addresses = read_machine_addresses();
  std::set<std::string> local;
  for (const auto& [address, mtu] : addresses) local.insert(address);
  const std::vector<NetworkPeer> peers = view_.peers_of(*own, local);
  agentlib::NetworkStatus status{.mtu = setup_.mtu, .problem = claim(subnet_of(own->network))};
  const SubnetAddress range{.address = own->network.subnet, .bits = own->network.range_bits};
  status.range = SubnetAddress{.address = range.first(), .bits = range.bits}.text();
  status.machine = own->machine;
  if (status.mtu == 0) {
    status.mtu = default_task_mtu(own->network, machine_mtu(*own, peers, addresses));
  }
  // The filter comes first, so nothing is reachable without it.
  if (status.problem.empty() && !is_inherited_)
    status.problem = configure_filter(*own, peers, host_routes_of(peers, addresses, directory_));
  has_failed_ = !status.problem.empty();
  warn(status.problem);
  if (!has_failed_) {
    configure_links(*own, peers, plan_links(*own, peers, status.mtu, local.contains(own->machine)));
    for (const wire::NetworkTask& task : own->tasks) {
      status.tasks.insert(agentlib::status_entry(task.address, task.project));
    }
  }
  prober_.set_targets({.own = own->network,
                       .mtu = status.mtu,
                       .problem = has_failed_ ? status.problem : link_problem_,
                       .peers = choose_probed_peers(*own, peers)});
  std::string text = agentlib::encode(status);
  if (is_inherited_ || text == status_) return;
  if (agentlib::write_file(directory_, agentlib::network_status_file, text, {}) == 0) {
    status_ = std::move(text);
  } else {
    has_failed_ = true;
    warn("cannot write to " + directory_);
  }
}

// Records the subnet before the kernel is changed, so that whoever cleans up finds it.
std::string TaskNetwork::claim(const SubnetAddress& subnet) {
  if (claimed_subnet(directory_) == subnet) return {};
  if (has_packet_table(network_table_name(subnet.address))) {
    return "another agent on this machine uses " + subnet.text() +
           "; restart this agent, or give it another --network-range";
  }
  const int error = agentlib::write_file(directory_, agentlib::subnet_file, subnet.text(), {});
  if (error != 0) return "cannot write to " + directory_ + ": " + std::strerror(error);
  logger_.info("joined the task network", "subnet", subnet.text());
  return {};
}

std::string TaskNetwork::configure_filter(const wire::NetworkRow& own,
                                          const std::vector<NetworkPeer>& peers, HostRoutes host) {
  // Downloads must know these machines before they can reach their tasks.
  if (const std::string text = task_hosts_text(host);
      text != task_hosts_text(host_routes_) &&
      agentlib::write_file(directory_, agentlib::task_hosts_file, text, {}) != 0)
    warn("cannot write to " + directory_);
  Result<void> done;
  // If the changes do not fit what the kernel has, the second attempt replaces the table.
  for (int attempt = 0; attempt < 2; ++attempt) {
    const std::string commands = filter_.update(view_, own, peers, host);
    if (commands.empty()) return {};
    done = change_packet_rules(directory_, commands);
    if (done) {
      forget_stale_udp_flows(host_routes_, host);
      host_routes_ = std::move(host);
      return {};
    }
    filter_.forget();
  }
  return done.error().context;
}

// A peer that cannot be reached does not keep tasks from starting.
void TaskNetwork::configure_links(const wire::NetworkRow& own,
                                  const std::vector<NetworkPeer>& peers, LinkPlan plan) {
  if (plan == links_) return;
  for (const NetworkPeer& peer : peers) {
    if (!peer.problem.empty()) warn("no route to agent " + peer.row->agent + ": " + peer.problem);
  }
  if (!links_) warn(add_forward_exceptions(own.network, setup_.respects_firewall));
  const std::string ip_output = apply_links(plan, directory_);
  link_problem_ =
      ip_output.contains("Address already in use") ? taken_port_text(own.network, plan) : ip_output;
  warn(link_problem_);
  links_ = std::move(plan);
}

void TaskNetwork::store() {
  if (is_stored_ || view_.find_agent(setup_.agent) == nullptr) return;
  wire::InstanceRows rows;
  for (const auto& [key, row] : view_.rows()) rows.network.push_back(row);
  is_stored_ = agentlib::write_file(directory_, network_rows_file, wire::to_json(rows), {}) == 0;
}

void TaskNetwork::warn(const std::string& problem) {
  constexpr std::size_t remembered_max = 10'000;
  if (warned_.size() > remembered_max) warned_.clear();
  if (problem.empty() || !warned_.insert(problem).second) return;
  logger_.warning("the network of tasks is incomplete", "why", problem);
}

void remove_task_network(const std::string& agent_directory) {
  const std::string directory = agentlib::network_directory(agent_directory);
  const auto subnet = claimed_subnet(directory);
  if (!subnet) return;
  remove_links(*subnet);
  remove_forward_exceptions(*subnet);
  run_network_tool("nft", {"delete", "table", "ip", network_table_name(subnet->address)});
  for (const char* name :
       {agentlib::network_status_file, network_rows_file, agentlib::subnet_file}) {
    ::unlink((directory + "/" + name).c_str());
  }
}

}  // namespace cluster::proxy
