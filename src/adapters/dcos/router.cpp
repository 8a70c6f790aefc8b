#include "adapters/dcos/router.hpp"

#include <array>
#include <chrono>
#include <functional>
#include <memory>
#include <string_view>
#include <thread>
#include <utility>

#include "adapters/hosting/project_access.hpp"
#include "adapters/v1client/tcp_channel.hpp"
#include "adapters/v1client/tls_channel.hpp"
#include "cluster/text.hpp"
#include "runtime/http/response_decoder.hpp"
#include "runtime/http/response_text.hpp"

namespace cluster::dcos {
namespace {

using v1client::Deadline;

constexpr auto connect_time_max = std::chrono::seconds(3);
constexpr auto failover_time_max = std::chrono::seconds(15);
constexpr auto response_time_max = std::chrono::seconds(60);
constexpr auto failover_pause = std::chrono::milliseconds(50);

Deadline after(Duration time) { return std::chrono::steady_clock::now() + time; }

// Credentials, and the headers of one connection, are not forwarded in either direction.
bool is_forwarded(const std::string& header) {
  return header == "accept" || header == "accept-encoding" || header == "allow" ||
         header == "cluster-project" || header == "content-encoding" || header == "content-type" ||
         header == "content-disposition" || header.starts_with("message-") ||
         header.starts_with("mesos-") || header.starts_with("marathon-");
}

std::string request_text(const http::HttpRequest& request, const std::string& target,
                         const hosting::GatewayAccess& access) {
  std::string text = (request.method == "HEAD" ? "GET" : request.method) + ' ' + target +
                     " HTTP/1.1\r\nHost: " + to_string(access.endpoint) + "\r\n";
  if (!access.token.empty()) text += "Authorization: Bearer " + access.token + "\r\n";
  for (const auto& [name, value] : request.headers) {
    if (is_forwarded(name)) text.append(name).append(": ").append(value).append("\r\n");
  }
  if (request.incoming) return text + "Transfer-Encoding: chunked\r\n\r\n";
  return text + "Content-Length: " + std::to_string(request.body.size()) + "\r\n\r\n" +
         request.body;
}

// One request to a gateway.
class Upstream {
 public:
  Upstream(hosting::Exchange& exchange, const std::stop_token& stop)
      : exchange_(exchange), on_stop_(stop, [this] { interrupt_.raise(); }) {}

  // Sends the request, and waits for the head of the response.
  Result<void> start(const http::HttpRequest& request, const Destination& to) {
    for (const Deadline deadline = after(failover_time_max);;) {
      auto done = attempt(request, to);
      if (done || !to.agent.empty() || request.incoming || interrupt_.is_raised()) return done;
      if (done.error().outcome == Outcome::maybe || after({}) >= deadline) return done;
      std::this_thread::sleep_for(failover_pause);
    }
  }

  http::HttpResponse head() const {
    http::HttpResponse response{.status = decoder_.head().status};
    for (const auto& header : decoder_.head().headers) {
      if (is_forwarded(header.first)) response.headers.push_back(header);
    }
    if (response.status == 401) response.headers.emplace_back("WWW-Authenticate", "acsjwt");
    // A task's file must not run as a page of this origin.
    response.headers.emplace_back("Content-Security-Policy", "sandbox");
    return response;
  }
  bool is_complete() const { return decoder_.is_complete(); }
  std::string take_body() { return std::exchange(body_, {}); }

  Result<void> receive(Deadline deadline) {
    std::array<char, v1client::Channel::receive_size_min> buffer;
    const auto size = channel_->receive(buffer, deadline);
    if (!size) return size.error();
    return *size == 0 ? decoder_.end() : decoder_.push({buffer.data(), *size}, body_);
  }

 private:
  Result<void> attempt(const http::HttpRequest& request, const Destination& to) {
    decoder_ = {};
    body_.clear();
    const auto access = exchange_.gateway_of(to.agent);
    if (!access) return access.error();
    if (auto connected = connect(*access); !connected) return connected;
    auto done = channel_->send(request_text(request, to.target, *access), after(response_time_max));
    if (done && request.incoming) done = send_body();
    while (done && !decoder_.has_head()) done = receive(after(response_time_max));
    const bool is_read = request.method == "GET" || request.method == "HEAD";
    if (!done)
      return Error{Errc::unreachable, done.error().context,
                   is_read ? Outcome::not_applied : Outcome::maybe};
    const int status = decoder_.head().status;
    const bool has_no_leader = status == 503 && to.agent.empty() &&
                               (is_read || body_.find("No leader") != std::string::npos);
    if (status == 307 || has_no_leader)
      return Error{Errc::no_leader, "no leading master has responded"};
    return {};
  }

  Result<void> connect(const hosting::GatewayAccess& access) {
    auto channel = v1client::open_tcp(access.endpoint, after(connect_time_max), interrupt_);
    if (channel && access.tls) {
      auto context = net::TlsContexts(access.tls->certificates, {}).current();
      if (!context) return context.error();
      channel = v1client::open_tls(*std::move(channel), *std::move(context), spare_,
                                   access.endpoint, after(connect_time_max));
    }
    if (!channel) return Error{Errc::unreachable, channel.error().context};
    channel_ = *std::move(channel);
    return {};
  }

  // If the gateway stops reading, its response says why.
  Result<void> send_body() {
    for (;;) {
      const auto part = exchange_.read();
      if (!part) return part.error();
      const auto sent =
          channel_->send(http::chunk_head_text(part->size()) + *part + "\r\n", Deadline::max());
      if (!sent || part->empty() || !channel_->is_quiet()) return {};
    }
  }

  hosting::Exchange& exchange_;
  v1client::Interrupt interrupt_;
  const std::stop_callback<std::function<void()>> on_stop_;
  std::string spare_;
  std::unique_ptr<v1client::Channel> channel_;
  http::ResponseDecoder decoder_;
  std::string body_;
};

}  // namespace

std::optional<Destination> destination_of(const http::HttpRequest& request) {
  const std::string& path = request.path;
  Destination to;
  std::string prefix;
  for (const char* known : {"/mesos/", "/marathon/", "/service/marathon/", "/service/chronos/"}) {
    if (path.starts_with(known)) prefix = known;
  }
  for (const std::string known : {"/slave/", "/agent/"}) {
    const std::size_t end = path.find('/', known.size() + 1);
    if (!path.starts_with(known) || end == std::string::npos) continue;
    prefix = path.substr(0, end + 1);
    to.agent = path.substr(known.size(), end - known.size());
  }
  const std::string_view target = hosting::without_project(request.target);
  if (prefix.empty() || !target.starts_with(prefix)) return std::nullopt;
  // The web UI and its API must see the client's own connection, and redirects are of no use here.
  const std::string rest = path.substr(prefix.size());
  if (rest.empty() || rest.starts_with("cluster/") || rest.starts_with("ui") ||
      rest == "redirect" || rest == "master/redirect")
    return std::nullopt;
  if (rest.find("api/v1/executor") != std::string::npos) return std::nullopt;  // It is for tasks.
  to.target = target.substr(prefix.size() - 1);
  return to;
}

Result<void> forward(hosting::Exchange& exchange, const Destination& to,
                     const std::stop_token& stop) {
  Upstream upstream(exchange, stop);
  if (auto started = upstream.start(exchange.request(), to); !started) return started;
  http::HttpResponse response = upstream.head();
  if (upstream.is_complete() || exchange.request().method == "HEAD") {
    response.body = upstream.take_body();
    exchange.respond(std::move(response));
    return {};
  }
  exchange.begin_stream(std::move(response));
  while (exchange.write(upstream.take_body()) && !upstream.is_complete()) {
    if (!upstream.receive(Deadline::max())) exchange.abort();
  }
  return {};
}

Result<http::HttpResponse> ask_leader(hosting::Exchange& exchange, const http::HttpRequest& request,
                                      const std::stop_token& stop) {
  Upstream upstream(exchange, stop);
  auto done = upstream.start(request, {.target = request.target});
  while (done && !upstream.is_complete()) done = upstream.receive(after(response_time_max));
  if (!done) return done.error();
  http::HttpResponse response = upstream.head();
  response.body = upstream.take_body();
  return response;
}

}  // namespace cluster::dcos
