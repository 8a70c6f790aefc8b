// Computes the result of a change of the members, and refuses changes that are never valid.
#pragma once

#include <optional>
#include <vector>

#include "base/random.hpp"
#include "replog/protocol/configuration.hpp"

namespace cluster::replog {

// Applies all edits or none. `secrets` generates the secrets of the newcomers' join tokens. Fails
// with `invalid_argument`; the context says which edit is wrong and why. Only if the log
// `is_hosted` may a newcomer have another id than the next one.
Result<Configuration> changed(const Configuration& present, const std::vector<MemberEdit>& edits,
                              Random& secrets, bool is_hosted = false);

// Lets a newcomer join with its directory if its token has the right secret; returns nothing if no
// such newcomer is expected. Its endpoint becomes `endpoint` if that names a host and no other
// member has it.
std::optional<Configuration> joined(const Configuration& present, NodeId newcomer,
                                    std::uint64_t incarnation, std::uint64_t secret,
                                    const Endpoint& endpoint);

}  // namespace cluster::replog
