#include "agentlib/network/proxy/network/probe_plan.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "agentlib/network/proxy/network/link_plan.hpp"
#include "api/wire/agent_problem.hpp"

namespace cluster::proxy {
namespace {

// Packets get lost, and a peer needs a moment to add the route back to a new agent.
constexpr std::uint32_t failed_rounds_min = 4;
constexpr std::uint32_t failed_setups_min = 2;
constexpr std::size_t probed_tasks_max = 8;
constexpr std::uint32_t common_path_mtus[] = {8500, 1500, 1492, 1460, 1450, 1420,
                                              1400, 1350, 1300, 1280, 1000};

std::vector<std::uint32_t> smaller_probe_sizes(const ProbeTargets& targets) {
  std::vector<std::uint32_t> sizes;
  for (const std::uint32_t path : common_path_mtus) {
    const std::uint32_t size = default_task_mtu(targets.own, path);
    if (size < targets.mtu) sizes.push_back(size);
  }
  return sizes;
}

std::string advice_for_silence(const AgentNetwork& own, const ProbedPeer& peer) {
  if (peer.path == PeerPath::routed)
    return "the link must pass the addresses of tasks; otherwise use --network-backend vxlan";
  const auto port =
      peer.path == PeerPath::vxlan ? &AgentNetwork::vxlan_port : &AgentNetwork::wireguard_port;
  const std::string ports = own.*port == peer.network.*port
                                ? fmt::format("port {}", own.*port)
                                : fmt::format("ports {} and {}", own.*port, peer.network.*port);
  return "open UDP " + ports + " between the two machines; one behind NAT also needs --advertise";
}

}  // namespace

std::vector<ProbedPeer> choose_probed_peers(const wire::NetworkRow& own,
                                            const std::vector<NetworkPeer>& peers) {
  const auto self =
      static_cast<std::size_t>(std::ranges::find(peers, &own, &NetworkPeer::row) - peers.begin());
  std::vector<ProbedPeer> chosen;
  for (std::size_t i = 0; i < peers.size() && chosen.size() < probed_peers_max; ++i) {
    const NetworkPeer& peer = peers[(self + i) % peers.size()];
    const wire::NetworkRow& row = *peer.row;
    if (peer.path == PeerPath::same_machine || row.is_unreachable) continue;
    chosen.push_back({row.agent, row.machine, row.network, peer.path, peer.problem});
    for (const wire::NetworkTask& task : row.tasks) {
      if (task.allow_from.empty() && chosen.back().tasks.size() < probed_tasks_max)
        chosen.back().tasks.push_back(task.address);
    }
  }
  return chosen;
}

std::vector<NetworkProbe> ProbePlan::begin_round(ProbeTargets targets) {
  targets_ = std::move(targets);
  setup_failures_ = targets_.problem.empty() ? 0 : setup_failures_ + 1;
  auto before = std::exchange(histories_, {});
  std::vector<NetworkProbe> probes;
  for (const ProbedPeer& peer : targets_.peers) {
    History& history = histories_[peer.agent] = before[peer.agent];
    if (peer.path == PeerPath::none) continue;
    if (peer.tasks.empty()) history.task_failures = 0;
    NetworkProbe probe{
        .agent = peer.agent,
        .is_for_task = std::exchange(history.is_task_next, false) && !peer.tasks.empty()};
    if (probe.is_for_task) {
      probe.address = peer.tasks[history.tasks_tried++ % peer.tasks.size()];
    } else {
      probe.address = subnet_of(peer.network).last();
      if (history.size_failures > 0) probe.sizes = smaller_probe_sizes(targets_);
      probe.sizes.insert(probe.sizes.begin(), targets_.mtu);
    }
    probe.sizes.push_back(small_probe_size);
    probes.push_back(std::move(probe));
  }
  return probes;
}

void ProbePlan::end_round(const std::vector<NetworkProbe>& probes) {
  const auto count = [](std::uint32_t& rounds, bool applies) { rounds = applies ? rounds + 1 : 0; };
  for (const NetworkProbe& probe : probes) {
    History& history = histories_.at(probe.agent);
    const bool is_silent = probe.answer == ProbeAnswer::none;
    if (probe.is_for_task) {
      // `no_host` means that the task has not started yet.
      count(history.task_failures, is_silent || probe.answer == ProbeAnswer::rejected);
      continue;
    }
    const bool is_answered = !is_silent && probe.answer != ProbeAnswer::unsent;
    history.is_task_next = history.is_path_good =
        is_answered && probe.answered_size >= targets_.mtu;
    count(history.unsent, probe.answer == ProbeAnswer::unsent);
    count(history.silences, is_silent);
    count(history.size_failures, is_answered && !history.is_path_good);
    history.size_max =
        history.size_failures == 0 ? 0 : std::max(history.size_max, probe.answered_size);
    if (!is_answered) history.task_failures = 0;
  }
}

ProbeReport ProbePlan::report() const {
  ProbeReport found{.peers = static_cast<std::uint32_t>(targets_.peers.size())};
  if (setup_failures_ >= failed_setups_min) {
    found.warnings.push_back("the task network is incomplete: " + targets_.problem);
    found.problems.push_back({.kind = wire::problem_network, .message = found.warnings.back()});
    return found;
  }
  const bool has_good_path =
      std::ranges::any_of(histories_, [](const auto& one) { return one.second.is_path_good; });
  for (const ProbedPeer& peer : targets_.peers) {
    const History& history = histories_.at(peer.agent);
    std::string problem = problem_with(peer, history);
    const bool may_be_stopped = history.silences > 0;
    if (problem.empty()) {
      found.is_pending |= !history.is_path_good && history.unsent < failed_rounds_min &&
                          !(may_be_stopped && has_good_path);
      continue;
    }
    if (!may_be_stopped) found.warnings.push_back(problem);
    if (may_be_stopped && !has_good_path)
      found.warnings.push_back(problem + " (unless that agent has stopped)");
    found.problems.push_back(
        {.kind = wire::problem_network, .message = std::move(problem), .peer = peer.agent});
  }
  return found;
}

std::string ProbePlan::problem_with(const ProbedPeer& peer, const History& history) const {
  const std::string other = "agent " + peer.agent + " at " + peer.machine;
  if (peer.path == PeerPath::none) return "tasks have no route to " + other + ": " + peer.problem;
  if (history.silences >= failed_rounds_min)
    return "tasks do not reach " + other + ": " + advice_for_silence(targets_.own, peer);
  if (history.size_failures >= failed_rounds_min) {
    constexpr std::uint32_t task_mtu_min = 576;
    return fmt::format(
        "packets of the tasks' MTU of {} bytes do not reach {}, but smaller ones do: give the "
        "agents --network-mtu {}, and restart their tasks",
        targets_.mtu, other, std::max(history.size_max, task_mtu_min));
  }
  if (history.task_failures < failed_rounds_min) return {};
  SubnetAddress range{.address = peer.network.subnet, .bits = peer.network.range_bits};
  range.address = range.first();
  return fmt::format(
      "packets reach {}, but not its tasks: allow {} in the forward chain of its firewall", other,
      range.text());
}

}  // namespace cluster::proxy
