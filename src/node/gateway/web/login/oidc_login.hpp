// Runs the logins of an OpenID Connect provider on a thread of its own, because they wait for the
// provider.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "node/gateway/web/login/oidc_flow.hpp"
#include "runtime/net/threads/worker.hpp"

namespace cluster::gateway {

class OidcLogin {
 public:
  explicit OidcLogin(OidcFlow flow);
  OidcLogin(const OidcLogin&) = delete;
  OidcLogin& operator=(const OidcLogin&) = delete;
  ~OidcLogin();  // Waits for the provider's current response.

  // The callbacks run on that thread.
  void begin(std::string callback, std::function<void(Result<OidcStart>)> on_begun);
  void finish(OidcReturn, std::function<void(Result<OidcIdentity>)> on_finished);

 private:
  const std::shared_ptr<OidcFlow> flow_;
  const std::unique_ptr<net::Worker> worker_;
};

}  // namespace cluster::gateway
