// Decides which packets test the task network, and what their answers mean. Pure.
//
// A path probe goes to an address of a peer's subnet that no task can have. The peer's kernel
// answers "host unreachable" before any input or forward filter, whatever the version of its agent.
// A task probe goes to a closed port of one of the peer's tasks, and so passes the forward chain.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "agentlib/network/proxy/network/network_view.hpp"
#include "cluster/client/agent_parts.hpp"

namespace cluster::proxy {

inline constexpr std::size_t probed_peers_max = 6;
// Linux answers only one path probe of a sender in two seconds.
inline constexpr std::chrono::seconds probe_interval{3};
inline constexpr std::uint32_t small_probe_size = 64;

struct ProbedPeer {
  std::string agent{};
  std::string machine{};
  AgentNetwork network{};
  PeerPath path = PeerPath::none;
  std::string problem{};               // Why there is no path.
  std::vector<std::uint32_t> tasks{};  // Machines may connect to these addresses.
};

struct ProbeTargets {
  AgentNetwork own{};  // Without a subnet, the network is not set up.
  std::uint32_t mtu = 0;
  std::string problem{};  // Why this machine could not be set up.
  std::vector<ProbedPeer> peers{};
};

// Returns the next agents on other machines in the ring of ids, so every agent is also probed.
std::vector<ProbedPeer> choose_probed_peers(const wire::NetworkRow& own,
                                            const std::vector<NetworkPeer>&);

enum class ProbeAnswer : std::uint8_t {
  none,
  unsent,   // This machine has refused to send it.
  arrived,  // The destination has answered, or a router that supports path MTU discovery.
  no_host,
  rejected,
};

struct NetworkProbe {
  std::string agent{};
  bool is_for_task = false;
  std::uint32_t address = 0;
  std::vector<std::uint32_t> sizes{};  // One IP packet of each is sent, the largest first.
  // The sender fills these in.
  ProbeAnswer answer = ProbeAnswer::none;
  std::uint32_t answered_size = 0;  // The largest.
};

struct ProbeReport {
  std::vector<AgentProblem> problems{};
  // These leave out silent peers while others answer, because their agents may have stopped.
  std::vector<std::string> warnings{};
  std::uint32_t peers = 0;
  bool is_pending = false;  // There is no verdict on the path to some peer.
};

class ProbePlan {
 public:
  // Call these two in turn, once in each `probe_interval`.
  std::vector<NetworkProbe> begin_round(ProbeTargets);
  void end_round(const std::vector<NetworkProbe>&);
  ProbeReport report() const;

 private:
  struct History {
    bool is_path_good = false;
    bool is_task_next = false;
    std::size_t tasks_tried = 0;
    // These count consecutive rounds.
    std::uint32_t unsent = 0;
    std::uint32_t silences = 0;
    std::uint32_t size_failures = 0;
    std::uint32_t task_failures = 0;
    std::uint32_t size_max = 0;  // The largest packet that has arrived during `size_failures`.
  };
  std::string problem_with(const ProbedPeer&, const History&) const;

  ProbeTargets targets_;
  std::uint32_t setup_failures_ = 0;
  std::map<std::string, History> histories_;
};

}  // namespace cluster::proxy
