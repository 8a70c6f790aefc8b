// Answers DNS queries about a cluster's services over UDP and TCP, as `cluster dns` does;
// docs/applications/discovery.md lists the names. Link `cluster::node`.
//
//   auto dns = DnsServer::start(node.client(), {.listen = {"127.0.0.1", 8600}}).value();
//
// Queries fail with SERVFAIL until a leader has sent the instances. While no master answers, the
// last known instances are served. The server has threads of its own, and logs to the client's
// runtime.
#pragma once

#include <chrono>
#include <memory>
#include <string>

#include "cluster/result.hpp"
#include "cluster/types.hpp"

namespace cluster {

class Client;

struct DnsServerOptions {
  Endpoint listen{"127.0.0.1", 8600};  // A numeric address. Port 0 selects a free port.
  std::string domain = "cluster";
  Duration ttl = std::chrono::seconds(1);  // At most an hour; rounded down to seconds.
};

class DnsServer {
 public:
  // Serves the services that the client may see. Fails if an option is invalid, or if this process
  // cannot listen there.
  static Result<DnsServer> start(const Client&, const DnsServerOptions& options = {});

  DnsServer(DnsServer&&) noexcept;
  ~DnsServer();  // Closes its sockets.

  Endpoint endpoint() const;

 private:
  struct Impl;
  explicit DnsServer(std::unique_ptr<Impl> impl);
  std::unique_ptr<Impl> impl_;
};

}  // namespace cluster
