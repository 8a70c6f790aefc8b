// Helps a program prepare its `NodeOptions` as `cluster master` and `cluster agent` do. Link
// `cluster::node`.
#pragma once

#include <cstddef>
#include <map>
#include <string>

#include "cluster/resources.hpp"
#include "cluster/result.hpp"

namespace cluster {

// The values for `AgentOptions::resources` and `AgentOptions::reserved`.
struct OfferedResources {
  Resources unreserved{};
  std::map<std::string, Resources> reserved{};  // By role.

  // Parses "cpus(eng):4;cpus:8;mem:2GiB", or the JSON array that Mesos' agents take. Errors are
  // `invalid_argument` and say where.
  static Result<OfferedResources> parse(const std::string& text);
};

// Describes the contents of `NodeOptions::directory`.
struct NodeDirectory {
  bool is_new =
      true;  // No node has joined or begun to form a cluster here, so it needs a `formation`.
  bool is_copy = false;  // It was copied from another member's directory.
  std::size_t founders =
      0;  // How many nodes this one has formed its cluster with, itself included.

  // Neither locks nor changes the directory, so its node may be running. A missing one is new.
  static Result<NodeDirectory> inspect(const std::string& path);
};

// Returns the path of the socket that a node opens in its directory.
std::string node_socket_in(const std::string& directory);

// Moves this process from a login session, whose cgroup belongs to root, into a new scope of the
// user's systemd ("myapp-123.scope"), so that a rootless agent can enforce limits. Call it before
// the agent starts. Does nothing for root, without systemd, or outside of a login session.
Result<void> enter_user_scope(const std::string& scope);

}  // namespace cluster
