// Runs a short program of the machine to its end: a network plugin, or iptables.
//
// The supervisor uses this too, so it depends only on the standard library and the system.
#pragma once

#include <string>
#include <vector>

namespace cluster::agentlib {

struct Tool {
  std::string program;  // Its path.
  std::vector<std::string> arguments{};
  std::vector<std::string> environment{};  // "NAME=value"; it also gets a PATH.
  std::string input{};                     // It must read this before it writes.
  bool has_errors = false;                 // Its output includes stderr.
};

// Returns false if the program failed. `output` is what it wrote, or says why it did not run.
bool run_tool(const Tool& tool, std::string& output);

}  // namespace cluster::agentlib
