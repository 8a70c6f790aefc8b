// Helps a program prepare its `NodeOptions` as `cluster master` and `cluster agent` do. Link
// `cluster::node`.
#pragma once

#include <cstddef>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "cluster/resources.hpp"
#include "cluster/result.hpp"

namespace cluster {

struct AgentOptions;
struct NodeOptions;

// The values for `AgentOptions::resources` and `AgentOptions::reserved`.
struct OfferedResources {
  Resources unreserved{};
  std::map<std::string, Resources> reserved{};  // By role.
  std::set<std::string> names{};                // All that are listed, also with an amount of 0.

  // Parses "cpus(eng):4;cpus:8;mem:2GiB", or the JSON array that Mesos' agents take. Errors are
  // `invalid_argument` and say where.
  static Result<OfferedResources> parse(const std::string& text);
};

struct OfferOptions {
  // Default: true, unless that changes the offer of an agent whose directory has never detected.
  std::optional<bool> detects{};
  bool is_dry_run =
      false;  // Neither creates the directory, nor notes in it that the agent detects.
};

// Sets the agent's `resources` and `reserved` as `--resources` does: the cpus, mem, disk, gpus and
// ports that `text` lists for no role are those of the machine. Set `directory` and the options for
// GPUs first. Returns a warning if an existing agent keeps its offer instead, else "".
Result<std::string> offer_resources(AgentOptions& agent, const std::string& text,
                                    const OfferOptions& options = {});

// Describes the contents of `NodeOptions::directory`.
struct NodeDirectory {
  bool is_new =
      true;  // No node has joined or begun to form a cluster here, so it needs a `formation`.
  bool is_copy = false;  // It was copied from another member's directory.
  std::size_t founders =
      0;  // How many nodes this one has formed its cluster with, itself included.

  // Neither locks nor changes the directory, so its node may be running. A missing one is new.
  static Result<NodeDirectory> inspect(const std::string& path);
  // Stores `cluster`, `self` and `members` of the node's `log` in its directory, and starts
  // nothing. Call it once, at installation: the node then opens without them, so that a lost disk
  // is an error. Fails with `already_exists` if this founder has had a directory before.
  static Result<void> found(const NodeOptions&);
};

// Returns the path of the socket that a node opens in its directory.
std::string node_socket_in(const std::string& directory);

// Moves this process from a login session, whose cgroup belongs to root, into a new scope of the
// user's systemd ("myapp-123.scope"), so that a rootless agent can enforce limits. Call it before
// the agent starts. Does nothing for root, without systemd, or outside of a login session.
Result<void> enter_user_scope(const std::string& scope);

}  // namespace cluster
