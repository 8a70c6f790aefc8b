#include "ordered_shutdown.hpp"

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <utility>

#include "client.hpp"
#include "text.hpp"

namespace cluster::app {
namespace {

// The file exists while services may be waiting for the next `up`.
std::string shutdown_file(const LocalCluster& cluster) {
  return cluster.directory + "/stopped-services";
}

// Returns true if it has succeeded for all projects.
bool switch_dependent_services(const LocalCluster& cluster, bool stops, Duration timeout) {
  const auto client =
      CliClient::open({.masters = cluster.master_endpoints(), .security = cluster.owner_security()},
                      std::chrono::seconds(5), /*is_quiet=*/true);
  if (!client) return false;
  const Client limited = (*client)->with({.timeout = timeout});
  const auto projects = limited.project_api().list().get();
  if (!projects) return false;
  std::vector<std::pair<std::string, Op<ProjectTransition>>> calls;
  const ProjectTransitionOptions how{.shutdown = true};
  for (const ProjectInfo& project : *projects) {
    const std::string& name = project.name;
    if (name == default_project || project.state != ProjectState::active || project.services == 0)
      continue;
    if (stops && !std::ofstream(shutdown_file(cluster))) return false;
    calls.emplace_back(name, stops ? limited.project_api().stop(name, how)
                                   : limited.project_api().start(name, how));
  }
  bool is_complete = true;
  for (auto& [name, call] : calls) {
    const auto done = call.get();
    if (done) continue;
    is_complete = false;
    complain(stops ? "the remaining services of project " + name + " stop at the same time"
                   : done.error().context);
  }
  return is_complete;
}

}  // namespace

void stop_dependent_services(const LocalCluster& cluster, Duration timeout) {
  const bool has_majority =
      2 * std::ranges::count_if(cluster.masters, &LocalDaemon::runs) > std::ssize(cluster.masters);
  if (has_majority && std::ranges::any_of(cluster.agents, &LocalDaemon::runs))
    switch_dependent_services(cluster, true, timeout);
}

bool start_dependent_services(const LocalCluster& cluster) {
  std::error_code ignored;
  if (!std::filesystem::exists(shutdown_file(cluster), ignored)) return true;
  if (!switch_dependent_services(cluster, false, {})) {
    complain("some services are still stopped; repeat `cluster up` to start them");
    return false;
  }
  std::filesystem::remove(shutdown_file(cluster), ignored);
  return true;
}

}  // namespace cluster::app
