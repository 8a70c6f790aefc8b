// Decides which of the addresses that members announce for themselves become their endpoints. An
// option can stay in a configuration file for years, so the log remembers the endpoints that each
// member has left. See docs/PROTOCOL.md, "Addresses".
#pragma once

#include <optional>
#include <vector>

#include "replog/protocol/configuration.hpp"
#include "replog/protocol/messages.hpp"

namespace cluster::replog {

// Sets the endpoint as a caller's change does, and remembers the one that it replaces.
void move_member(Member&, const Endpoint& to);

// Returns whether recording `address` would undo a later move.
bool is_outdated_address(const Member&, const Endpoint& address, bool listens_there);

// Returns the members at their announced addresses; none if that changes nothing. A member waits
// while another one keeps its new address.
std::optional<Configuration> with_announced_addresses(const Configuration&,
                                                      std::vector<const MemberProfile*> announced);

}  // namespace cluster::replog
