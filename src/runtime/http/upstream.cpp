#include "runtime/http/upstream.hpp"

#include <algorithm>
#include <array>
#include <chrono>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "cluster/text.hpp"
#include "runtime/http/client_connection.hpp"
#include "runtime/http/response_decoder.hpp"
#include "runtime/http/server.hpp"
#include "runtime/net/threads/node_loop.hpp"

namespace cluster::http {
namespace {

constexpr Duration upstream_connect_max = std::chrono::seconds(5);
constexpr Duration upstream_idle_max = std::chrono::seconds(30);
constexpr std::size_t idle_upstreams_max = 16;

bool is_hop_header(std::string_view name) {
  constexpr auto names = std::to_array<std::string_view>(
      {"connection", "content-length", "date", "expect", "host", "keep-alive", "te", "trailer",
       "transfer-encoding", "upgrade"});
  return std::ranges::count(names, name) > 0 || name.starts_with("proxy-");
}

// The response to HEAD gets its length from the body, which the proxy's server leaves out.
std::string upstream_request_text(const HttpRequest& request, const Endpoint& server) {
  std::string text = (request.method == "HEAD" ? "GET" : request.method) + ' ' + request.target +
                     " HTTP/1.1\r\nHost: " + to_string(server) + "\r\n";
  for (const auto& [name, value] : request.headers) {
    if (!is_hop_header(name)) text.append(name).append(": ").append(value).append("\r\n");
  }
  return text + "Content-Length: " + std::to_string(request.body.size()) + "\r\n\r\n" +
         request.body;
}

// Some clients compare names such as Mesos-Stream-Id with their case.
std::string capitalized_header(std::string name) {
  for (std::size_t i = 0; i < name.size(); ++i) {
    if ((i == 0 || name[i - 1] == '-') && name[i] >= 'a' && name[i] <= 'z')
      name[i] = static_cast<char>(name[i] - 'a' + 'A');
  }
  return name;
}

HttpResponse upstream_response(const HttpHead& head, std::string body) {
  HttpResponse response{.status = head.status, .body = std::move(body)};
  for (const auto& [name, value] : head.headers) {
    if (!is_hop_header(name)) response.headers.emplace_back(capitalized_header(name), value);
  }
  return response;
}

}  // namespace

class Upstream::Impl {
 public:
  Impl(HttpServer& own, Endpoint server, const std::optional<Tls>& tls)
      : context_{.io = own.loop().io()}, server_(std::move(server)) {
    if (tls) tls_.emplace(tls->certificates, Logger());
  }
  Impl(const Impl&) = delete;
  Impl& operator=(const Impl&) = delete;
  ~Impl() {
    while (!links_.empty()) cancel(links_.begin()->first, "it has not responded");
  }

  std::uint64_t send(const HttpRequest& request, Observer observer) {
    const bool is_new = idle_.empty();
    const auto link = is_new ? std::make_shared<Link>() : idle_.back();
    if (is_new) {
      auto tls = tls_ ? tls_->current() : std::shared_ptr<net::TlsContext>();
      if (!tls) {
        observer.on_response(tls.error());
        return 0;
      }
      link->connection = std::make_shared<ClientConnection>(context_, server_, *std::move(tls));
    } else {
      idle_.pop_back();
      links_.erase(link->request);
    }
    const std::uint64_t id = link->request = ++last_request_;
    link->observer = std::move(observer);
    link->since = net::steady_now();
    links_.emplace(id, link);
    link->connection->send(upstream_request_text(request, server_));
    if (is_new) {
      const std::weak_ptr<Link> weak = link;  // It exists while its connection is open.
      link->connection->start(
          {.on_data = [this, weak](ByteView bytes) { on_data(weak.lock(), bytes); },
           .on_closed = [this,
                         weak](const Error& why) { drop(weak.lock(), why.context, why.code); }});
    }
    return id;
  }

  void cancel(std::uint64_t request, const char* why) {
    if (auto found = links_.extract(request)) drop(found.mapped(), why);
  }

  void check(Time now) {
    for (const auto& [id, link] : std::map(links_)) {
      const bool is_idle = !link->observer.on_response;
      if (is_idle ? now >= link->since + upstream_idle_max
                  : !link->connection->has_connected() && now >= link->since + upstream_connect_max)
        cancel(id, "it accepts no connection");
    }
  }

  bool has_connections() const { return !links_.empty(); }

 private:
  // A connection with its latest request.
  struct Link {
    std::shared_ptr<ClientConnection> connection;
    std::uint64_t request = 0;
    Observer observer;  // Empty while the connection is idle.
    Time since{};
    ResponseDecoder decoder;
    std::string body;
    std::shared_ptr<HttpStream> stream;
  };

  void on_data(const std::shared_ptr<Link>& link, ByteView bytes) {
    if (!link->observer.on_response) return drop(link, {});
    std::vector<std::size_t> chunk_ends;
    if (auto pushed = link->decoder.push(bytes, link->body, &chunk_ends); !pushed)
      return drop(link, pushed.error().context);
    if (!link->decoder.has_head()) return;
    if (!link->decoder.head().header("transfer-encoding").empty())
      return pass_chunks(link, chunk_ends);
    if (!link->decoder.is_complete()) return;
    HttpResponse response = upstream_response(link->decoder.head(), std::exchange(link->body, {}));
    const Observer observer = std::exchange(link->observer, {});
    if (link->decoder.head().header("connection") == "close" ||
        idle_.size() >= idle_upstreams_max) {
      drop(link, {});
    } else {
      link->decoder = {};
      link->since = net::steady_now();
      idle_.push_back(link);
    }
    observer.on_response(std::move(response));
  }

  // Some clients take each chunk for one event, so chunks are neither split nor joined.
  void pass_chunks(const std::shared_ptr<Link>& link, const std::vector<std::size_t>& ends) {
    if (!link->stream)
      link->stream = link->observer.on_stream(upstream_response(link->decoder.head(), {}));
    std::size_t at = 0;
    for (const std::size_t end : ends) {
      if (!link->stream->write(link->body.substr(at, end - at))) return drop(link, {});
      at = end;
    }
    link->body.erase(0, at);
    if (link->decoder.is_complete()) drop(link, {});
  }

  void drop(const std::shared_ptr<Link>& link, const std::string& why,
            Errc code = Errc::unreachable) {
    link->connection->close();
    links_.erase(link->request);
    std::erase(idle_, link);
    const Observer observer = std::exchange(link->observer, {});
    if (link->stream)
      return link->decoder.is_complete() ? link->stream->close() : link->stream->abort();
    if (!observer.on_response) return;
    observer.on_response(
        Error{code, to_string(server_) + ": " + why,
              link->connection->has_connected() ? Outcome::maybe : Outcome::not_applied});
  }

  ClientContext context_;
  const Endpoint server_;
  std::optional<net::TlsContexts> tls_;
  std::map<std::uint64_t, std::shared_ptr<Link>> links_;  // By their latest request.
  std::vector<std::shared_ptr<Link>> idle_;
  std::uint64_t last_request_ = 0;
};

Upstream::Upstream(HttpServer& own, Endpoint server, const std::optional<Tls>& tls)
    : impl_(std::make_unique<Impl>(own, std::move(server), tls)) {}
Upstream::~Upstream() = default;

std::uint64_t Upstream::send(const HttpRequest& request, Observer observer) {
  return impl_->send(request, std::move(observer));
}
void Upstream::cancel(std::uint64_t request) { impl_->cancel(request, "the client has left"); }
void Upstream::check(Time now) { impl_->check(now); }
bool Upstream::has_connections() const { return impl_->has_connections(); }

}  // namespace cluster::http
