// `cluster node`: runs the master and the agent of a machine that `create` or `join` has set up.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "cli.hpp"
#include "daemons/agent_settings.hpp"
#include "daemons/daemon.hpp"
#include "daemons/ingress_settings.hpp"
#include "daemons/login.hpp"
#include "machine_directory.hpp"

namespace cluster::app {

struct MachineSettings {
  static constexpr std::uint64_t by_disk_size = UINT64_MAX;

  std::string advertise;
  std::string listen;  // Empty: all addresses.
  std::uint16_t port = 7001;
  std::uint16_t agent_port = 7002;
  std::uint16_t http_port = 5050;
  bool no_agent = false;
  std::uint32_t voters = 3;
  Duration agent_timeout = std::chrono::seconds(15);
  std::uint64_t log_reserve = by_disk_size;
  ClusterSizeLimits size_limits;
  AgentSettings agent;
  bool runs_ingress = false;
  IngressSettings ingress{.prefix = "--ingress-"};
  LoginOptions login;
  DaemonOptions daemon;
};

void add_machine_settings(CliCommand, MachineSettings&);
Result<MachineSettings> parse_machine_settings(const MachineDirectory&,
                                               std::vector<std::string> words);
// Returns the stored options, of which those with the name of a given one are replaced. An empty
// value restores the default.
std::vector<std::string> merge_options(std::vector<std::string> stored,
                                       const std::vector<std::string>& given);

// Finds invalid settings, and optionally ports that are in use, before a token is spent.
Result<void> check_machine_settings(const MachineSettings&, bool is_master, bool checks_ports);
Result<void> check_machine_ingress(const MachineDirectory&, const MachineSettings&);

// Runs the node until it is stopped, and returns the exit code.
int run_machine(MachineDirectory&, MachineSettings);

}  // namespace cluster::app
