// link: cluster::proxy
// Reads arbitrary text as the rows of the task network, and makes commands for the kernel of them.
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "agentlib/network/proxy/network/filter_rules.hpp"
#include "agentlib/network/proxy/network/link_plan.hpp"
#include "api/wire/service_messages.hpp"
#include "base/check.hpp"
#include "base/files/address_range.hpp"
#include "base/task/extra_ports.hpp"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace cluster;
  const std::string_view text(reinterpret_cast<const char*>(data), size);
  parse_subnet_address(text);
  if (const auto range = agentlib::parse_address_range(std::string(text)))
    CLUSTER_CHECK(range->first <= range->last, "a range is not empty");
  const std::vector<PortMapping> ports = parse_extra_ports(text);
  CLUSTER_CHECK(parse_extra_ports(extra_ports_text(ports)) == ports, "ports survive printing");
  const auto rows = wire::parse_message<wire::InstanceRows>(text);
  if (!rows) return 0;
  proxy::NetworkView view;
  view.update(rows->network, false);
  const wire::NetworkRow* own = view.find_agent("a");
  if (own == nullptr) return 0;
  const auto peers = view.peers_of(*own, {});
  const proxy::LinkPlan plan = proxy::plan_links(*own, peers, 1450, false);
  const proxy::HostRoutes host{.routes = proxy::plan_host_routes(peers, {}),
                               .can_match_sockets = true};
  const std::string commands =
      proxy::FilterRules().update(view, *own, peers, host) + plan.forwarding + plan.wireguard;
  CLUSTER_CHECK(commands.find('~') == commands.npos, "no free text gets into commands");
  return 0;
}

std::vector<std::string> fuzz_corpus() {
  using namespace cluster;
  wire::NetworkRow own{
      .agent = "a",
      .machine = "10.77.0.1",
      .network = {.subnet = 0x0a700100, .subnet_bits = 24, .range_bits = 12, .vxlan_port = 4789},
      .tasks = {{.address = 0x0a700102, .project = "p", .name = "p~db", .allow_from = {"p~web"}}}};
  wire::NetworkRow other{.agent = "b", .machine = "10.77.0.2", .network = own.network};
  other.network.subnet += 256;
  other.tasks = {
      {.address = 0x0a700202, .role = "r~", .host = "b~", .host_ports = {{31000, 80, "~"}}}};
  return {"10.112.0.0/12", "80/tcp 53/udp",
          wire::to_json(wire::InstanceRows{.network = {own, other}})};
}
