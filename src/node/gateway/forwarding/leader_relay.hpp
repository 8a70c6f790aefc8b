// Passes HTTP requests to whichever master leads, for followers and for a user's proxy.
//
// A request waits up to 15 s for a leader. It is repeated only if it reads, or if it is certain to
// have had no effect. It is made, used and destroyed on the server's thread.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "cluster/tls.hpp"
#include "node/gateway/http.hpp"
#include "runtime/http/server.hpp"
#include "runtime/http/upstream.hpp"

namespace cluster::gateway {

struct HttpOrigin {
  Endpoint endpoint{};
  bool is_https = false;

  std::string url() const;
  friend bool operator==(const HttpOrigin&, const HttpOrigin&) = default;
};

class LeaderRelay {
 public:
  struct Parts {
    http::HttpServer& server;
    std::shared_ptr<CertificateSource> certificates;  // For leaders with HTTPS.
    // Is asked before each attempt. True: it has dealt with the request in another way.
    std::function<bool(const HttpRequest&, const std::shared_ptr<HttpReply>&)> intercept{};
    // Returns the token that replaces the request's credentials at this leader; empty: none.
    std::function<Result<std::string>(const HttpRequest&, const HttpOrigin&)> token;
    // Is called often while it matters that the leader is current.
    std::function<void()> refresh{};
    // True: clients are redirected to a leader that keeps leading but cannot be used from here.
    bool may_redirect = false;
  };

  explicit LeaderRelay(Parts);
  LeaderRelay(const LeaderRelay&) = delete;
  LeaderRelay& operator=(const LeaderRelay&) = delete;
  ~LeaderRelay();

  // Requests and streams that are open at an earlier leader end soon afterwards.
  void set_leader(const std::optional<HttpOrigin>&);
  // Calls `on_end` when the client has its response or stream, or has left.
  void pass(
      HttpRequest, std::shared_ptr<HttpReply>, std::function<void()> on_end = [] {});

 private:
  struct Request;
  using Shared = std::shared_ptr<Request>;

  void attempt(const Shared&);
  void on_response(const Shared&, Result<HttpResponse>);
  void retry(const Shared&, const std::string& why);
  HttpResponse redirection(const Request&) const;
  void wake_in(Duration);
  void tick();

  const Parts parts_;
  HttpOrigin leader_;
  std::shared_ptr<http::Upstream> upstream_;  // Null without a leader.
  Time failing_since_ = Time::max();          // No request has reached this leader since then.
  std::vector<std::pair<Time, std::shared_ptr<http::Upstream>>> retired_;  // With their ends.
  std::vector<Shared> waiting_;
  Time wake_ = Time::max();
  std::unique_ptr<runtime::Alarm> alarm_;
};

}  // namespace cluster::gateway
