// Code that the daemons share: their log, their signals, and running the node.
#pragma once

#include <functional>
#include <string>

#include "cli.hpp"
#include "cluster/dns_server.hpp"
#include "cluster/node.hpp"
#include "security.hpp"

namespace cluster::app {

inline constexpr std::uint32_t masters_max = 9;
inline constexpr Duration agent_timeout_min = std::chrono::milliseconds(200);
inline constexpr Duration master_election_timeout = std::chrono::milliseconds(600);
// At this rate, a new master gets the state of a million tasks within seconds.
inline constexpr std::uint64_t master_catch_up_rate = 128u << 20;

struct DaemonOptions {
  std::string log_level = "info";
  SecurityOptions security;
  std::string dns;  // HOST:PORT of the DNS server; empty: none.
  bool adopts = false;
  // Runs once the node is open. An error ends the daemon.
  std::function<Result<void>()> on_open;
};

// Adds the options of `add_security`, and --adopt.
void add_daemon_security(CliCommand, DaemonOptions&);
// Lets the daemon use the identity in its directory, if there is one. --adopt creates it first.
Result<void> use_identity(const std::string& directory, Enrollment adoption, DaemonOptions&);

void add_log_level(CliCommand, std::string& level);
// Adds the option with which a master or an agent answers DNS queries.
void add_dns_option(CliCommand, std::string& listen);
// `listen` is HOST:PORT, and replaces the address in the options.
Result<DnsServer> start_dns(const Client&, const std::string& listen, DnsServerOptions = {});

void add_log_reserve(CliCommand, std::uint64_t& bytes, const std::string& default_text);
void add_size_limits(CliCommand, ClusterSizeLimits&);

// `run_daemon` returns this if the master stopped on a full disk, its agent continued, and there is
// free space again. The caller then runs the node again.
inline constexpr int daemon_must_reopen = -1;

// Runs a node until it fails, gets SIGTERM or SIGINT, or an operator stops it. Returns the exit
// code.
int run_daemon(NodeOptions, const DaemonOptions&);

}  // namespace cluster::app
