#include "runtime/http/server.hpp"

#include <cerrno>
#include <set>
#include <utility>

#include "cluster/text.hpp"
#include "runtime/http/connection.hpp"
#include "runtime/http/keepalive.hpp"
#include "runtime/net/socket.hpp"
#include "runtime/net/threads/node_loop.hpp"
#include "runtime/net/unix_socket.hpp"

namespace cluster::http {
namespace {

constexpr Duration check_interval = std::chrono::seconds(2);
constexpr Duration accept_pause = std::chrono::milliseconds(100);

}  // namespace

struct HttpServer::Impl {
  Impl(HttpServerOptions options, HttpHandler handler)
      : context{.io = loop.io(),
                .limits = options.limits,
                .handler = std::move(handler),
                .is_streamed = std::move(options.is_streamed),
                .has_raw_input = std::move(options.has_raw_input),
                .logger = options.logger.with_part("http"),
                .loop = loop.executor()},
        refusal_of_client(std::move(options.refusal_of_client)),
        listener(loop.io()) {
    context.needs_certificate = options.needs_certificate;
    if (options.tls) {
      context.tls = std::make_unique<net::TlsContexts>(options.tls->certificates, context.logger);
    }
    context.forget = [this](const std::shared_ptr<Connection>& connection) {
      connections.erase(connection);
      open.subtract();
    };
  }

  void wait_acceptable() {
    listener.wait_readable([this](const asio::error_code&) {
      if (!is_stopped) accept_some();
    });
  }

  void accept_some() {
    for (int portion = 0; portion < 64; ++portion) {
      if (connections.size() >= context.limits.connections_max) return pause();
      auto [socket, number] = net::accept_connection(listener.get());
      if (number == EAGAIN) break;
      if (number == EINTR || number == ECONNABORTED) continue;
      if (number != 0) return pause();  // Mostly EMFILE; the connection stays in the backlog.
      limit_silence(socket.get(), context.limits.stalled_max);
      const auto refusal = refusal_of_client ? refusal_of_client(socket.get()) : std::nullopt;
      net::WatchedSocket watched(loop.io());
      if (!watched.watch(std::move(socket))) continue;
      auto connection = std::make_shared<Connection>(context, std::move(watched));
      connections.insert(connection);
      open.add();
      connection->start();
      if (refusal) connection->refuse(*refusal);
    }
    wait_acceptable();
  }

  void pause() { accept_again->set(net::steady_now() + accept_pause); }

  void check() {
    const Time now = net::steady_now();
    for (const auto& connection : std::set(connections)) connection->check(now);
    checks->set(now + check_interval);
  }

  void begin() {
    accept_again = loop.alarms().make_alarm([this] { accept_some(); });
    checks = loop.alarms().make_alarm([this] { check(); });
    check();
    wait_acceptable();
  }

  void stop() {
    is_stopped = true;
    listener.close();
    accept_again.reset();
    checks.reset();
    for (const auto& connection : std::set(connections)) connection->stop();
  }

  net::NodeLoop loop;
  ServerContext context;
  const decltype(HttpServerOptions::refusal_of_client) refusal_of_client;
  net::WatchedSocket listener;
  Endpoint endpoint;
  std::set<std::shared_ptr<Connection>> connections;
  net::Counter open;  // The size of `connections`, for other threads.
  std::unique_ptr<runtime::Alarm> accept_again;
  std::unique_ptr<runtime::Alarm> checks;
  bool is_stopped = false;
};

Result<std::unique_ptr<HttpServer>> HttpServer::start(HttpServerOptions options,
                                                      HttpHandler handler) {
  const auto path = unix_path(options.listen);
  auto socket =
      path ? net::open_unix_listener(std::string(*path)) : net::open_listener(options.listen);
  if (!socket) return std::move(socket).error();
  auto impl = std::make_unique<Impl>(std::move(options), std::move(handler));
  if (impl->context.tls) {
    if (auto valid = impl->context.tls->current(); !valid) return std::move(valid).error();
  }
  impl->endpoint = net::local_endpoint(socket->get());
  if (!impl->listener.watch(*std::move(socket))) {
    return Error{Errc::failed, "the system can't watch another socket"};
  }
  impl->loop.start("cluster-http");
  impl->loop.post([self = impl.get()] { self->begin(); });
  return std::unique_ptr<HttpServer>(new HttpServer(std::move(impl)));
}

HttpServer::HttpServer(std::unique_ptr<Impl> impl) : impl_(std::move(impl)) {}

HttpServer::~HttpServer() {
  impl_->loop.stop([this] { impl_->stop(); });
}

Endpoint HttpServer::endpoint() const { return impl_->endpoint; }

std::shared_ptr<Executor> HttpServer::executor() const { return impl_->loop.executor(); }

std::unique_ptr<runtime::Alarm> HttpServer::make_alarm(std::function<void()> on_wake) {
  return impl_->loop.alarms().make_alarm(std::move(on_wake));
}

Time HttpServer::now() { return net::steady_now(); }

net::NodeLoop& HttpServer::loop() { return impl_->loop; }

Metrics HttpServer::metrics() const {
  const auto metric = [](const char* name, const char* help, Metric::Kind kind,
                         const net::Counter& value) {
    return Metric{name, help, kind, static_cast<double>(value.get())};
  };
  using Kind = Metric::Kind;
  const ServerContext& of = impl_->context;
  return {metric("cluster_http_connections", "Open HTTP connections.", Kind::gauge, impl_->open),
          metric("cluster_http_requests_total", "HTTP requests.", Kind::counter, of.requests),
          metric("cluster_http_refused_total", "Requests that were invalid or over a limit.",
                 Kind::counter, of.refused),
          metric("cluster_http_slow_clients_total", "Clients that read too slowly.", Kind::counter,
                 of.slow)};
}

}  // namespace cluster::http
