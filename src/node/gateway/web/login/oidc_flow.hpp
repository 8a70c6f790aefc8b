// Logins with an OpenID Connect provider: the authorization code flow with PKCE (RFC 7636).
//
//   browser                 master                        provider
//   login        -------->  begin: redirects to    ---->  asks for the password
//   callback     <---------------------------------------  redirects back with a code
//                -------->  finish: code, verifier ---->  ID token, which says who it is
//                                                  ---->  UserInfo, if the token says too little
//
// Used on one thread; `Fetch` may block.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "cluster/gateway.hpp"
#include "cluster/result.hpp"
#include "cluster/types.hpp"
#include "node/gateway/web/login/fetch.hpp"
#include "node/gateway/web/login/id_token.hpp"

namespace cluster::gateway {

// How a login begins: the browser keeps the secret and goes to the URL.
struct OidcStart {
  std::string url{};
  std::string secret{};  // Proves that the browser that returns is the one that began.
};

// The provider gives the browser these values, and the browser brings them back.
struct OidcReturn {
  std::string state{};
  std::string code{};
  std::string problem{};  // The provider's error, if there is no code.
  std::string secret{};
};

class OidcFlow {
 public:
  OidcFlow(OidcProvider, Fetch, std::function<WallTime()> now);

  // The provider sends the browser back to `callback`.
  Result<OidcStart> begin(const std::string& callback);
  Result<OidcIdentity> finish(const OidcReturn&);

 private:
  struct Pending {
    std::string secret;
    std::string nonce;
    std::string verifier;
    std::string callback;
    WallTime begun;
  };
  struct Addresses {
    std::string authorization;
    std::string tokens;
    std::string keys;
    std::string user_info;                           // Empty: the provider has none.
    std::optional<std::vector<std::string>> scopes;  // Those that it knows. None: it does not tell.
    bool wants_secret_in_form = false;
    WallTime read_at{};
  };
  struct Tokens {
    std::string id;
    std::string access;
  };

  Result<void> find_addresses();
  Result<void> read_keys();
  std::string scopes() const;
  Result<Tokens> exchange(const std::string& code, const Pending&);
  Result<std::string> claims_in(const std::string& id_token, const IdTokenRules&);
  Result<std::string> with_user_info(std::string claims, const std::string& access_token);
  void forget_old();

  const OidcProvider provider_;
  const Fetch fetch_;
  const std::function<WallTime()> now_;
  Addresses addresses_;
  std::vector<ProviderKey> keys_;
  WallTime keys_read_at_{};
  std::map<std::string, Pending> pending_;  // By `state`.
};

}  // namespace cluster::gateway
