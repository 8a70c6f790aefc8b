// Decides which requests to an agent belong in the audit trail, and describes them.
#pragma once

#include <string>
#include <vector>

#include "api/model/access.hpp"
#include "api/wire/admin_body.hpp"

namespace cluster::agentlib {

// Returns a short ASCII text for each change in the request. Reads, later messages of a session,
// and the routine work of masters and agents have none. New kinds of changes get their own name.
std::vector<std::string> audit_texts(const Caller&, const wire::AdminBody& request);

// Returns such a text for a command, or for other words.
std::string audit_text(const std::vector<std::string>& words);

}  // namespace cluster::agentlib
