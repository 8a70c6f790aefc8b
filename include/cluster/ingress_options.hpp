// The options of an ingress, for `Ingress::start` and `NodeOptions::ingress`.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "cluster/types.hpp"

namespace cluster {

// Gets and renews certificates for the hosts of routes, with the program `lego`. Ingresses share
// them as secrets below "cluster-acme/". Using a CA means accepting its terms of service.
struct AcmeOptions {
  std::string server{};    // The URL of the CA's ACME directory.
  std::string email{};     // The contact address of the account.
  std::string ca_file{};   // The CA certificates that verify `server`. Default: the system's.
  std::string eab_file{};  // For external account binding: the key id and the HMAC key.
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
  // The ingress calls this once, on its own thread, when it has the routes and listens. The
  // function must not destroy it.
  std::function<void()> on_listening{};
};

}  // namespace cluster
