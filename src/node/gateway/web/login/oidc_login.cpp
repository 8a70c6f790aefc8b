#include "node/gateway/web/login/oidc_login.hpp"

#include <utility>

namespace cluster::gateway {

OidcLogin::OidcLogin(OidcFlow flow)
    : flow_(std::make_shared<OidcFlow>(std::move(flow))),
      worker_(std::make_unique<net::Worker>("cluster-login")) {}

OidcLogin::~OidcLogin() { worker_->stop(); }

void OidcLogin::begin(std::string callback, std::function<void(Result<OidcStart>)> on_begun) {
  worker_->execute([flow = flow_, callback = std::move(callback), on_begun = std::move(on_begun)] {
    on_begun(flow->begin(callback));
  });
}

void OidcLogin::finish(OidcReturn back, std::function<void(Result<OidcIdentity>)> on_finished) {
  worker_->execute([flow = flow_, back = std::move(back), on_finished = std::move(on_finished)] {
    on_finished(flow->finish(back));
  });
}

}  // namespace cluster::gateway
