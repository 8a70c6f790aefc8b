// The options that describe how a machine runs tasks, for `agent`, `create` and `join`.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "cli.hpp"
#include "cluster/agent.hpp"

namespace cluster::app {

struct AgentSettings {
  std::string hostname;
  std::string resources;
  std::string supervisor;
  std::uint64_t output_bytes_max = AgentOptions{}.output_bytes_max;
  std::uint32_t output_files = AgentOptions{}.output_files;
  std::uint32_t sandboxes_max = AgentOptions{}.sandboxes_max;
  Duration sandbox_age_max = AgentOptions{}.sandbox_age_max;
  std::uint64_t log_bytes_max = AgentOptions{}.log_bytes_max;
  Duration log_age_max = AgentOptions{}.log_age_max;
  std::vector<std::string> cdi_directories;
  std::vector<std::string> attributes;  // NAME=VALUE
  bool offer_unused = false;
  bool no_reclaim = false;
  Duration reclaim_after = AgentOptions().reclaim_after;
  std::string registry = AgentOptions{}.registry;
  std::string registry_auth_file;
  std::vector<std::string> insecure_registries;
  std::vector<std::string> host_paths;
  std::vector<std::string> csi_plugins;
  std::uint64_t image_bytes_max = AgentOptions{}.image_bytes_max;
  std::uint64_t download_bytes_max = AgentOptions{}.download_bytes_max;
  bool cached_images_on_auth_error = false;
  bool no_cgroups = false;
  bool no_cpu_quota = false;
  std::string service_addresses;
  TaskNetworkOptions network;
  std::vector<std::string> confined_paths;
  std::vector<std::string> blocked_ranges;
};

void add_agent_settings(CliCommand, AgentSettings&);

// The caller sets the directory and the addresses.
Result<AgentOptions> agent_options_of(const AgentSettings&);

}  // namespace cluster::app
