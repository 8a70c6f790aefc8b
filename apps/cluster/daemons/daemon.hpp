// Code that the daemons share: their log, their signals, and running the node.
#pragma once

#include <functional>
#include <string>

#include "cli.hpp"
#include "cluster/dns_server.hpp"
#include "cluster/node_settings.hpp"
#include "security.hpp"

namespace cluster::app {

inline constexpr std::uint32_t masters_max = 9;
inline constexpr Duration agent_timeout_min = std::chrono::milliseconds(200);

struct DaemonOptions {
  SecurityOptions security;
  bool adopts = false;
  // Runs once the node is open. An error ends the daemon.
  std::function<Result<void>()> on_open;
};

// Adds the options of `add_security`, and --adopt.
void add_daemon_security(CliCommand, DaemonOptions&);
// Lets the daemon use the identity in its directory, if there is one. --adopt creates it first.
Result<void> use_identity(const std::string& directory, Enrollment adoption, DaemonOptions&);

void add_log_level(CliCommand, std::string& level);
// `listen` is HOST:PORT, and replaces the address in the options.
Result<DnsServer> start_dns(const Client&, const std::string& listen, DnsServerOptions = {});

// `run_daemon` returns this if the master stopped on a full disk, its agent continued, and there is
// free space again. The caller then runs the node again.
inline constexpr int daemon_must_reopen = -1;

// Runs a node until it fails, gets SIGTERM or SIGINT, or an operator stops it. Returns the exit
// code.
int run_daemon(const ConfiguredNode&, const DaemonOptions&);

}  // namespace cluster::app
