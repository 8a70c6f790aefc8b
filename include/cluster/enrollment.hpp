// How a machine or a user gets certificates from the cluster's own CA, which then renew themselves.
//
//   auto runtime = Runtime::threads();  // Without `security`: the node supplies it.
//   Node::open(runtime, {.directory = "data",
//                        .enrollment = {.secret = secret, .peers = "a:7400,b:7400,c:7400"}});
//
// All copies of a program can run that call: the first three vote, and the others only work. With
// tokens, you decide what each machine becomes:
//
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

#include <stop_token>
#include <string>
#include <vector>

#include "cluster/types.hpp"

namespace cluster {

// Set one of `create`, `token`, `adopt` and `secret`.
struct Enrollment {
  // Creates a CA, a secrets key and a cluster of one master that enforces permissions. In a
  // directory that was restored from a backup, it continues with the backup's CA.
  bool create = false;
  std::string token{};  // Joins with this token from `AuthorityApi::create_join_token`.
  // Takes over the identity in this folder (cert.pem, key.pem, ca.pem). It is renewed once the
  // cluster has its CA: see `AuthorityApi::import_existing`.
  std::string adopt{};
  // Nodes only: founds a cluster with the `peers` that have this secret (cluster/secret.hpp), or
  // joins theirs. A copy becomes a member while `MemberPolicy::voters` leaves room, and otherwise
  // only works. Members admit copies by the secret with which they were started.
  std::string secret{};
  // The same for all copies, as in `Discovery::parse`. A new cluster waits for a copy at each
  // address, and those at the lowest ones become its voters.
  std::string peers{};
  std::string space{};  // The namespace of the copies that only work. The leader's value counts.

  // Where the others reach a master, or a copy that only works. A node's default is its `listen`.
  // If the host is empty or a wildcard, it takes the address from which the cluster sees it.
  Endpoint advertise{};
  // Further DNS names and addresses for HTTPS clients. An agent gets those that it can prove.
  std::vector<std::string> hosts{};
  std::vector<Endpoint> masters{};  // For `adopt`. A node supplies those that it knows.
  // For `create` and `adopt`: the secrets key to copy. A restored directory needs that of its
  // backup.
  std::string secrets_key_file{};
  Duration certificate_lifetime{};  // For `create`: see `AuthoritySettings`.
  Duration timeout{};               // 0: 8 seconds, or 10 minutes with a `secret`.
  std::stop_token cancel{};         // Ends the wait for the `peers`.

  explicit operator bool() const {
    return create || !token.empty() || !adopt.empty() || !secret.empty() || !peers.empty();
  }
};

}  // namespace cluster
