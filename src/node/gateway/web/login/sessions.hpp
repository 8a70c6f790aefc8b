// Logging in to the web UI and out of it. A session is a token in a cookie, so it needs no memory
// in any master, and ends when the token expires or is removed.
#pragma once

#include <functional>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "node/gateway/admission.hpp"
#include "node/gateway/gateway.hpp"
#include "node/gateway/web/call.hpp"
#include "node/gateway/web/login/oidc_login.hpp"

namespace cluster::gateway {

struct SessionSettings {
  AdmissionRules admission{};
  bool is_secure = false;      // The server uses TLS, so browsers must not send cookies without it.
  std::string cluster_name{};  // Shown to users.
  std::shared_ptr<OidcLogin> oidc{};           // None: users log in only with tokens.
  Duration lifetime = std::chrono::hours(12);  // For sessions that begin with OIDC or a link.
  // The provider sends browsers back to this address. Empty: to the one that the browser used.
  std::string callback{};
  std::string local_users{};  // See `OidcProvider`.
};

// Node thread only.
class Sessions {
 public:
  // `other_masters` returns their origins (site.hpp), for pages whose master has gone.
  Sessions(const MasterParts&, const SessionSettings&,
           std::function<std::vector<std::string>()> other_masters);

  Result<Caller> identify(HttpRequest&) const;
  // Serves "session", "login", and the paths below it.
  void handle(const WebCall&);

 private:
  void describe(const WebCall&) const;
  void log_in(const WebCall&);
  // Responds once the session has ended at the masters. `is_current`: this one has just caught up.
  void log_out(const WebCall&, bool is_current = false) const;
  void redeem_link(const WebCall&, const std::string& code);
  void begin_oidc(const WebCall&) const;
  void finish_oidc(const WebCall&) const;
  void open_session(const WebCall&, const OidcIdentity&) const;
  // Shows the page for logins with the reason, or responds to the form on that page.
  static void refuse_login(const WebCall&, const std::string& why);
  std::string cookie(std::string_view name, std::string_view value, Duration lifetime,
                     std::string_view same_site) const;

  MasterParts parts_;
  const SessionSettings& settings_;
  const std::function<std::vector<std::string>()> other_masters_;
  std::set<std::string> redeemed_;  // The tokens of used links, until their removal is applied.
  runtime::Lifeline lifeline_;
};

}  // namespace cluster::gateway
