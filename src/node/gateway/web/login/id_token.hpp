// Reads what a login provider says about a user: an ID token of OpenID Connect, which is a JSON Web
// Token signed with one of the provider's keys. Pure.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "cluster/result.hpp"
#include "cluster/types.hpp"
#include "runtime/net/tls/public_key.hpp"

namespace cluster::gateway {

struct ProviderKey {
  std::string id{};  // May be empty, and need not be unique.
  net::PublicKey key;
};

// Reads a set of keys (RFC 7517). Keys of unknown kinds are left out.
std::vector<ProviderKey> read_provider_keys(std::string_view json);

struct OidcIdentity {
  std::string name{};
  std::vector<std::string> groups{};

  friend bool operator==(const OidcIdentity&, const OidcIdentity&) = default;
};

struct IdTokenRules {
  std::string issuer{};
  std::string client_id{};
  std::string nonce{};  // Belongs to one login, so that a token cannot be used for another one.
  std::string name_claim = "email";
  std::string groups_claim = "groups";
  WallTime now{};
  bool trusts_email = false;  // See `OidcProvider`.
};

// Returns the claims of a valid ID token, as JSON. Fails with `not_found` if none of `keys` has
// signed it; the provider may have a new one. Every other failure is `permission`.
Result<std::string> read_claims(std::string_view token, const std::vector<ProviderKey>& keys,
                                const IdTokenRules&);

// True if the claims do not tell the user's name or groups, or whether an address that is the name
// is verified. Then the provider's UserInfo may.
bool lacks_claims(std::string_view claims, const IdTokenRules&);
// Adds what only UserInfo tells. Fails if it is about another user.
Result<std::string> with_user_info(std::string_view claims, std::string_view user_info);

// Says who the claims are about. Fails if they do not tell a name, or if the claim "email" is the
// name and is no verified address.
Result<OidcIdentity> identity_in(std::string_view claims, const IdTokenRules&);

// Reads a token that tells everything itself.
Result<OidcIdentity> read_id_token(std::string_view token, const std::vector<ProviderKey>& keys,
                                   const IdTokenRules&);

}  // namespace cluster::gateway
