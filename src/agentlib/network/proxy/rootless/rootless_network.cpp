#include "agentlib/network/proxy/rootless/rootless_network.hpp"

#include <fmt/format.h>

#include <cstddef>
#include <utility>

#include "agentlib/network/network_setup.hpp"
#include "agentlib/network/proxy/ipv4.hpp"
#include "agentlib/network/proxy/network/machine_links.hpp"
#include "agentlib/network/proxy/packet_filter.hpp"
#include "agentlib/network/task_link.hpp"
#include "base/files/whole_file.hpp"

namespace cluster::proxy {
namespace {

// Without root, nft cannot enlarge its socket's buffer, which must hold a whole transaction.
constexpr std::size_t routes_per_transaction_max = 800;

KernelPlan::Routes take_transaction(KernelPlan::Routes& all) {
  KernelPlan::Routes part;
  for (std::size_t size = 0; !all.empty() && size < routes_per_transaction_max; ++size) {
    for (const KernelRoute& route : all.begin()->second) size += 1 + route.targets.size();
    part.insert(all.extract(all.begin()));
  }
  return part;
}

std::string service_mark_rules(const AddressBlock& block) {
  return fmt::format(
      "table ip {} {{ chain marks {{ type filter hook prerouting priority -150; ip daddr {} meta "
      "mark set {}; }}; }}\n",
      KernelPlan::table_of(block), block.text(), service_packet_mark);
}

}  // namespace

RootlessNetwork::RootlessNetwork(const std::string& agent_directory, RootlessNetworkOptions options,
                                 TrafficMeter& traffic)
    : directory_(agentlib::network_directory(agent_directory)),
      options_(std::move(options)),
      traffic_(traffic),
      inherited_(agentlib::RouterHandle::find(options_.router_directory)) {}

Result<void> RootlessNetwork::apply(const wire::InstanceRows& instances) {
  view_.update(instances.network, instances.is_change);
  const wire::NetworkRow* own = view_.find_agent(options_.agent);
  std::vector<NetworkPeer> peers;
  if (own != nullptr && is_local_network(own->network)) peers = view_.peers_of(*own, {});
  std::set<std::string> agents;
  for (const NetworkPeer& peer : peers) agents.insert(peer.row->agent);
  changed_.merge(routes_.update(instances, std::move(agents)));
  is_connected_ = !peers.empty();
  return is_connected_ ? store_status(*own, configure_filter(*own, peers)) : Result<void>();
}

Result<void> RootlessNetwork::configure_filter(const wire::NetworkRow& own,
                                               const std::vector<NetworkPeer>& peers) {
  if (!router_) {
    auto opened = open_rootless_router(options_.router_directory, options_.supervisor);
    if (!opened) return std::move(opened).error();
    router_ = *std::move(opened);
  }
  HostRoutes host;
  for (const auto& [text, mtu] : read_machine_addresses()) {
    if (const auto address = parse_ipv4(text)) host.own_addresses.insert(*address);
  }
  const std::string commands = filter_.update(view_, own, peers, host);
  if (commands.empty()) return {};
  auto done = change_packet_rules(directory_, commands, router_->wrapper);
  if (!done) filter_.forget();
  return done;
}

Result<void> RootlessNetwork::store_status(const wire::NetworkRow& own,
                                           const Result<void>& configured) {
  agentlib::NetworkStatus status{.mtu = agentlib::uplink_mtu,
                                 .router = router_ ? router_->handle->name() : "",
                                 .router_directory = options_.router_directory};
  if (configured) {
    for (const wire::NetworkTask& task : own.tasks)
      status.tasks.insert(agentlib::status_entry(task.address, task.project));
  } else {
    status.problem = configured.error().context;
  }
  std::string text = agentlib::encode(status);
  if (text == status_) return configured;
  if (const int error = agentlib::write_file(directory_, agentlib::network_status_file, text, {})) {
    return agentlib::system_error("write to " + directory_, error);
  }
  status_ = std::move(text);
  return configured;
}

Result<void> RootlessNetwork::route_services(AddressBook& book) {
  if (!router_) return {};
  if (block_ != book.block()) {
    block_.reset();
    services_.emplace(routes_.table(), book, DataPath::router,
                      [](const Listener&) { return std::string(); });
    kernel_.emplace(book.block());
  }
  KernelPlan::Routes routes = services_->update(std::exchange(changed_, {})).kernel;
  while (!routes.empty() || !block_) {
    std::string commands = kernel_->change(take_transaction(routes));
    if (!block_) commands = kernel_->configure() + service_mark_rules(book.block());
    if (commands.empty()) continue;
    if (auto done = change_packet_rules(directory_, commands, router_->wrapper); !done) {
      block_.reset();
      return done;
    }
    if (!block_) traffic_.on_kernel_configured();
    block_ = book.block();
    flows_.on_routes_changed();
  }
  return {};
}

void RootlessNetwork::remove_stale_flows() {
  if (!block_) return;
  flows_.remove_stale([this](const Flow& flow) { return kernel_->is_stale(flow); },
                      router_->netfilter.get());
}

void RootlessNetwork::read_traffic(const AddressBook& book) {
  auto traffic = block_ ? kernel_traffic(book, router_->wrapper) : std::nullopt;
  if (!traffic) return;
  // HAProxy counts the connections that the router passes on to it.
  for (const Listener& listener : services_->listeners()) traffic->erase(listener.route.service);
  traffic_.add_kernel(*std::move(traffic));
}

const RouteTable* RootlessNetwork::routes_for_dns() const {
  return is_connected_ && !routes_.has_unconnected_instances() ? &routes_.table() : nullptr;
}

}  // namespace cluster::proxy
