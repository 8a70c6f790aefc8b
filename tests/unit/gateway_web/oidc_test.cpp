// Tokens and keys were made with PyJWT.
#include "node/gateway/web/login/id_token.hpp"

#include "node/gateway/web/login/oidc_flow.hpp"
#include "tests/catch.hpp"

namespace cluster::gateway {
namespace {

constexpr std::string_view keys_text =
    R"({"keys":[{"kty":"RSA","kid":"r","use":"sig","n":"5SB_3XcT2nk80uUBsl6MmNvC43vkIOxY1dCdXxA)"
    R"(ArKCodkas09XakAUrdEgNCGBHVCVIYinEtRW_bBlWMCWfkE7w6diPL9KRlU9TcSp_nGmt5Uf-Dx4s4hmibW9sfQn)"
    R"(c9mO7gTUeSlKnNbYeClrLL0IJ7sVO3k_31XQRl5wX3230p3z3dR7TXho3dq3RKC9_CxfP4eN5sVa84pWr-oLPY_0)"
    R"(yB7xmM7nNk4qysC5LWS9rAIChGoN6KAGxo1fldViUBqvht2KxbAm9GpXTo0Rf8SYgygXp9VL1ntbvifUncnzPvIG)"
    R"(hpY0Xv257VNlRWa2Gyxi4Z-3EhuV2_EpIx-ADqQ","e":"AQAB"},{"kty":"EC","kid":"e","crv":"P-256")"
    R"(,"x":"4i6NRosLX3KFkGq93873_kmi4SjB2rtn8NXYMVbwOjA","y":"BaXLHNurBWy8JNdnKGxIe_7gjzETu63y)"
    R"(YeLT8nsh2J8"},{"kty":"oct","kid":"o","k":"AAAA"}]})";
constexpr std::string_view rsa_token =
    R"(eyJhbGciOiJSUzI1NiIsImtpZCI6InIiLCJ0eXAiOiJKV1QifQ.eyJpc3MiOiJodHRwczovL2xvZ2luLmV4YW1wb)"
    R"(GUuY29tIiwiYXVkIjoiY2x1c3RlciIsIm5vbmNlIjoibiIsImV4cCI6MjAwMDAwMDAwMCwiaWF0IjoxOTAwMDAwM)"
    R"(DAwLCJlbWFpbCI6ImFsaWNlQGV4YW1wbGUuY29tIiwiZW1haWxfdmVyaWZpZWQiOnRydWUsImdyb3VwcyI6WyJ3Z)"
    R"(WIiLCJvcHMiXX0.04U-nVB9aZm2EQal6b2KZul8s94MtsSrgOzQPykvc0ZuIrIYy_hw8fJXjw9G3Aap2seLL_R24)"
    R"(lNrT7YuLpxtOjd3LxG7ey_YSIqtGYGmdKrm-tEs45482qH0kRCmc5dmhLuD96gtbiGfdHDU0ljTI6ZLMIJXuTKVr)"
    R"(Pir-yaC1cF-tP6ylw2_aOimRzCBH6Nqnelsw9sbdwEeldCd6oe_CgwMZ7Giqmb77G6o1LvHG52esnH-x-fU9jeWe)"
    R"(py0lXiJI1BqvXG-LP6ZPkI7zi9I_PzPjTa9DfohA9VZ5kQiahluM8XTt8R8Q5016KM7cWRT1-zGtObzaGSIt9o8t)"
    R"(l0Ftw)";
constexpr std::string_view elliptic_token =
    R"(eyJhbGciOiJFUzI1NiIsImtpZCI6ImUiLCJ0eXAiOiJKV1QifQ.eyJpc3MiOiJodHRwczovL2xvZ2luLmV4YW1wb)"
    R"(GUuY29tIiwiYXVkIjoiY2x1c3RlciIsIm5vbmNlIjoibiIsImV4cCI6MjAwMDAwMDAwMCwiaWF0IjoxOTAwMDAwM)"
    R"(DAwLCJlbWFpbCI6ImFsaWNlQGV4YW1wbGUuY29tIiwiZW1haWxfdmVyaWZpZWQiOnRydWUsImdyb3VwcyI6WyJ3Z)"
    R"(WIiLCJvcHMiXX0.jOqa-T6OlKzTQkkHUb44X0lbFoCNGK8e8SC55I-JLcDocruGWN3RtcJ9425b0kiSoDXiorAJ7)"
    R"(-6PHR9fcZmGcg)";
constexpr std::string_view pss_token =
    R"(eyJhbGciOiJQUzI1NiIsImtpZCI6InIiLCJ0eXAiOiJKV1QifQ.eyJpc3MiOiJodHRwczovL2xvZ2luLmV4YW1wb)"
    R"(GUuY29tIiwiYXVkIjoiY2x1c3RlciIsIm5vbmNlIjoibiIsImV4cCI6MjAwMDAwMDAwMCwiaWF0IjoxOTAwMDAwM)"
    R"(DAwLCJlbWFpbCI6ImFsaWNlQGV4YW1wbGUuY29tIiwiZW1haWxfdmVyaWZpZWQiOnRydWUsImdyb3VwcyI6WyJ3Z)"
    R"(WIiLCJvcHMiXX0.xq2XMKF3WAJad0fJenqhxiEFh9iwu-XIXyox_V7xh_cMy62NAIOxA-uOfO_XT1fdE0HVDbT6O)"
    R"(6ODz5Av8AthsiKH-RnrPecERBecn7MNY6qeuiMiuVQKAIAU3ObsU638GcvhZUH_7Iu4jdWhsv7i6g7I5tOERzwX6)"
    R"(DBMY2fp85gZMJHIo8kSBurpHB6HqmZNGOlrcFpeB_9r6QTv8KtkP6bBmQT6NlYA8SaAgVLOeF-38rrSefnRUC_mG)"
    R"(8YCxz6T9JZbF18DSYwk-StEPPxEQCplwXRZcceWk_P461z1KjXaJxGQmM-GwD_awzjGDs7pxhkFHdW2XG1ShPRSt)"
    R"(NOtDw)";
constexpr std::string_view unverified_token =  // The provider has not verified the address.
    R"(eyJhbGciOiJFUzI1NiIsImtpZCI6ImUiLCJ0eXAiOiJKV1QifQ.eyJpc3MiOiJodHRwczovL2xvZ2luLmV4YW1wb)"
    R"(GUuY29tIiwiYXVkIjoiY2x1c3RlciIsIm5vbmNlIjoibiIsImV4cCI6MjAwMDAwMDAwMCwiaWF0IjoxOTAwMDAwM)"
    R"(DAwLCJlbWFpbCI6ImFsaWNlQGV4YW1wbGUuY29tIiwiZW1haWxfdmVyaWZpZWQiOmZhbHNlLCJncm91cHMiOlsid)"
    R"(2ViIiwib3BzIl19.1ceYyCOCrloGhsWPcIbpgNe9e3vrkLU5uJ8_RCImABOtiTcj5HpThemeK6Q9H3kYKWn9z_8c)"
    R"(1r6a1ehprobT0A)";

WallTime at(std::int64_t seconds) { return WallTime(std::chrono::seconds(seconds)); }

const IdTokenRules rules{.issuer = "https://login.example.com",
                         .client_id = "cluster",
                         .nonce = "n",
                         .now = at(1'950'000'000)};
const OidcIdentity alice{.name = "alice@example.com", .groups = {"web", "ops"}};

std::string problem_with(std::string_view token, const IdTokenRules& other) {
  const auto identity = read_id_token(token, read_provider_keys(keys_text), other);
  return identity ? std::string() : identity.error().context;
}

// Its token is for another login, which a flow notices only after it has accepted the signature.
struct ScriptedProvider {
  std::string methods = "null";
  FetchedPage keys{200, std::string(keys_text)};
  std::string token{rsa_token};
  FetchRequest token_request;
  WallTime now = at(1'950'000'000);
  OidcFlow flow{{.issuer = rules.issuer, .client_id = "cluster", .client_secret = "a&b"},
                [this](const FetchRequest& request) { return respond(request); },
                [this] { return now; }};

  Result<FetchedPage> respond(const FetchRequest& request) {
    if (request.url == "keys") return keys;
    if (request.url == "token") {
      token_request = request;
      return FetchedPage{200, R"({"id_token": ")" + token + "\"}"};
    }
    return FetchedPage{200, R"({"issuer": "https://login.example.com", "jwks_uri": "keys",
        "authorization_endpoint": "auth", "token_endpoint": "token",
        "token_endpoint_auth_methods_supported": )" +
                                methods + "}"};
  }

  bool is_signature_accepted() {
    const OidcStart start = flow.begin("https://c/").value();
    const std::string rest = start.url.substr(start.url.find("&state=") + 7);
    const auto identity =
        flow.finish({.state = rest.substr(0, rest.find('&')), .code = "c", .secret = start.secret});
    return identity.error().context.ends_with("another login");
  }
};

}  // namespace

TEST_CASE("logins follow the provider's change of keys", "[gateway][oidc]") {
  std::string other_keys(keys_text);
  other_keys.replace(other_keys.find("3XcT"), 4, "AAAA");
  ScriptedProvider provider;
  provider.keys.body = other_keys;
  CHECK_FALSE(provider.is_signature_accepted());
  provider.keys.body = keys_text;
  CHECK(provider.is_signature_accepted());

  SECTION("a failed read keeps the known keys") {
    provider.keys = {503, ""};
    provider.token += "AAAA";
    CHECK_FALSE(provider.is_signature_accepted());
    provider.token = rsa_token;
    CHECK(provider.is_signature_accepted());
  }
  SECTION("a withdrawn key expires") {
    provider.keys.body = other_keys;
    provider.now += std::chrono::hours(1);
    CHECK_FALSE(provider.is_signature_accepted());
  }
}

TEST_CASE("several keys of a provider may have the same id, or none", "[gateway][oidc]") {
  auto keys = read_provider_keys(keys_text);
  for (const std::string id : {"e", "", "other"}) {
    for (ProviderKey& key : keys) key.id = id;
    CHECK(read_id_token(elliptic_token, keys, rules).has_value() == (id != "other"));
  }
}

TEST_CASE("the client's secret is sent in one way that the provider announces", "[gateway][oidc]") {
  const std::string only_post = R"(["private_key_jwt", "client_secret_post"])";
  for (const char* methods :
       {only_post.c_str(), "null", R"(["client_secret_post", "client_secret_basic"])"}) {
    ScriptedProvider provider;
    provider.methods = methods;
    CHECK(provider.is_signature_accepted());
    const bool is_posted = methods == only_post;
    CHECK(provider.token_request.form.ends_with("&client_id=cluster&client_secret=a%26b") ==
          is_posted);
    CHECK(provider.token_request.password == (is_posted ? "" : "a%26b"));
  }
}

TEST_CASE("an ID token with a valid signature says who somebody is", "[gateway][oidc]") {
  const auto keys = read_provider_keys(keys_text);
  REQUIRE(keys.size() == 2);
  for (std::string_view token : {rsa_token, elliptic_token, pss_token}) {
    const auto identity = read_id_token(token, keys, rules);
    REQUIRE(identity);
    CHECK(*identity == alice);
  }
}

TEST_CASE("an ID token that was changed or made for somebody else is refused", "[gateway][oidc]") {
  std::string changed(rsa_token);
  changed[changed.find('.') + 20] ^= 1;
  CHECK(problem_with(changed, rules) == "the login is not valid: its signature is wrong");
  // Without a signature: {"alg":"none","kid":"r"}
  const std::string claims(rsa_token.substr(0, rsa_token.rfind('.')));
  const std::string unsigned_token =
      "eyJhbGciOiJub25lIiwia2lkIjoiciJ9" + claims.substr(claims.find('.')) + ".";
  CHECK(problem_with(unsigned_token, rules) == "the login is not valid: its signature is wrong");

  const auto with = [](auto member, auto value) {
    IdTokenRules other = rules;
    other.*member = value;
    return problem_with(elliptic_token, other);
  };
  CHECK(with(&IdTokenRules::issuer, "https://evil.example").ends_with("another issuer"));
  CHECK(with(&IdTokenRules::client_id, "shop").ends_with("another application"));
  CHECK(with(&IdTokenRules::nonce, "m").ends_with("another login"));
  CHECK(with(&IdTokenRules::nonce, "").ends_with("another login"));
  CHECK(with(&IdTokenRules::now, at(2'000'000'100)).ends_with("do the clocks agree?"));
  CHECK(with(&IdTokenRules::name_claim, "upn").ends_with("does not tell the claim 'upn'"));
  CHECK(problem_with(unverified_token, rules)
            .ends_with("has not verified the address alice@example.com"));
  CHECK(problem_with("a.b", rules).ends_with("the provider sent no ID token"));
}

TEST_CASE("a login can only be finished by the browser that began it, once", "[gateway][oidc]") {
  WallTime now = at(1'950'000'000);
  std::vector<FetchRequest> sent;
  OidcFlow flow(
      {.issuer = "https://login.example.com", .client_id = "cluster"},
      [&](const FetchRequest& request) -> Result<FetchedPage> {
        sent.push_back(request);
        if (!request.form.empty()) return FetchedPage{400, R"({"error": "invalid_grant"})"};
        return FetchedPage{200, R"({"issuer": "https://login.example.com",
                      "authorization_endpoint": "https://login.example.com/auth?tenant=1",
                      "token_endpoint": "https://login.example.com/token",
                      "jwks_uri": "https://login.example.com/keys"})"};
      },
      [&] { return now; });
  const auto start = flow.begin("https://c/cluster/v1/login/callback");
  REQUIRE(start);
  CHECK(start->url.starts_with("https://login.example.com/auth?tenant=1&response_type=code&"));
  CHECK(start->url.find("&redirect_uri=https%3A%2F%2Fc%2Fcluster") != std::string::npos);
  CHECK(sent.back().url == "https://login.example.com/.well-known/openid-configuration");

  const std::size_t begin = start->url.find("&state=") + 7;
  const std::string state = start->url.substr(begin, start->url.find('&', begin) - begin);
  const OidcReturn back{.state = state, .code = "c", .secret = start->secret};
  OidcReturn of_other = back;
  of_other.secret = "guessed";
  CHECK(flow.finish(of_other).error().context.find("not begun here") != std::string::npos);
  CHECK(flow.finish(back).error().context.find("invalid_grant") != std::string::npos);
  CHECK(sent.back().form.find("grant_type=authorization_code&code=c&") == 0);
  CHECK(flow.finish(back).error().context.find("not begun here") != std::string::npos);

  const auto late = flow.begin("https://c/");
  REQUIRE(late);
  now += std::chrono::minutes(10);
  const std::size_t place = late->url.find("&state=") + 7;
  const OidcReturn too_late{.state = late->url.substr(place, late->url.find('&', place) - place),
                            .code = "c",
                            .secret = late->secret};
  CHECK(flow.finish(too_late).error().context.find("took too long") != std::string::npos);
}

TEST_CASE("a login asks only for scopes that the provider knows", "[gateway][oidc]") {
  const auto scopes = [](const std::string& known, const char* chosen = nullptr) {
    OidcProvider provider{.issuer = "https://login.example.com", .client_id = "cluster"};
    if (chosen != nullptr) provider.scopes = chosen;
    OidcFlow flow(
        provider,
        [&](const FetchRequest&) -> Result<FetchedPage> {
          return FetchedPage{200, R"({"issuer": "https://login.example.com", )" + known +
                                      R"("authorization_endpoint": "https://login.example.com/auth",
                                          "token_endpoint": "https://login.example.com/token"})"};
        },
        [] { return at(1'950'000'000); });
    const auto start = flow.begin("https://c/");
    REQUIRE(start);
    const std::size_t begin = start->url.find("&scope=") + 7;
    return start->url.substr(begin, start->url.find('&', begin) - begin);
  };
  CHECK(scopes(R"("scopes_supported": ["openid", "email", "profile"],)") ==
        "openid%20email%20profile");
  CHECK(scopes(R"("scopes_supported": ["groups", "email", "openid"],)") ==
        "openid%20email%20groups");
  const std::string all = "openid%20email%20profile%20groups";
  CHECK(scopes(R"("scopes_supported": "what",)") == all);
  CHECK(scopes("") == all);  // Providers need not list them.
  CHECK(scopes(R"("scopes_supported": ["openid"],)", "openid email profile groups") == all);
  CHECK(scopes(R"("scopes_supported": ["openid"],)", "openid api://x/groups") ==
        "openid%20api%3A%2F%2Fx%2Fgroups");
}

TEST_CASE("UserInfo tells what the ID token does not", "[gateway][oidc]") {
  const std::string whole = R"({"sub": "1", "email": "a@x", "email_verified": true, "groups": []})";
  CHECK_FALSE(lacks_claims(whole, rules));
  const std::string token = R"({"sub": "1", "email": "a@x", "email_verified": true})";
  CHECK(lacks_claims(token, rules));
  CHECK(lacks_claims(R"({"sub": "1", "groups": []})", rules));

  const auto claims =
      with_user_info(token, R"({"sub": "1", "email": "evil@x", "groups": ["web", "Web Team"]})");
  REQUIRE(claims);
  CHECK(*identity_in(*claims, rules) == OidcIdentity{.name = "a@x", .groups = {"web", "Web Team"}});
  CHECK(with_user_info(token, R"({"sub": "2", "groups": ["admins"]})")
            .error()
            .context.ends_with("about another user"));
  CHECK(with_user_info(token, "signed.by.somebody").error().code == Errc::permission);
  // The address must be verified there, too.
  const auto doubtful =
      with_user_info(R"({"sub": "1"})", R"({"sub": "1", "email": "a@x", "email_verified": false})");
  REQUIRE(doubtful);
  CHECK(identity_in(*doubtful, rules).error().context.find("has not verified") !=
        std::string::npos);
}

TEST_CASE("only a verified address is a name", "[gateway][oidc]") {
  IdTokenRules trusting = rules;
  trusting.trusts_email = true;
  const std::string untold = R"({"sub": "1", "email": "a@x", "groups": []})";
  CHECK(lacks_claims(untold, rules));
  CHECK_FALSE(identity_in(untold, rules));
  CHECK(identity_in(untold, trusting));
  CHECK_FALSE(identity_in(R"({"email": "a@x", "email_verified": false})", trusting));
  for (const std::string name : {"admin", "admin@", "@admin"})
    CHECK_FALSE(identity_in(R"({"email_verified": true, "email": ")" + name + "\"}", trusting));

  const auto with = [](const std::string& token, const char* info) {
    return identity_in(with_user_info(token, info).value(), rules).has_value();
  };
  CHECK(with(untold, R"({"sub": "1", "email": "a@x", "email_verified": true})"));
  CHECK_FALSE(with(untold, R"({"sub": "1", "email": "other@x", "email_verified": true})"));
  CHECK_FALSE(with(R"({"sub": "1", "email_verified": true})", R"({"sub": "1", "email": "a@x"})"));
}

TEST_CASE("a master asks login providers only over TLS, or on its own machine", "[gateway][oidc]") {
  CHECK(is_private_url("https://login.example.com/x"));
  CHECK(is_private_url("http://127.0.0.1:8080/x"));
  CHECK(!is_private_url("http://login.example.com:80/"));
  CHECK(!is_private_url("http://127.0.0.1:80@login.example.com:80/"));
  CHECK(!is_private_url("file:///etc/passwd"));
}

}  // namespace cluster::gateway
