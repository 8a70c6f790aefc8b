// Routes external traffic to the services that have an `[expose]` table, as `cluster ingress` does
// (docs/ingress.md). It runs the program `haproxy`. Link `cluster::node`.
//
//   auto ingress = Ingress::start(node.client(), {.directory = "ingress"}).value();
//
// It listens once a leader has sent the services. While no master answers, the last known routes
// stay. It has a thread of its own, and logs to the client's runtime, which must outlive it.
#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "cluster/result.hpp"
#include "cluster/types.hpp"

namespace cluster {

class Client;

// Gets and renews certificates for the hosts of routes, with the program `lego`. Ingresses share
// them as secrets below "cluster-acme/". Using a CA means accepting its terms of service.
struct AcmeOptions {
  std::string server{};   // The URL of the CA's ACME directory.
  std::string email{};    // The contact address of the account.
  std::string ca_file{};  // The CA certificates that verify `server`. Default: the system's.
};

struct IngressOptions {
  std::string directory{};  // For HAProxy's files; used by this ingress only, created when missing.
  Endpoint http{"0.0.0.0", 80};  // Addresses are numeric, and ports are not 0.
  std::optional<Endpoint> https{};
  // `https` needs this or `acme`: a directory of files NAME.pem, each with a certificate, its chain
  // and its key. Changed files are reloaded.
  std::string certificates{};
  // The ports that services may open with `expose.tcp`.
  std::uint16_t tcp_first = 1024;
  std::uint16_t tcp_last = 65535;
  std::vector<std::string> groups{};  // It serves the routes of these groups. Empty: "default".
  // The proxies whose forwarding headers are believed: "10.0.0.0/24".
  std::vector<std::string> trusted_proxies{};
  std::string access_log{};           // A file that gets a line for each request. Empty: none.
  std::optional<Endpoint> metrics{};  // Serves /metrics for Prometheus.
  // After a change of routes or certificates, older connections stay open for at most this long.
  Duration drain_timeout = std::chrono::hours(24);
  std::optional<AcmeOptions> acme{};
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
