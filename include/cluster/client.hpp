// `Client` manages a cluster: it deploys services, runs jobs, reads their logs, and does whatever
// else the command line does. docs/client.md is its guide.
//
//   auto client = node.client();  // Or `Client::connect`, in a program that is no member.
//   auto deployment = client.deploy(JobSpec::parse(text).value()).get().value();
//   client.wait(deployment).get().value();
//   client.scale("web", 5).get().value();
//
// Calls find the leader and continue after a failover. A change takes effect at most once.
//
// Threads: every method may be called from any thread, and returns at once. Continuations run where
// the runtime delivers. Copies share their connections. When the last copy and its streams are
// destroyed, open calls fail with `closed`; the runtime must outlive them.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "cluster/client/options.hpp"
#include "cluster/client/stream.hpp"
#include "cluster/op.hpp"
#include "cluster/result.hpp"
#include "cluster/runtime.hpp"

namespace cluster {

class Client {
 public:
  // Returns without waiting for the network. The runtime's `security` applies.
  static Result<Client> connect(Runtime&, ClientOptions);

  // Returns a copy whose calls fail with `timed_out` after `timeout` as a whole, and with
  // `cancelled` when `cancel` is requested. For a stream, the timeout applies to each `next`.
  Client with(CallOptions) const;
  // Returns a copy that has only the permissions of this access token.
  Client with_token(std::string token) const;

  // Jobs and schedules.

  // Services and deployments.

  // Tasks.

  // Volumes and backups.

  // Agents, frameworks and roles.

  // Secrets and permissions.

  // Masters and monitoring.

 private:
  friend struct ClientAccess;
  struct Impl;
  explicit Client(std::shared_ptr<Impl> impl);

  std::shared_ptr<Impl> impl_;
  CallOptions options_;
  std::string token_;
};

}  // namespace cluster
