// Connects clients of Mesos, Marathon and Chronos that know neither TLS nor tokens to a secure
// cluster, as `cluster apis env mesos` does (docs/reference/mesos.md). Link
// `cluster::gateway_base`.
//
//   auto proxy = MesosProxy::start(client).value();
//   auto variables = mesos_environment(client, {.proxy = proxy.endpoint()}).value();
//
// Threads: the functions that return a `Result` block, so do not call them in a continuation.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "cluster/result.hpp"
#include "cluster/tls.hpp"
#include "cluster/types.hpp"

namespace cluster {

class Client;

struct MesosProxyOptions {
  std::uint16_t port = 0;  // 0 selects a free one.
};

// Serves plain HTTP at 127.0.0.1, only to processes of the same user. It passes their requests to
// the leading master, with the certificate, token and project of the client. It has a thread of its
// own, and must be destroyed before the client's runtime.
class MesosProxy {
 public:
  // Fails with `address_in_use`, `not_found` if the leader serves no HTTP, or `permission` if the
  // client's credentials cannot be used there.
  static Result<MesosProxy> start(const Client&, const MesosProxyOptions& options = {});

  MesosProxy(MesosProxy&&) noexcept;
  ~MesosProxy();  // Closes all connections.

  Endpoint endpoint() const;

 private:
  class Impl;
  explicit MesosProxy(std::unique_ptr<Impl> impl);
  std::unique_ptr<Impl> impl_;
};

struct MesosEnvironmentOptions {
  std::optional<Endpoint> proxy{};  // None: the clients connect to the masters themselves.
  CertificateFiles certificates{};  // They use these then. With a token, `authorities` is enough.
};

// Returns the environment variables for frameworks and tools on this machine, such as MESOS_MASTER.
Result<std::map<std::string, std::string>> mesos_environment(
    const Client&, const MesosEnvironmentOptions& options);

}  // namespace cluster
