// Interprets the options that say how an empty directory becomes a member.
#pragma once

#include <string>
#include <vector>

#include "cluster/log.hpp"
#include "replog/protocol/configuration.hpp"
#include "replog/protocol/formation.hpp"
#include "replog/storage/store.hpp"

namespace cluster::replog {

// Checks these options, and sets `cluster` and `self` from the join token.
Result<void> complete_founding(LogOptions&);

Result<void> check_can_found(const LogOptions&);
Error already_founded_error(const std::string& what);

Founding founding_of(const LogOptions&);

// The peers to connect to before this member has joined: founders by their ids, members named in a
// token by placeholder ids that no member can have.
std::vector<Peer> peers_before_forming(const LogOptions&);
std::vector<Peer> peers_of(const Configuration&);

// Returns the address of this member from the options or the configuration. Fails with
// `invalid_argument` if neither says.
Result<Endpoint> listening_endpoint(const LogOptions&, const Identity&, const Configuration&);

// Fails if the options contradict what the directory holds.
Result<void> check_membership(const LogOptions&, const Identity&, const Configuration&);

}  // namespace cluster::replog
