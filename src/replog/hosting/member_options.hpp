// Interprets the options by which a member describes itself and finds members that have moved.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "cluster/log.hpp"
#include "replog/protocol/configuration.hpp"
#include "replog/protocol/messages.hpp"

namespace cluster::replog {

Result<void> check_member_options(const LogOptions&);
// Errors call the list `option`.
Result<void> check_addresses(const std::string& option, const std::vector<Peer>&);

std::optional<Endpoint> address_in(const std::vector<Peer>&, NodeId);
// Removes this member's own entry, with a warning, if its stored members show that it is stale.
void drop_stale_address(std::vector<Peer>& addresses, NodeId self, const Endpoint& listen,
                        const Configuration&, const Logger&);

MemberProfile profile_from(const LogOptions&);

}  // namespace cluster::replog
