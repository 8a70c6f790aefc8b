// Tests whom an agent probes, and when failed probes become problems.
#include "agentlib/network/proxy/network/probe_plan.hpp"

#include <algorithm>

#include "tests/catch.hpp"

namespace cluster::proxy {
namespace {

struct ProbedCluster {
  ProbedCluster() { resize(2); }

  void resize(std::uint32_t count) {
    rows.clear();
    for (std::uint32_t i = 0; i < count; ++i) {
      const std::uint32_t subnet = 0x0a700000 + (i << 8);
      rows.push_back(
          {.agent = "a" + std::to_string(i),
           .machine = "192.0.2." + std::to_string(i + 1),
           .network = {.subnet = subnet, .subnet_bits = 24, .range_bits = 12, .vxlan_port = 4789},
           .tasks = {{.address = subnet + 2}}});
    }
  }
  std::vector<ProbedPeer> peers_of(const std::string& agent) const {
    NetworkView view;
    view.update(rows, false);
    const wire::NetworkRow& own = *view.find_agent(agent);
    return choose_probed_peers(own, view.peers_of(own, {}));
  }
  // Only the path to a1 has faults. Returns the problems afterwards.
  std::string run(int rounds, std::uint32_t size_max, ProbeAnswer of_task = ProbeAnswer::arrived) {
    for (int i = 0; i < rounds; ++i) {
      auto probes =
          plan.begin_round({.own = rows[0].network, .mtu = 8951, .peers = peers_of("a0")});
      for (NetworkProbe& probe : probes) {
        const auto passed = std::ranges::find_if(probe.sizes, [&](std::uint32_t size) {
          return size <= size_max || probe.agent != "a1";
        });
        if (passed == probe.sizes.end()) continue;
        probe.answer = probe.is_for_task ? of_task : ProbeAnswer::no_host;
        probe.answered_size = *passed;
      }
      plan.end_round(probes);
    }
    std::string text;
    for (const AgentProblem& problem : plan.report().problems) text += problem.message;
    return text;
  }

  std::vector<wire::NetworkRow> rows;
  ProbePlan plan;
};

}  // namespace

TEST_CASE_METHOD(ProbedCluster, "each agent probes six others and is probed by six", "[probes]") {
  resize(50);
  std::map<std::string, std::size_t> probers;
  for (const wire::NetworkRow& row : rows) {
    const auto peers = peers_of(row.agent);
    CHECK(peers.size() == 6);
    for (const ProbedPeer& peer : peers) ++probers[peer.agent];
  }
  for (const wire::NetworkRow& row : rows) CHECK(probers[row.agent] == 6);
}

TEST_CASE_METHOD(ProbedCluster, "rootless, unreachable and local agents are not probed",
                 "[probes]") {
  resize(4);
  rows[1].network.site = std::string(local_site_prefix) + "x";
  rows[2].is_unreachable = true;
  rows[3].machine = rows[0].machine;
  CHECK(peers_of("a0").empty());
}

TEST_CASE_METHOD(ProbedCluster, "only lasting silence names the tunnel's port", "[probes]") {
  const bool has_wireguard = GENERATE(false, true);
  for (wire::NetworkRow& row : rows) {
    if (!has_wireguard) break;
    row.network.wireguard_port = 51820;
    row.network.wireguard_key = std::string(43, 'A') + "=";
  }
  CHECK(run(3, 0) == "");
  CHECK(plan.report().is_pending);
  CHECK_THAT(run(1, 0), Catch::Contains(has_wireguard ? "UDP port 51820" : "UDP port 4789"));
  CHECK(plan.report().warnings.size() == 1);
  CHECK(run(1, 9000) == "");
}

TEST_CASE_METHOD(ProbedCluster, "one silent peer among others neither delays nor alarms a join",
                 "[probes]") {
  resize(3);
  run(1, 0);
  CHECK(!plan.report().is_pending);
  CHECK(run(5, 0) != "");
  CHECK(plan.report().warnings.empty());
}

TEST_CASE_METHOD(ProbedCluster, "lost large packets name an MTU that works", "[probes]") {
  CHECK_THAT(run(4, 1450), Catch::Contains("--network-mtu 1450"));
}

TEST_CASE_METHOD(ProbedCluster,
                 "a filtered task is a problem, but one that has not started is none", "[probes]") {
  CHECK(run(10, 9000, ProbeAnswer::no_host) == "");
  const auto answer = GENERATE(ProbeAnswer::none, ProbeAnswer::rejected);
  CHECK_THAT(run(8, 9000, answer), Catch::Contains("allow 10.112.0.0/12 in the forward chain"));
  rows[1].tasks.clear();
  CHECK(run(1, 9000) == "");
}

}  // namespace cluster::proxy
