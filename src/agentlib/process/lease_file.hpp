// The file through which an agent passes its lease (api/model/fencing.hpp) to the supervisors.
//
// The supervisor uses this too, so it depends only on the standard library and the system.
#pragma once

#include <optional>
#include <string>

#include "api/model/fencing.hpp"

namespace cluster::agentlib {

inline constexpr const char* lease_file = "lease";  // In the agent's directory.

// A task of the host that ends with its agent may have a lease of its own. This label then names a
// file in this directory of the agent, which the next agent empties.
inline constexpr const char* own_lease_label = "cluster.lease";
inline constexpr const char* own_leases_directory = "leases";

Time time_since_boot();  // The clock of leases.

// Returns nothing if the file is missing or damaged. A lease of an earlier boot has expired.
std::optional<VolumeLease> read_lease(const std::string& path);
// The same for a reader that knows no earlier lease: a missing file means that there is no
// fencing, and a damaged one that the lease has expired.
VolumeLease read_first_lease(const std::string& path);

// Returns the contents of a lease's file, which always have the same size.
std::string lease_file_text(const VolumeLease&);
// Returns 0 or an errno.
int write_lease(const std::string& directory, const VolumeLease&);

}  // namespace cluster::agentlib
