#include "node/gateway/forwarding/follower.hpp"

#include <algorithm>
#include <functional>
#include <string>
#include <utility>

#include "api/model/caller.hpp"
#include "node/gateway/authentication.hpp"

namespace cluster::gateway {
namespace {

// Passes everything on, except for a redirect.
class UnredirectedReply final : public HttpReply {
 public:
  UnredirectedReply(std::shared_ptr<HttpReply> reply, std::shared_ptr<Executor> loop,
                    Callback on_redirect)
      : reply_(std::move(reply)), loop_(std::move(loop)), on_redirect_(std::move(on_redirect)) {}

  void respond(HttpResponse response) override {
    if (response.status == 307) return loop_->execute(std::move(on_redirect_));
    reply_->respond(std::move(response));
  }
  std::shared_ptr<HttpStream> stream(HttpResponse head) override {
    return reply_->stream(std::move(head));
  }
  std::shared_ptr<HttpStream> raw_stream(HttpResponse head) override {
    return reply_->raw_stream(std::move(head));
  }
  void on_closed(std::function<void()> observer) override {
    reply_->on_closed(std::move(observer));
  }

 private:
  const std::shared_ptr<HttpReply> reply_;
  const std::shared_ptr<Executor> loop_;
  Callback on_redirect_;
};

}  // namespace

Follower::Follower(Parts parts)
    : parts_(std::move(parts)),
      relay_({.server = parts_.server,
              .certificates = parts_.certificates,
              .intercept =
                  [this](const HttpRequest& request, const std::shared_ptr<HttpReply>& reply) {
                    if (is_leading_) serve_here(request, reply);
                    return is_leading_;
                  },
              .token = std::bind_front(&Follower::token_for, this),
              .may_redirect = true}) {}

void Follower::on_leader(const LeaderNews& news) {
  is_leading_ = news.is_self;
  relay_.set_leader(news.leader
                        ? std::optional(HttpOrigin{*news.leader, news.uses_https(parts_.is_https)})
                        : std::nullopt);
}

void Follower::handle(HttpRequest request, std::shared_ptr<HttpReply> reply) {
  if (request.has_header(forwarded_for_header)) {
    if (caller_of(request).is_trusted) request.address = request.header(forwarded_for_header);
    return parts_.serve(std::move(request), std::move(reply));
  }
  Callback forward = lifeline_.guard([this, request, reply]() mutable {
    request.headers.emplace_back(forwarded_for_header, request.address);
    relay_.pass(std::move(request), reply);
  });
  parts_.serve(std::move(request),
               std::make_shared<UnredirectedReply>(std::move(reply), parts_.server.executor(),
                                                   std::move(forward)));
}

// This master has become the leader while the request was waiting.
void Follower::serve_here(HttpRequest request, const std::shared_ptr<HttpReply>& reply) {
  std::erase_if(request.headers,
                [](const auto& header) { return header.first == forwarded_for_header; });
  handle(std::move(request), reply);
}

// The connection has this master's certificate, so a request without a token could do everything.
Result<std::string> Follower::token_for(const HttpRequest& request,
                                        const HttpOrigin& leader) const {
  if (leader.is_https ? !parts_.certificates : parts_.is_https)
    return Error{Errc::unsupported, "only one of the two masters uses TLS"};
  Caller sender = caller_of(request);
  // The password of Basic authentication may have any bytes, even line breaks.
  if (!std::ranges::all_of(sender.token, [](char c) { return c >= ' ' && c <= '~'; }))
    sender.token = "invalid";
  if (is_cluster_token(sender.token)) return sender.token;
  if (request.is_from_owner && !leader.is_https) return std::string(forwarded_owner_token);
  if (sender.is_trusted) return sender.token;
  return leader.is_https ? impersonation_token(sender) : std::string();
}

}  // namespace cluster::gateway
