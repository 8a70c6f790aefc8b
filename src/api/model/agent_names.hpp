// Adds host names to the ids of agents in texts for people.
#pragma once

#include <functional>
#include <string>

namespace cluster {

// Returns "" for an unknown agent.
using HostOfAgent = std::function<std::string(const std::string& id)>;

// Turns the first "agent-1f0c" of each agent into "agent-1f0c (web-7)". Paths, and commands between
// backticks, stay as they are.
void add_host_names(std::string& text, const HostOfAgent&);

}  // namespace cluster
