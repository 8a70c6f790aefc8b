// Passes HTTP requests from Unix sockets to a master, with a token in place of their credentials.
//
// A connection carries one request. Everything after its head is copied in both directions, so
// uploads, streams and upgrades work. The relay has a thread of its own.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "cluster/result.hpp"
#include "cluster/tls.hpp"
#include "cluster/types.hpp"

namespace cluster::http {

struct RelayTarget {
  Endpoint server{};
  bool uses_tls = false;
  std::string token{};
};

class TokenRelay {
 public:
  using OnTarget =
      std::function<void(Result<RelayTarget>)>;  // Any thread may call it, at any time.
  // The relay's thread calls it for each request. The client gets an error as status 503.
  using Locate = std::function<void(OnTarget)>;

  explicit TokenRelay(std::shared_ptr<CertificateSource>);  // It is null without TLS.
  TokenRelay(const TokenRelay&) = delete;
  TokenRelay& operator=(const TokenRelay&) = delete;
  ~TokenRelay();

  Result<void> listen(const std::string& path, Locate);  // Clients can connect on return.
  void close(const std::string& path);                   // Ends the socket's requests too.

 private:
  class Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace cluster::http
