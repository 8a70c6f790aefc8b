#include "node/gateway/web/login/oidc_flow.hpp"

#include <algorithm>
#include <array>
#include <nlohmann/json.hpp>
#include <string_view>
#include <utility>

#include "base/bytes/sha256.hpp"
#include "base/random.hpp"
#include "base/text/base64.hpp"
#include "base/text/json_text.hpp"
#include "base/text/url_encoding.hpp"

namespace cluster::gateway {
namespace {

constexpr std::size_t pending_max = 10'000;
constexpr auto pending_time_max = std::chrono::minutes(10);
constexpr auto addresses_lifetime = std::chrono::hours(1);
constexpr auto keys_lifetime = std::chrono::hours(1);

constexpr std::array<std::string_view, 4> usual_scopes = {"openid", "email", "profile", "groups"};

// Returns 256 random bits.
std::string random_text() {
  std::string bytes;
  for (int i = 0; i < 4; ++i) {
    const std::uint64_t part = system_random();
    bytes.append(reinterpret_cast<const char*>(&part), sizeof part);
  }
  return to_base64url(bytes);
}

std::string sha256_text(std::string_view text) {
  Sha256 sum;
  sum.add(text);
  const auto bytes = sum.bytes();
  return to_base64url({reinterpret_cast<const char*>(bytes.data()), bytes.size()});
}

std::optional<std::vector<std::string>> texts_in(const nlohmann::json& object, const char* name) {
  const auto found = object.is_object() ? object.find(name) : object.end();
  if (found == object.end() || !found->is_array()) return std::nullopt;
  std::vector<std::string> texts;
  for (const auto& one : *found) {
    if (one.is_string()) texts.push_back(one.get<std::string>());
  }
  return texts;
}

// OpenID Connect Discovery, 3: Basic authentication is the default.
bool announces_only_secret_in_form(const nlohmann::json& configuration) {
  const auto methods = texts_in(configuration, "token_endpoint_auth_methods_supported");
  return methods && std::ranges::count(*methods, "client_secret_post") > 0 &&
         std::ranges::count(*methods, "client_secret_basic") == 0;
}

std::string without_slash(std::string url) {
  if (url.ends_with('/')) url.pop_back();
  return url;
}

}  // namespace

OidcFlow::OidcFlow(OidcProvider provider, Fetch fetch, std::function<WallTime()> now)
    : provider_(std::move(provider)), fetch_(std::move(fetch)), now_(std::move(now)) {}

Result<void> OidcFlow::find_addresses() {
  if (!addresses_.tokens.empty() && now_() < addresses_.read_at + addresses_lifetime) return {};
  const std::string url = without_slash(provider_.issuer) + "/.well-known/openid-configuration";
  const auto page = fetch_({.url = url});
  if (!page) return page.error();
  const auto json = json_from<nlohmann::json>(page->body);
  Addresses found{.authorization = text_in(json, "authorization_endpoint"),
                  .tokens = text_in(json, "token_endpoint"),
                  .keys = text_in(json, "jwks_uri"),
                  .user_info = text_in(json, "userinfo_endpoint"),
                  .scopes = texts_in(json, "scopes_supported"),
                  .wants_secret_in_form = announces_only_secret_in_form(json),
                  .read_at = now_()};
  if (page->status != 200 || found.authorization.empty() || found.tokens.empty()) {
    return Error{Errc::unreachable, url + " does not describe a login provider (status " +
                                        std::to_string(page->status) + ")"};
  }
  if (text_in(json, "issuer") != provider_.issuer) {
    return Error{Errc::permission, url + " is of another issuer: " + text_in(json, "issuer")};
  }
  addresses_ = std::move(found);
  return {};
}

Result<void> OidcFlow::read_keys() {
  const auto page = fetch_({.url = addresses_.keys});
  if (!page) return page.error();
  auto keys = read_provider_keys(page->body);
  if (page->status != 200 || keys.empty()) {
    return Error{Errc::unreachable, addresses_.keys + " has no key that can be used (status " +
                                        std::to_string(page->status) + ")"};
  }
  keys_ = std::move(keys);
  keys_read_at_ = now_();
  return {};
}

// Many providers refuse a scope that they do not know, and only some know "groups". What an
// operator has chosen is sent as it is, because a provider need not list all that it knows.
std::string OidcFlow::scopes() const {
  if (!provider_.scopes.empty()) return provider_.scopes;
  const auto& known = addresses_.scopes;
  std::string wanted;
  for (std::string_view scope : usual_scopes) {
    const bool is_known =
        scope == "openid" || !known || std::ranges::find(*known, scope) != known->end();
    if (is_known) wanted.append(wanted.empty() ? "" : " ").append(scope);
  }
  return wanted;
}

void OidcFlow::forget_old() {
  std::erase_if(pending_,
                [&](const auto& entry) { return entry.second.begun + pending_time_max <= now_(); });
}

Result<OidcStart> OidcFlow::begin(const std::string& callback) {
  if (auto found = find_addresses(); !found) return std::move(found).error();
  forget_old();
  if (pending_.size() >= pending_max) {
    return Error{Errc::overloaded, "too many logins are open; try again in some minutes"};
  }
  const std::string state = random_text();
  Pending login{.secret = random_text(),
                .nonce = random_text(),
                .verifier = random_text(),
                .callback = callback,
                .begun = now_()};
  const char* separator = addresses_.authorization.find('?') == std::string::npos ? "?" : "&";
  OidcStart start{
      .url = addresses_.authorization + separator + "response_type=code&client_id=" +
             url_encoded(provider_.client_id) + "&redirect_uri=" + url_encoded(callback) +
             "&scope=" + url_encoded(scopes()) + "&state=" + state + "&nonce=" + login.nonce +
             "&code_challenge_method=S256&code_challenge=" + sha256_text(login.verifier),
      .secret = login.secret};
  pending_.emplace(state, std::move(login));
  return start;
}

Result<OidcFlow::Tokens> OidcFlow::exchange(const std::string& code, const Pending& login) {
  FetchRequest request{.url = addresses_.tokens,
                       .form = "grant_type=authorization_code&code=" + url_encoded(code) +
                               "&redirect_uri=" + url_encoded(login.callback) +
                               "&code_verifier=" + login.verifier};
  if (provider_.client_secret.empty()) {
    request.form += "&client_id=" + url_encoded(provider_.client_id);
  } else if (addresses_.wants_secret_in_form) {
    request.form += "&client_id=" + url_encoded(provider_.client_id) +
                    "&client_secret=" + url_encoded(provider_.client_secret);
  } else {
    request.user = url_encoded(provider_.client_id);
    request.password = url_encoded(provider_.client_secret);
  }
  const auto page = fetch_(request);
  if (!page) return page.error();
  const auto json = json_from<nlohmann::json>(page->body);
  if (page->status == 200) {
    return Tokens{.id = text_in(json, "id_token"), .access = text_in(json, "access_token")};
  }
  std::string why = text_in(json, "error") + " " + text_in(json, "error_description");
  return Error{Errc::permission, "the login provider refused the login: " + why};
}

Result<std::string> OidcFlow::claims_in(const std::string& id_token, const IdTokenRules& rules) {
  if (keys_read_at_ + keys_lifetime <= now_()) keys_.clear();  // Some may have been withdrawn.
  auto claims = read_claims(id_token, keys_, rules);
  // This needs no rate limit, because the token comes from the provider and not from the browser.
  if (!claims && claims.error().code == Errc::not_found) {
    if (auto read = read_keys(); !read) return std::move(read).error();
    claims = read_claims(id_token, keys_, rules);
  }
  if (!claims && claims.error().code == Errc::not_found) {
    return Error{Errc::permission, claims.error().context};
  }
  return claims;
}

// A login without the groups would silently lack rights, so it fails if UserInfo does not answer.
Result<std::string> OidcFlow::with_user_info(std::string claims, const std::string& access_token) {
  if (addresses_.user_info.empty() || access_token.empty()) return claims;
  const auto page = fetch_({.url = addresses_.user_info, .bearer = access_token});
  if (!page) return page.error();
  if (page->status != 200) {
    return Error{Errc::unreachable, addresses_.user_info + " does not tell who logs in (status " +
                                        std::to_string(page->status) + ")"};
  }
  return gateway::with_user_info(claims, page->body);
}

Result<OidcIdentity> OidcFlow::finish(const OidcReturn& back) {
  forget_old();
  const auto found = pending_.find(back.state);
  if (found == pending_.end() || found->second.secret != back.secret) {
    return Error{Errc::permission, "this login was not begun here, or took too long; begin again"};
  }
  const Pending login = std::move(found->second);
  pending_.erase(found);
  if (back.code.empty()) {
    return Error{Errc::permission, "the login provider refused the login: " + back.problem};
  }
  if (auto known = find_addresses(); !known) return std::move(known).error();
  const auto tokens = exchange(back.code, login);
  if (!tokens) return tokens.error();
  const IdTokenRules rules{.issuer = provider_.issuer,
                           .client_id = provider_.client_id,
                           .nonce = login.nonce,
                           .name_claim = provider_.name_claim,
                           .groups_claim = provider_.groups_claim,
                           .now = now_(),
                           .trusts_email = provider_.trusts_email};
  auto claims = claims_in(tokens->id, rules);
  if (claims && lacks_claims(*claims, rules)) {
    claims = with_user_info(*std::move(claims), tokens->access);
  }
  return claims ? identity_in(*claims, rules) : claims.error();
}

}  // namespace cluster::gateway
