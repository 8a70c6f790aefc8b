// Reads and repairs what the stopped daemons of a local cluster have left behind. `Client` cannot
// do this, because no process could respond.
#pragma once

#include <string>
#include <vector>

#include "cluster/log.hpp"
#include "cluster/result.hpp"
#include "local_cluster.hpp"
#include "process.hpp"

namespace cluster::app {

// Returns the address from the master's own directory, else the one that `up` recorded.
Endpoint stored_endpoint_of(const LocalCluster&, const LocalDaemon& master);
// Writes new addresses of members to a master's directory.
Result<void> store_endpoints(const std::string& master_directory, const std::vector<Peer>& moved);
// Returns the names of the secrets in the longest log of the masters.
Result<std::vector<std::string>> secrets_on_disk(const LocalCluster&);

// Returns the id of the agent of an enrolled node, or "" if it has none.
std::string stored_agent_of(const std::string& node_directory);
// Returns the running supervisors of this agent's tasks.
std::vector<Process> supervisors_of(const std::string& agent_directory, bool is_copied);
// Tells a supervisor to kill its task and exit.
void destroy_task(const Process& supervisor);
// Removes the proxy and the packet filter's rules of an agent whose tasks have ended.
void remove_service_routes(const std::string& agent_directory);
// Ends the HAProxy that a killed ingress has left.
void stop_ingress_proxy(const std::string& ingress_directory);

// Also deletes directories that tasks have left without permissions. False if something is left.
bool remove_daemon_files(const std::string& path);

}  // namespace cluster::app
