#include "node/gateway/forwarding/leader_relay.hpp"

#include <algorithm>
#include <chrono>

#include "cluster/text.hpp"
#include "node/gateway/authentication.hpp"

namespace cluster::gateway {
namespace {

constexpr Duration relay_patience = std::chrono::seconds(15);
constexpr Duration relay_retry_pause = std::chrono::milliseconds(100);
constexpr Duration relay_check_interval = std::chrono::seconds(1);
// A master that hands over its leadership still responds to the request that has caused this.
constexpr Duration former_leader_grace = std::chrono::seconds(2);
// By then, a leader that has failed is no longer taken for the leader.
constexpr Duration redirect_after = std::chrono::seconds(5);

bool is_from_non_leader(const HttpResponse& response) {
  return response.status == 307 ||
         (response.status == 503 &&
          std::ranges::count(response.headers, "Retry-After", &HttpHeaders::value_type::first) > 0);
}

}  // namespace

std::string HttpOrigin::url() const {
  return (is_https ? "https://" : "http://") + to_string(endpoint);
}

struct LeaderRelay::Request {
  HttpRequest http;
  std::shared_ptr<HttpReply> reply;
  std::function<void()> on_end;
  Time until{};
  std::weak_ptr<http::Upstream> upstream{};  // It has got the latest attempt, by this id.
  std::uint64_t id = 0;
  bool has_left = false;

  void respond(HttpResponse response) const {
    reply->respond(std::move(response));
    on_end();
  }
};

LeaderRelay::LeaderRelay(Parts parts)
    : parts_(std::move(parts)), alarm_(parts_.server.make_alarm([this] { tick(); })) {}

LeaderRelay::~LeaderRelay() {
  upstream_.reset();
  retired_.clear();
  for (const Shared& request : waiting_) request->respond(refusal(503, "The server stops"));
}

void LeaderRelay::set_leader(const std::optional<HttpOrigin>& leader) {
  if (leader.value_or(HttpOrigin()) == leader_) return;
  leader_ = leader.value_or(HttpOrigin());
  failing_since_ = Time::max();
  if (upstream_)
    retired_.emplace_back(http::HttpServer::now() + former_leader_grace,
                          std::exchange(upstream_, {}));
  if (leader) {
    upstream_ = std::make_shared<http::Upstream>(
        parts_.server, leader_.endpoint,
        leader_.is_https ? std::optional(Tls{parts_.certificates}) : std::nullopt);
  }
  wake_in({});
}

void LeaderRelay::pass(HttpRequest http, std::shared_ptr<HttpReply> reply,
                       std::function<void()> on_end) {
  attempt(std::make_shared<Request>(Request{.http = std::move(http),
                                            .reply = std::move(reply),
                                            .on_end = std::move(on_end),
                                            .until = http::HttpServer::now() + relay_patience}));
}

void LeaderRelay::attempt(const Shared& request) {
  if (request->has_left || (parts_.intercept && parts_.intercept(request->http, request->reply)))
    return request->on_end();
  if (!upstream_) return retry(request, "there is no leader at present");
  const auto token = parts_.token(request->http, leader_);
  if (!token)
    return request->respond(parts_.may_redirect ? redirection(*request)
                                                : refusal(502, token.error().context));
  HttpRequest sent = request->http;
  remove_credentials(sent);
  // The origin has been checked against the address that the client uses.
  std::erase_if(sent.headers, [](const auto& header) { return header.first == "origin"; });
  if (!token->empty()) sent.headers.emplace_back("authorization", "Bearer " + *token);
  const auto on_stream = [this, request](HttpResponse head) {
    failing_since_ = Time::max();
    auto stream = request->reply->stream(std::move(head));
    stream->on_closed([upstream = request->upstream, id = request->id] {
      if (const auto open = upstream.lock()) open->cancel(id);
    });
    request->on_end();
    return stream;
  };
  request->upstream = upstream_;
  request->id = upstream_->send(sent, {.on_response =
                                           [this, request](Result<HttpResponse> response) {
                                             on_response(request, std::move(response));
                                           },
                                       .on_stream = on_stream});
  wake_in(relay_check_interval);
}

void LeaderRelay::on_response(const Shared& request, Result<HttpResponse> response) {
  const bool is_read = request->http.method == "GET" || request->http.method == "HEAD";
  const bool is_current = upstream_ && request->upstream.lock() == upstream_;
  if (response && !is_from_non_leader(*response)) {
    if (is_current) failing_since_ = Time::max();
    if (is_read && response->status == 503) return retry(request, response->body);
    return request->respond(*std::move(response));
  }
  if (!response && response.error().code == Errc::permission && !parts_.may_redirect) {
    wake_in({});  // The master may have been removed.
    return request->respond(
        refusal(403, "TLS with " + response.error().context +
                         "; log in again, and repeat `cluster apis env mesos`"));
  }
  if (!response && !is_read && response.error().outcome == Outcome::maybe) {
    return request->respond(
        refusal(502, "The request may or may not have taken effect at the leading master " +
                         response.error().context));
  }
  if (is_current && parts_.may_redirect) {
    failing_since_ = std::min(failing_since_, http::HttpServer::now());
    if (http::HttpServer::now() >= failing_since_ + redirect_after)
      return request->respond(redirection(*request));
  }
  retry(request, response ? "there is no leader at present" : response.error().context);
}

void LeaderRelay::retry(const Shared& request, const std::string& why) {
  if (http::HttpServer::now() >= request->until)
    return request->respond(refusal(503, "No leading master has responded: " + why));
  // A change must not be sent after its client has given up.
  request->reply->on_closed([weak = std::weak_ptr(request)] {
    if (const auto open = weak.lock()) open->has_left = true;
  });
  waiting_.push_back(request);
  wake_in(relay_retry_pause);
}

HttpResponse LeaderRelay::redirection(const Request& request) const {
  HttpResponse response =
      refusal(307, "This master cannot forward requests to the leader at " + leader_.url());
  response.headers.emplace_back("Location", leader_.url() + request.http.target);
  return response;
}

void LeaderRelay::wake_in(Duration time) {
  wake_ = std::min(wake_, http::HttpServer::now() + time);
  alarm_->set(wake_);
}

void LeaderRelay::tick() {
  wake_ = Time::max();
  const Time now = http::HttpServer::now();
  if (parts_.refresh) parts_.refresh();
  std::erase_if(retired_, [now](const auto& one) { return one.first <= now; });
  if (upstream_) upstream_->check(now);
  for (const Shared& request : std::exchange(waiting_, {})) attempt(request);
  if (!retired_.empty() || (upstream_ && upstream_->has_connections()))
    wake_in(relay_check_interval);
}

}  // namespace cluster::gateway
