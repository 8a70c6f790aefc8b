#include "network_warnings.hpp"

#include <unistd.h>

#include <chrono>
#include <string>
#include <thread>

#include "cli.hpp"
#include "cluster/text.hpp"
#include "signals.hpp"
#include "text.hpp"

namespace cluster::app {

void warn_of_task_network(const Client& client) {
  constexpr std::chrono::seconds setup_time_max{
      3};  // An agent without peers never begins to probe.
  constexpr std::chrono::seconds probing_time_max{20};
  if (::geteuid() != 0) return;
  const auto began = std::chrono::steady_clock::now();
  while (!is_stop_pending()) {
    const auto status = client.monitoring_api().node_status().get();
    if (!status || !status->agent || is_loopback(status->agent->endpoint)) return;
    const NodeStatus::AgentPart& agent = *status->agent;
    const auto waited = std::chrono::steady_clock::now() - began;
    if (agent.is_probing ? waited > probing_time_max
                         : agent.probed_peers > 0 || waited > setup_time_max) {
      for (const std::string& warning : agent.network_warnings) complain("warning: " + warning);
      return;
    }
    std::this_thread::sleep_for(std::chrono::milliseconds(100));
  }
}

}  // namespace cluster::app
