// Maps the ids of containers to the subordinate ids of a rootless agent (ADR 0048).
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "agentlib/container/plan.hpp"
#include "agentlib/container/users.hpp"
#include "cluster/task_settings.hpp"

namespace cluster::agentlib {

// The user and the group of a container that are the agent's own on the machine.
struct KeptIds {
  std::uint32_t user = 0;
  std::uint32_t group = 0;
  friend bool operator==(const KeptIds&, const KeptIds&) = default;
};

// `available` is a list of `SubordinateIds` in all of these.

// Returns the id of the machine that owns the files of an image's `id`.
std::uint32_t rootless_owner(const std::vector<IdRange>& available, std::uint64_t id,
                             std::uint32_t kept = 0);

// Returns the map of a user namespace in which `kept` and `needed` have their own numbers, however
// high. The agent's own id comes first, because the supervisor sets the container up as that one.
std::vector<IdRange> map_rootless_ids(const std::vector<IdRange>& available, std::uint32_t kept,
                                      std::vector<std::uint32_t> needed);

// Sets the maps of a container that runs as `user`, also if there are no subordinate ids.
void plan_rootless_ids(ContainerPlan& plan, const TaskSettings& settings, const TaskUser& user,
                       KeptIds kept);

// Gives the files in a sandbox to a subordinate id, and lets it create more. The directory and the
// output files stay with the agent's user, as whom the supervisor writes. Returns 0 or an errno.
int share_sandbox(const std::string& sandbox, std::uint32_t user, std::uint32_t group);

}  // namespace cluster::agentlib
