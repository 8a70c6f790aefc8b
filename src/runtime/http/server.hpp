// An HTTP/1.1 server with a thread of its own: keep-alive, pipelining, chunked bodies, streams,
// TLS.
//
// With TLS, clients must show a certificate of the cluster's authority, as everywhere else, unless
// the options say otherwise.
#pragma once

#include <functional>
#include <memory>
#include <optional>

#include "cluster/logger.hpp"
#include "cluster/metrics.hpp"
#include "cluster/op.hpp"
#include "cluster/result.hpp"
#include "cluster/tls.hpp"
#include "cluster/types.hpp"
#include "runtime/host.hpp"
#include "runtime/http/http.hpp"
#include "runtime/http/limits.hpp"

namespace cluster::net {
class NodeLoop;
}

namespace cluster::http {

struct HttpServerOptions {
  // Port 0 selects a free port. On a Unix socket, the address of a client is its abstract name.
  Endpoint listen{};
  std::optional<Tls> tls{};  // None: plain text.
  // With TLS: false also admits clients without a certificate.
  bool needs_certificate = true;
  HttpLimits limits{};
  Logger logger{};
  // Called on the server's thread with each request before its body has arrived. If it returns
  // true, the handler gets the request at once, and reads the body from `HttpRequest::incoming`.
  std::function<bool(const HttpRequest&)> is_streamed{};
  // The same for requests that are followed by raw input although they ask for no upgrade.
  std::function<bool(const HttpRequest&)> has_raw_input{};
  // Called with each accepted socket. A response that it returns is all that this client gets.
  std::function<std::optional<HttpResponse>(int socket)> refusal_of_client{};
};

class HttpServer {
 public:
  // Fails like `Transport::listen`.
  static Result<std::unique_ptr<HttpServer>> start(HttpServerOptions, HttpHandler);
  HttpServer(const HttpServer&) = delete;
  HttpServer& operator=(const HttpServer&) = delete;
  // Closes all connections. No handler runs afterwards, and later replies are ignored. Must not run
  // on the server's thread.
  ~HttpServer();

  Endpoint endpoint() const;
  // Runs callbacks on the server's thread, in order and never inside the call. It may outlive the
  // server.
  std::shared_ptr<Executor> executor() const;
  // The server's thread only. The alarm must be destroyed there too.
  std::unique_ptr<runtime::Alarm> make_alarm(std::function<void()> on_wake);
  static Time now();      // Alarms use this clock.
  net::NodeLoop& loop();  // For other sockets on the server's thread.
  Metrics metrics() const;

 private:
  struct Impl;
  explicit HttpServer(std::unique_ptr<Impl> impl);
  std::unique_ptr<Impl> impl_;
};

}  // namespace cluster::http
