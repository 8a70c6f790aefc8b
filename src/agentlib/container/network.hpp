// Chooses the CNI plugins that connect a task's own network.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "agentlib/container/network_plugins.hpp"
#include "agentlib/container/plan.hpp"
#include "cluster/resources.hpp"
#include "cluster/result.hpp"
#include "cluster/task_settings.hpp"

namespace cluster::agentlib {

inline constexpr const char* cni_config_directory = "/etc/cni/net.d";

// The agent's options for private networks.
struct NetworkContext {
  std::string directory{};  // See `network_directory`.
  std::string bridge_range = task_subnet;
  std::uint32_t mtu = 0;       // 0: the plugin's default.
  std::string host_address{};  // Without root, mapped ports are open only here; empty: everywhere.
  std::string hostname{};      // Others reach the machine by this name.
  bool is_isolating = true;    // False: the operator has switched the task network off.
};

// Returns the plugins for the mode `cni`, or else those of `bridge`. The nth port mapping gets the
// nth port of `resources`. Fails with `unsupported` if this machine lacks the network or a plugin.
Result<std::vector<NetworkPlugin>> network_plugins(const NetworkSettings& network,
                                                   const Resources& resources,
                                                   const NetworkContext& = {});

// Returns the plugin for the mode `bridge` on an agent that is not root. Fails with `unsupported`
// if this machine lacks something for it.
Result<std::vector<NetworkPlugin>> user_network_plugins(const NetworkSettings& network,
                                                        const Resources& resources,
                                                        const NetworkContext& = {});

// Returns a top-level value of the configuration as JSON; empty: it has none.
std::string_view plugin_setting(const NetworkPlugin&, std::string_view name);

// Returns the directories with plugins, separated by ':': those of the agent's variable CNI_PATH,
// and the usual ones.
std::string plugin_path();

// Returns a name for a task's network that is unique on this machine.
std::string network_id_of(std::string_view sandbox);

// Returns the plugins of a network in a CNI configuration list, as JSON objects that are complete
// by themselves. Empty: `json` is malformed, or the network has another name.
struct PluginConfig {
  std::string type;
  std::string config;
};
std::vector<PluginConfig> plugins_in(std::string_view json, std::string_view network);

}  // namespace cluster::agentlib
