// Tests the cores of the task network. tests/system/test_task_network.py tries the rules' effect.
#include "agentlib/network/network_setup.hpp"
#include "agentlib/network/proxy/network/filter_rules.hpp"
#include "agentlib/network/proxy/network/link_plan.hpp"
#include "tests/catch.hpp"

namespace cluster::proxy {
namespace {

wire::NetworkRow network_agent(std::uint32_t number, const std::string& site = "",
                               bool has_key = false) {
  wire::NetworkRow row{.agent = std::to_string(number),
                       .machine = "10.77.0." + std::to_string(number),
                       .network = {.subnet = 0x0a700000 + (number << 8),
                                   .subnet_bits = 24,
                                   .range_bits = 12,
                                   .vxlan_port = 4789,
                                   .site = site}};
  if (!has_key) return row;
  row.network.wireguard_port = 51820;
  row.network.wireguard_key = std::string(43, 'A') + "=";
  return row;
}

PeerPath path_between(const wire::NetworkRow& one, const wire::NetworkRow& other) {
  NetworkView view;
  view.update({one, other}, false);
  const PeerPath path = view.peers_of(one, {}).at(1).path;
  CHECK(view.peers_of(other, {}).at(0).path == path);
  return path;
}

}  // namespace

TEST_CASE("two agents agree on their path, and never fall back from WireGuard",
          "[proxy][task_network]") {
  CHECK(path_between(network_agent(1), network_agent(2)) == PeerPath::vxlan);
  CHECK(path_between(network_agent(1, "", true), network_agent(2, "", true)) ==
        PeerPath::wireguard);
  CHECK(path_between(network_agent(1, "x", true), network_agent(2, "x")) == PeerPath::vxlan);
  CHECK(path_between(network_agent(1, "x", true), network_agent(2, "y")) == PeerPath::none);

  wire::NetworkRow one = network_agent(1);
  wire::NetworkRow other = network_agent(2);
  one.network.uses_routes = true;
  CHECK(path_between(one, other) == PeerPath::vxlan);
  other.network.uses_routes = true;
  CHECK(path_between(one, other) == PeerPath::routed);
  other.machine = one.machine;
  CHECK(path_between(one, other) == PeerPath::same_machine);
}

TEST_CASE("a peer keeps its route if a new leader knows only its name", "[proxy][task_network]") {
  const wire::NetworkRow own = network_agent(1);
  wire::NetworkRow other = network_agent(2);
  NetworkView view;
  const auto plan = [&] { return plan_links(own, view.peers_of(own, {}), 1450, true); };
  view.update({own, other}, false);
  const LinkPlan before = plan();
  CHECK_THAT(before.forwarding, Catch::Contains("dst 10.77.0.2 "));

  other.machine = "two.example";
  view.update({own, other}, false);
  CHECK(plan() == before);

  view.update({{.agent = other.agent}}, true);
  CHECK(plan().vxlan.empty());
  CHECK(plan().routes.size() == 1);
}

TEST_CASE("a task that starts or ends changes only elements of the filter",
          "[proxy][task_network]") {
  const wire::NetworkRow own = network_agent(1);
  wire::NetworkRow other = network_agent(2);
  NetworkView view;
  FilterRules rules;
  const auto update = [&] {
    view.update({own, other}, false);
    return rules.update(view, own, view.peers_of(own, {}));
  };
  other.tasks.push_back(
      {.address = other.network.subnet + 2, .project = "shop", .name = "shop~db"});
  CHECK_THAT(update(), Catch::Contains("delete table") && !Catch::Contains("shop"));
  CHECK(update().empty());

  other.tasks.push_back(
      {.address = other.network.subnet + 3, .project = "shop", .name = "shop~web"});
  CHECK(update() ==
        "add element ip cluster-net-10.112.1.0 group-1 { 10.112.2.3 }\n"
        "add element ip cluster-net-10.112.1.0 policies { 10.112.2.3 : goto policy-2 }\n"
        "add element ip cluster-net-10.112.1.0 tasks { 10.112.2.3 }\n");

  other.tasks.clear();
  CHECK_THAT(update(), Catch::EndsWith("delete chain ip cluster-net-10.112.1.0 policy-2\n"
                                       "delete set ip cluster-net-10.112.1.0 group-1\n"));
}

TEST_CASE("wrong network options say what is right", "[proxy][task_network]") {
  const auto problem = agentlib::problem_of_network_options;
  CHECK(problem({}).empty());
  CHECK(problem({.range = "none"}).empty());
  for (const char* range :
       {"", "10.1.0.0", "10.1.0.1/16", "10.1.0/16", "10.1.0.0/33", "127.0.0.0/8"}) {
    CHECK_THAT(problem({.range = range}), Catch::Contains("such as 10.112.0.0/12"));
  }
  CHECK_THAT(problem({.range = "10.1.0.0/25"}), Catch::Contains("8 to 24"));
  CHECK_THAT(problem({.range = "10.0.0.0/8"}), Catch::Contains("overlaps the bridge's"));
  CHECK_THAT(problem({.backend = "gre"}), Catch::Contains("vxlan or routes"));
  CHECK_THAT(problem({.mtu = 100}), Catch::Contains("576 to 65000"));
}

}  // namespace cluster::proxy
