// HTTP requests of the agent itself.
#pragma once

#include <string>
#include <vector>

#include "cluster/resources.hpp"
#include "runtime/net/web_request.hpp"

namespace cluster::agentlib {

// Returns a request that trusts the authorities which the environment names, as the programs do
// that the agent runs (SSL_CERT_FILE, SSL_CERT_DIR).
net::WebRequest request_for(std::string url);

// Keeps the request from connecting to these CIDR blocks.
void block_ranges(net::WebRequest& request, const std::vector<std::string>& ranges);

// Also blocks the addresses that only this machine reaches: loopback, except for the agent's proxy,
// and the addresses of services. At its other addresses it blocks `task_ports`.
void block_ranges_and_machine(net::WebRequest& request, const std::vector<std::string>& ranges,
                              const Ranges& task_ports = {});
// Adds to either function the random ports (api/model/host_ports.hpp) of the addresses in the file.
void block_random_ports(net::WebRequest&, const std::string& hosts_file);

}  // namespace cluster::agentlib
