#include "node/gateway/web/login/id_token.hpp"

#include <algorithm>
#include <chrono>
#include <nlohmann/json.hpp>
#include <optional>
#include <utility>

#include "base/text/base64.hpp"
#include "base/text/json_text.hpp"

namespace cluster::gateway {
namespace {

using Json = nlohmann::json;

constexpr std::size_t token_size_max = 64 * 1024;
constexpr auto clock_difference_max = std::chrono::seconds(60);

Error refused(std::string why) { return {Errc::permission, "the login is not valid: " + why}; }

// Returns a value that is discarded if the text is not JSON.
Json parse(std::string_view text) { return json_from<Json>(text); }

// A claim may be one text or a list of texts.
std::vector<std::string> texts_in(const Json& claims, const std::string& name) {
  std::vector<std::string> texts;
  const auto found = claims.find(name);
  if (found == claims.end()) return texts;
  if (found->is_string()) texts.push_back(found->get<std::string>());
  if (!found->is_array()) return texts;
  for (const Json& one : *found) {
    if (one.is_string()) texts.push_back(one.get<std::string>());
  }
  return texts;
}

std::optional<double> seconds_in(const Json& claims, const char* name) {
  const auto found = claims.find(name);
  if (found == claims.end() || !found->is_number()) return std::nullopt;
  return found->get<double>();
}

std::string problem_of_claims(const Json& claims, const IdTokenRules& rules) {
  if (text_in(claims, "iss") != rules.issuer) return "it comes from another issuer";
  const std::vector<std::string> audience = texts_in(claims, "aud");
  if (std::ranges::find(audience, rules.client_id) == audience.end()) {
    return "it is meant for another application";
  }
  const std::string party = text_in(claims, "azp");
  if (audience.size() > 1 && party != rules.client_id) return "it was made for another application";
  if (rules.nonce.empty() || text_in(claims, "nonce") != rules.nonce) {
    return "it belongs to another login";
  }
  const auto now = std::chrono::duration<double>(rules.now.time_since_epoch()).count();
  const auto difference = std::chrono::duration<double>(clock_difference_max).count();
  const auto ends = seconds_in(claims, "exp");
  if (!ends || *ends + difference <= now) return "it has expired; do the clocks agree?";
  const auto begins = seconds_in(claims, "nbf");
  if (begins && *begins - difference > now) return "it is not valid yet; do the clocks agree?";
  return {};
}

bool lacks_verification(const Json& claims, const IdTokenRules& rules) {
  return rules.name_claim == "email" && !rules.trusts_email && !claims.contains("email_verified");
}

// OpenID Connect Core, 5.7: users may be able to write anything into this claim.
std::string problem_of_email(const Json& claims, const std::string& email,
                             const IdTokenRules& rules) {
  const std::size_t at = email.rfind('@');
  if (at == std::string::npos || at == 0 || at + 1 == email.size())
    return "the claim 'email' is " + email + ", which is no address";
  if (lacks_verification(claims, rules)) {
    return "the provider does not tell whether it has verified the address " + email +
           "; if users cannot choose theirs, start the masters with --oidc-trust-email";
  }
  const auto verified = claims.find("email_verified");
  const bool is_doubtful = verified != claims.end() && *verified != true && *verified != "true";
  return is_doubtful ? "the provider has not verified the address " + email : "";
}

}  // namespace

std::vector<ProviderKey> read_provider_keys(std::string_view json) {
  std::vector<ProviderKey> keys;
  const Json set = parse(json);
  const auto list = set.is_object() ? set.find("keys") : set.end();
  if (list == set.end() || !list->is_array()) return keys;
  for (const Json& one : *list) {
    const auto bytes = [&](const char* name) {
      return from_base64url(text_in(one, name)).value_or("");
    };
    if (const std::string use = text_in(one, "use"); !use.empty() && use != "sig") continue;
    const std::string kind = text_in(one, "kty");
    auto key = kind == "RSA" ? net::PublicKey::rsa(bytes("n"), bytes("e"))
               : kind == "EC"
                   ? net::PublicKey::elliptic(text_in(one, "crv"), bytes("x"), bytes("y"))
                   : Result<net::PublicKey>(Errc::unsupported, "another kind of key");
    if (key) keys.push_back({.id = text_in(one, "kid"), .key = *std::move(key)});
  }
  return keys;
}

Result<std::string> read_claims(std::string_view token, const std::vector<ProviderKey>& keys,
                                const IdTokenRules& rules) {
  // HEADER.CLAIMS.SIGNATURE
  const std::size_t first = token.find('.');
  const std::size_t second = first == std::string_view::npos ? first : token.find('.', first + 1);
  if (second == std::string_view::npos || token.size() > token_size_max) {
    return refused("the provider sent no ID token");
  }
  const Json header = parse(from_base64url(token.substr(0, first)).value_or(""));
  const std::string id = text_in(header, "kid");
  const std::string signature = from_base64url(token.substr(second + 1)).value_or("");
  // While a provider changes its key, it may publish several with the same id, or with none.
  const bool is_signed = std::ranges::any_of(keys, [&](const ProviderKey& one) {
    return (id.empty() || one.id.empty() || one.id == id) &&
           one.key.verify(text_in(header, "alg"), token.substr(0, second), signature);
  });
  if (!is_signed) return Error{Errc::not_found, refused("its signature is wrong").context};
  std::string text = from_base64url(token.substr(first + 1, second - first - 1)).value_or("");
  const Json claims = parse(text);
  if (!claims.is_object()) return refused("it contains no claims");
  if (std::string problem = problem_of_claims(claims, rules); !problem.empty()) {
    return refused(std::move(problem));
  }
  return text;
}

bool lacks_claims(std::string_view text, const IdTokenRules& rules) {
  const Json claims = parse(text);
  return text_in(claims, rules.name_claim).empty() || !claims.contains(rules.groups_claim) ||
         lacks_verification(claims, rules);
}

// OpenID Connect Core, 5.3.2: both must have the same `sub`.
Result<std::string> with_user_info(std::string_view text, std::string_view user_info) {
  Json claims = parse(text);
  Json more = parse(user_info);
  if (!more.is_object()) return refused("the provider's UserInfo is no JSON object");
  if (text_in(more, "sub") != text_in(claims, "sub")) {
    return refused("the provider's UserInfo is about another user");
  }
  // `email_verified` is only about the address that came with it.
  if (!claims.contains("email")) {
    if (const auto own = claims.find("email_verified");
        own != claims.end() && (*own == true || *own == "true"))
      claims.erase(own);
  } else if (more.contains("email") && text_in(more, "email") != text_in(claims, "email")) {
    more.erase("email_verified");
  }
  for (const auto& [name, value] : more.items()) {
    if (!claims.contains(name)) claims[name] = value;
  }
  return printed(claims);
}

Result<OidcIdentity> identity_in(std::string_view text, const IdTokenRules& rules) {
  const Json claims = parse(text);
  if (!claims.is_object()) return refused("there are no claims");
  OidcIdentity identity{.name = text_in(claims, rules.name_claim),
                        .groups = texts_in(claims, rules.groups_claim)};
  if (identity.name.empty()) {
    return refused("the provider does not tell the claim '" + rules.name_claim + "'");
  }
  if (rules.name_claim != "email") return identity;
  if (std::string problem = problem_of_email(claims, identity.name, rules); !problem.empty())
    return refused(std::move(problem));
  return identity;
}

Result<OidcIdentity> read_id_token(std::string_view token, const std::vector<ProviderKey>& keys,
                                   const IdTokenRules& rules) {
  const auto claims = read_claims(token, keys, rules);
  return claims ? identity_in(*claims, rules) : claims.error();
}

}  // namespace cluster::gateway
