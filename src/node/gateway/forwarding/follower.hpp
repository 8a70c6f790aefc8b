// Lets any master answer for the leader. Where an API would redirect its client, who then drops the
// credentials, the master follows the redirect itself. So the request has passed this master's
// admission, and the leader checks the sender's permissions again. Server's thread only.
#pragma once

#include <memory>
#include <string_view>

#include "node/gateway/forwarding/leader_relay.hpp"
#include "node/gateway/leader_watch.hpp"

namespace cluster::gateway {

// A forwarded request has `forwarded_for_header`, and is not forwarded again.
class Follower {
 public:
  struct Parts {
    http::HttpServer& server;
    bool is_https = false;
    std::shared_ptr<CertificateSource> certificates;  // Null: this master has none.
    HttpHandler serve;                                // Gives a request to its API.
  };

  explicit Follower(Parts);

  void on_leader(const LeaderNews&);
  void handle(HttpRequest, std::shared_ptr<HttpReply>);

 private:
  Result<std::string> token_for(const HttpRequest&, const HttpOrigin& leader) const;
  void serve_here(HttpRequest, const std::shared_ptr<HttpReply>&);

  const Parts parts_;
  bool is_leading_ = false;
  LeaderRelay relay_;
  runtime::Lifeline lifeline_;
};

}  // namespace cluster::gateway
