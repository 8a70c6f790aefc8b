// Lets any master reach the one that relays an exec command. The sender stores a request beside the
// command's record, and the relaying master acknowledges it by deleting it.
#pragma once

#include <optional>
#include <stop_token>
#include <string>

#include "adapters/docker/common/request.hpp"

namespace cluster::docker {

inline std::string exec_key(const std::string& id) { return "execs/" + id; }

// Has the terminal resized if a size is given. Returns false if no master relays the command.
Result<bool> reach_exec(const Scope&, const std::string& id, std::optional<TerminalSize> = {});
// Serves such requests. After `stop`, it returns at the next change of the command's record.
void serve_exec_requests(const Scope&, const std::string& id, const ExecSession&,
                         const std::stop_token& stop);

}  // namespace cluster::docker
