// Restores the iptables rules that CNI plugins made for running tasks, after a firewall reload has
// removed them. The rules get their original names, so the plugins remove them at the task's end.
#pragma once

#include <cstddef>
#include <string>

namespace cluster::agentlib {

struct CniRepair {
  std::size_t repaired = 0;  // Tasks whose rules were missing.
  bool is_complete = true;   // False: call it again.
  std::string problem{};
};
// Blocks. Only root may call it.
CniRepair repair_cni_rules(const std::string& agent_directory);

}  // namespace cluster::agentlib
