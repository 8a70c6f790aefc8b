// Says what an agent lets tasks with `TaskSettings::confined` see and reach
// (docs/concepts/confined-tasks.md).
#pragma once

#include <string>
#include <vector>

namespace cluster {

struct ConfinementOptions {
  // Tasks without an image can read these absolute paths, besides /usr, /etc, /opt and the like.
  std::vector<std::string> visible_paths{};
  // They never see these files and directories, nor those of the agent and its node.
  std::vector<std::string> hidden_paths{};
  // They find this program as `cluster` in their PATH. Empty: they only find an installed one.
  std::string program{};
  // No confined task reaches these IPv4 and IPv6 addresses or CIDR blocks, except at the DNS port.
  // The default covers the metadata services of clouds.
  std::vector<std::string> blocked_ranges{
      "169.254.0.0/16", "100.100.100.200",     "168.63.129.16",  "fd00:ec2::/32",
      "fd20:ce::254",   "fd00:a9fe:a9fe::/48", "fe80::a9fe:a9fe"};
};

}  // namespace cluster
