// How a machine or a user gets certificates from the cluster's own CA, which then renew themselves.
//
//   auto runtime = Runtime::threads();  // Without `security`: the node supplies it.
//   auto first = Node::open(runtime, {.directory = "data", .listen = {"10.0.0.1", 7400},
//                                     .enrollment = {.create = true}}).value();
//   auto authority = first.client().authority_api();
//   auto token = authority.create_join_token({.kind = IdentityKind::master}).get().value();
//
//   // On the next machine:
//   Node::open(runtime, {.directory = "data", .listen = {"10.0.0.2", 7400},
//                        .enrollment = {.token = token.token}});
//
// An enrolled directory keeps its identity, so a program may pass the same options at every start,
// or none. cluster/credentials.hpp enrolls without a node.
#pragma once

#include <chrono>
#include <string>
#include <vector>

#include "cluster/types.hpp"

namespace cluster {

// Set one of `create`, `token` and `adopt`.
struct Enrollment {
  // Creates a CA, a secrets key and a cluster of one master that enforces permissions. In a
  // directory that was restored from a backup, it continues with the backup's CA.
  bool create = false;
  std::string token{};  // Joins with this token from `AuthorityApi::create_join_token`.
  // Takes over the identity in this folder (cert.pem, key.pem, ca.pem). It is renewed once the
  // cluster has its CA: see `AuthorityApi::import_existing`.
  std::string adopt{};

  // Masters only: where the others reach this one. A node's default is its `listen`. If the host is
  // empty or a wildcard, a joining master takes the address from which the cluster sees it.
  Endpoint advertise{};
  // Further DNS names and addresses for HTTPS clients. An agent gets those that it can prove.
  std::vector<std::string> hosts{};
  std::vector<Endpoint> masters{};  // For `adopt`. A node supplies those that it knows.
  // For `create` and `adopt`: the secrets key to copy. A restored directory needs that of its
  // backup.
  std::string secrets_key_file{};
  Duration certificate_lifetime{};  // For `create`: see `AuthoritySettings`.
  Duration timeout = std::chrono::seconds(8);

  explicit operator bool() const { return create || !token.empty() || !adopt.empty(); }
};

}  // namespace cluster
