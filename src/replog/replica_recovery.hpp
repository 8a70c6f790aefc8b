// Makes a surviving replica the only member of its log, for `Log` and `LogHost`.
#pragma once

#include <cstdint>
#include <vector>

#include "replog/opened_log.hpp"

namespace cluster::replog {

// A restore or recovery skips up to this many further rounds at random. Two successors of one log
// then have different terms, by which each refuses the other's state.
inline constexpr std::uint64_t rounds_drawn = 1u << 16;

// Returns the endpoint at which newcomers will look for a restored or recovered replica. `former`
// is the one that its old members knew, if any.
Result<Endpoint> advertised_endpoint(const LogOptions&, const Endpoint& listen,
                                     const Endpoint& former = {});

// The caller must commit the changes together. Fails if the replica lacks data.
Result<std::vector<Change>> changes_to_recover(const OpenedLog&, const LogOptions&,
                                               const Endpoint& listen, std::uint64_t incarnation,
                                               FoundingId, WallTime now);

}  // namespace cluster::replog
