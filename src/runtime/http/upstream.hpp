// The client side of a reverse proxy: it sends requests to one server, and reuses its connections.
//
// Threads: it is made, used and destroyed on the thread of the proxy's `HttpServer`.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>

#include "cluster/result.hpp"
#include "cluster/tls.hpp"
#include "cluster/types.hpp"
#include "runtime/http/http.hpp"

namespace cluster::http {

class HttpServer;

class Upstream {
 public:
  struct Observer {
    // Gets a whole response. After an error, the outcome says whether the request may have arrived.
    // `permission` means that one end has refused the certificate of the other.
    std::function<void(Result<HttpResponse>)> on_response;
    // Is called instead with the head of a stream. The result gets the same chunks.
    std::function<std::shared_ptr<HttpStream>(HttpResponse)> on_stream;
  };

  Upstream(HttpServer& own, Endpoint server, const std::optional<Tls>&);
  Upstream(const Upstream&) = delete;
  Upstream& operator=(const Upstream&) = delete;
  ~Upstream();  // Open requests fail, and streams are aborted.

  // Sends the request without the headers that concern only one connection. It may call the
  // observer at once. Returns an id for `cancel`.
  std::uint64_t send(const HttpRequest&, Observer);
  void cancel(std::uint64_t request);  // Lets it fail, unless it has ended.

  void check(Time now);  // Checks the time limits.
  bool has_connections() const;

 private:
  class Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace cluster::http
