// The clusters that a user has logged in to. Each context is a directory of `Credentials` below
// ~/.config/cluster/contexts.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "cluster/credentials.hpp"
#include "cluster/result.hpp"

namespace cluster::app {

// This context always exists. It stands for the cluster of `up`, else this machine's node.
inline constexpr std::string_view local_context = "local";

// Fails if no saved context can have this name.
Result<std::string> context_directory(const std::string& name);
Result<Credentials> open_context(const std::string& name);
std::vector<std::string> saved_contexts();  // Sorted.

std::string current_context();  // The choice of `context use`.
Result<void> set_current_context(std::string_view name);
// Returns the context of a command without options: the environment precedes the current one.
std::string default_context();

// Returns where `create` and `join` keep this machine's node by default.
std::string default_node_directory();

}  // namespace cluster::app
