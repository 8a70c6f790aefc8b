// The ids that /etc/subuid and /etc/subgid, or a name service, delegate to a user (ADR 0048).
//
// The supervisor uses this too, so it depends only on the standard library and the system.
#pragma once

#include <sys/types.h>

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "agentlib/container/plan.hpp"

namespace cluster::agentlib {

struct SubordinateIds {
  // Id 0 is the user's own. The subordinate ids follow without gaps.
  std::vector<IdRange> users{};
  std::vector<IdRange> groups{};
  std::string missing{};  // Why there are none, with the remedy. Empty for root, who needs none.
  // Descriptors of two user namespaces with all these ids, or -1. The user's own ids keep their
  // numbers in both. So do the others in the first, while the second shows them with the numbers
  // that a root agent uses, which are the same on every machine.
  int machine_namespace = -1;
  int portable_namespace = -1;
};

// The first call of a process reads the ranges and tries them, which takes some milliseconds.
const SubordinateIds& subordinate_ids();
inline bool has_subordinate_ids() { return subordinate_ids().machine_namespace >= 0; }

struct IdAccount {
  std::string name{};
  std::uint32_t user = 0;    // Lines of both files name the user, by name or by this number.
  std::uint32_t own_id = 0;  // The user's own uid or gid.
};
// Returns ranges as in `SubordinateIds`. Skips malformed lines, and ranges that repeat an id.
std::vector<IdRange> parse_subordinate_ids(std::string_view text, const IdAccount& account);

// Returns the service that the text of nsswitch.conf names instead of the files, or "".
std::string subordinate_id_service(std::string_view nsswitch);
// Converts the lines of getsubids, "0: ann 100000 65536", to those of /etc/subuid.
std::string subordinate_file_of(std::string_view listing);

// Maps the ids of a process's new user namespace with newuidmap and newgidmap. Returns what went
// wrong, or "".
std::string map_subordinate_ids(pid_t process, const std::vector<IdRange>& users,
                                const std::vector<IdRange>& groups);

}  // namespace cluster::agentlib
