// An agent's access to the router of agentlib/network/router_handle.hpp. Every call blocks.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "agentlib/network/router_handle.hpp"
#include "base/files/owned_file.hpp"
#include "cluster/result.hpp"

namespace cluster::proxy {

struct RootlessRouter {
  std::unique_ptr<agentlib::RouterHandle> handle{};
  agentlib::OwnedFile netfilter{};     // A netlink socket in its namespace.
  std::vector<std::string> wrapper{};  // Runs the program that is appended to it there.
};

// Joins the router of the directory, or creates it. `supervisor` is `AgentOptions::supervisor`.
Result<RootlessRouter> open_rootless_router(const std::string& directory,
                                            const std::string& supervisor);

}  // namespace cluster::proxy
