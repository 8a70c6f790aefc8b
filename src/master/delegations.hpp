// Tokens with which a master asks agents on behalf of a caller, such as a client of its HTTP API.
//
// An agent passes the token to the leader, which checks and audits the request as the caller's
// (parts/access.hpp). Nothing else accepts these tokens, so they are of no use to an agent at a
// master. Node thread only.
#pragma once

#include <map>
#include <string>

#include "api/model/access.hpp"

namespace cluster::master {

// Maps each token to its caller, whose own token is verified again at each use.
using Delegations = std::map<std::string, Caller>;

}  // namespace cluster::master
