// Routes external traffic to the services that have an `[expose]` table, as `cluster ingress` does
// (docs/applications/ingress.md). It runs the program `haproxy`. Link `cluster::node`.
//
//   auto ingress = Ingress::start(node.client(), {.directory = "ingress"}).value();
//
// It listens once a leader has sent the services. While no master answers, the last known routes
// stay. It has a thread of its own, and logs to the client's runtime.
#pragma once

#include <memory>

#include "cluster/ingress_options.hpp"
#include "cluster/result.hpp"

namespace cluster {

class Client;

class Ingress {
 public:
  // Publishes the services that the client may see, or all with the permission `ingress`. Fails
  // with `invalid_argument`, `address_in_use`, `permission`, `already_exists` if another ingress
  // uses the directory, or `unsupported` without HAProxy.
  static Result<Ingress> start(const Client&, const IngressOptions& options);
  // Checks the options, programs, certificates and ports, without a cluster. It changes nothing.
  static Result<void> check(const IngressOptions& options);

  Ingress(Ingress&&) noexcept;
  ~Ingress();  // Stops HAProxy, which closes its connections.

 private:
  struct Impl;
  explicit Ingress(std::unique_ptr<Impl> impl);
  std::unique_ptr<Impl> impl_;
};

}  // namespace cluster
