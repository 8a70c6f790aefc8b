// Answers requests of tools for the files in this agent's sandboxes (api/wire/file_messages.hpp).
// Node thread only; files are read on the disk thread.
#pragma once

#include <functional>
#include <string>

#include "api/wire/admin_body.hpp"
#include "cluster/result.hpp"
#include "runtime/host.hpp"

namespace cluster::agentlib {

// Returns false if the request is none of these. Otherwise it calls `answer` once, on the node
// thread, but never inside this call. `directory` is that of the agent.
bool serve_files(runtime::Host&, const std::string& directory, const wire::AdminBody& request,
                 const std::function<void(Result<wire::AdminBody>)>& answer);

}  // namespace cluster::agentlib
