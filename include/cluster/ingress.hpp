// Routes external traffic to the services that have an `[expose]` table, as `cluster ingress` does
// (docs/ingress.md). It runs the program `haproxy`. Link `cluster::node`.
//
//   auto ingress = Ingress::start(node.client(), {.directory = "ingress"}).value();
//
// It listens once a leader has sent the services. While no master answers, the last known routes
// stay. It has a thread of its own, and logs to the client's runtime, which must outlive it.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "cluster/result.hpp"
#include "cluster/types.hpp"

namespace cluster {

class Client;

struct IngressOptions {
  std::string directory{};  // For HAProxy's files; used by this ingress only, created when missing.
  Endpoint http{"0.0.0.0", 80};  // Addresses are numeric, and ports are not 0.
  std::optional<Endpoint> https{};
  // Required with `https`: a directory of files NAME.pem, each with a certificate, its chain and
  // its key. Changed files are reloaded.
  std::string certificates{};
  // The ports that services may open with `expose.tcp`.
  std::uint16_t tcp_first = 1024;
  std::uint16_t tcp_last = 65535;
};

class Ingress {
 public:
  // Publishes the services that the client may see. Fails with `invalid_argument`,
  // `address_in_use`, `permission`, `already_exists` if another ingress uses the directory, or
  // `unsupported` without HAProxy.
  static Result<Ingress> start(const Client&, const IngressOptions& options);

  Ingress(Ingress&&) noexcept;
  ~Ingress();  // Stops HAProxy, which closes its connections.

 private:
  struct Impl;
  explicit Ingress(std::unique_ptr<Impl> impl);
  std::unique_ptr<Impl> impl_;
};

}  // namespace cluster
