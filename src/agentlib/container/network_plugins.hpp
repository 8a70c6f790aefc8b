// Runs the CNI plugins of a plan, as the specification of the Container Network Interface says.
//
// The supervisor uses this too, so it depends only on the standard library and the system.
#pragma once

#include <string>

#include "agentlib/container/plan.hpp"

namespace cluster::agentlib {

// The bridge of the mode `bridge`. It exists while tasks use it.
inline constexpr const char* task_bridge = "cluster0";
inline constexpr const char* task_subnet = "10.87.0.0/16";  // The default range.

// Without root, this program is the only plugin of the mode `bridge`. It is none of CNI, and its
// configuration has a request for its socket on each line.
inline constexpr const char* user_network_program = "slirp4netns";
bool is_user_network(const ContainerPlan& plan);

// This program is the only plugin of a task on the task network (agentlib/network/task_link.hpp).
// Without root it follows the former.
inline constexpr const char* veth_program = "ip";
bool is_veth_network(const ContainerPlan& plan);

bool uses_cni(const ContainerPlan& plan);  // True if it has plugins other than these two.

// A file in the run directory: what the plugins answered, as JSON.
inline constexpr const char* network_file = "network";

// A file in the run directory: when the plugins began and ended, in milliseconds since 1970.
inline constexpr const char* network_times_file = "network_times";

// Connects a network namespace, which `path` names. On failure `why` says what the plugin said.
bool add_network(const ContainerPlan& plan, const std::string& path, std::string& result,
                 std::string& why);

// Runs a plugin that only adds rules once more. `result` is that of `add_network`.
bool add_again(const ContainerPlan& plan, const NetworkPlugin& plugin, const std::string& path,
               const std::string& result, std::string& why);

// Removes what `add_network` has made, also parts of it, and the bridge after its last task.
// `result` is what it returned; some plugins know only by this what to remove. The path is empty
// for a namespace that is gone.
void remove_network(const ContainerPlan& plan, const std::string& path, const std::string& result);

// Returns the network's name from the configuration of its plugins.
std::string network_name(const ContainerPlan& plan);

// Returns the task's address from the plugins' answer: "10.87.0.5". Empty: it has none.
std::string address_in(const std::string& result);
std::string subnet_address_in(const std::string& result);  // "10.87.0.5/16"

}  // namespace cluster::agentlib
