#include "stop_cluster.hpp"

#include <algorithm>
#include <csignal>
#include <filesystem>

#include "client.hpp"
#include "rescue/stopped_daemons.hpp"

namespace cluster::app {
namespace {

using Clock = std::chrono::steady_clock;

// Tells the agents to end their tasks and then themselves.
void stop_agents(const LocalCluster& cluster, Duration timeout, Stopped& stopped) {
  std::vector<Process> agents;
  std::vector<Endpoint> endpoints;
  for (const LocalDaemon& agent : cluster.agents) {
    Process process = agent.process;
    if (!is_alive(process)) {
      if (supervisors_of(cluster.directory_of(agent), is_copy(cluster)).empty()) continue;
      auto again = spawn_detached(cluster.arguments_of(agent), cluster.directory,
                                  cluster.log_file_of(agent));
      if (!again) continue;
      process = *again;
    } else {
      ++stopped.agents;
    }
    agents.push_back(process);
    endpoints.push_back(agent.endpoint);
  }
  if (agents.empty()) return;
  const auto client =
      CliClient::open({.masters = cluster.master_endpoints(), .security = cluster.owner_security()},
                      std::chrono::seconds(5), /*is_quiet=*/true);
  auto until = Clock::now() + timeout;
  for (std::size_t i = 0; i < agents.size(); ++i) {
    // An agent that was just started does not listen yet.
    while (client && is_alive(agents[i]) && Clock::now() < until) {
      auto asked = (*client)->agent_api().stop(to_string(endpoints[i]), {.kill_tasks = true}).get();
      if (asked || asked.error().code == Errc::timed_out) break;
      wait_for_end({agents[i]}, Clock::now() + std::chrono::milliseconds(50));
    }
  }
  stopped.killed += end_all(agents, timeout);
}

void stop_masters(const LocalCluster& cluster, Duration timeout, Stopped& stopped) {
  std::vector<Process> masters;
  for (const LocalDaemon& master : cluster.masters) {
    if (!is_alive(master.process)) continue;
    ++stopped.masters;
    masters.push_back(master.process);
    send_signal(master.process, SIGTERM);
  }
  stopped.killed += end_all(masters, timeout);
}

}  // namespace

// Reads the directories, because the agents may not be running.
std::vector<std::string> volumes_on_disk(const LocalCluster& cluster) {
  std::vector<std::string> volumes;
  std::error_code ignored;
  for (const auto& agent : std::filesystem::directory_iterator(cluster.directory, ignored)) {
    for (const auto& entry :
         std::filesystem::directory_iterator(agent.path() / "volumes", ignored)) {
      if (!entry.is_directory(ignored) || entry.is_symlink(ignored)) continue;
      volumes.push_back(entry.path().filename().string() + " on " +
                        agent.path().filename().string());
    }
  }
  std::ranges::sort(volumes);
  return volumes;
}

Stopped stop_cluster(const LocalCluster& cluster, Duration timeout) {
  Stopped stopped;
  stop_agents(cluster, timeout, stopped);
  stop_masters(cluster, timeout, stopped);
  for (const LocalDaemon& agent : cluster.agents) {
    auto left = supervisors_of(cluster.directory_of(agent), is_copy(cluster));
    for (const Process& process : left) destroy_task(process);
    end_all(left, timeout);
    stopped.swept += left.size();
    // The original of a copied directory may still use the addresses that it names.
    if (!is_copy(cluster)) remove_service_routes(cluster.directory_of(agent));
  }
  return stopped;
}

}  // namespace cluster::app
