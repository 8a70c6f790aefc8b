// Code that the daemons share: their log, their signals, and running the node.
#pragma once

#include <string>

#include "cli.hpp"
#include "cluster/dns_server.hpp"
#include "cluster/node.hpp"
#include "security.hpp"

namespace cluster::app {

inline constexpr std::uint32_t masters_max = 9;
inline constexpr Duration agent_timeout_min = std::chrono::milliseconds(200);

struct DaemonOptions {
  std::string log_level = "info";
  SecurityOptions security;
  std::string dns;  // HOST:PORT of the DNS server; empty: none.
};

void add_log_level(CliCommand, std::string& level);
// Adds the option with which a master or an agent answers DNS questions.
void add_dns_option(CliCommand, std::string& listen);
// `listen` is HOST:PORT, and replaces the address in the options.
Result<DnsServer> start_dns(const Client&, const std::string& listen, DnsServerOptions = {});

// Runs a node until it fails, gets SIGTERM or SIGINT, or an operator stops it. Returns the exit
// code.
int run_daemon(NodeOptions, const DaemonOptions&);

}  // namespace cluster::app
