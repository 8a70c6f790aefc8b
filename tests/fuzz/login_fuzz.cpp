// link: cluster::gateway
// runs: 20000
// Reads what login providers send: their keys, ID tokens and UserInfo, which may be anything. The
// first byte selects the kind.
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "api/model/group_names.hpp"
#include "base/check.hpp"
#include "node/gateway/web/login/id_token.hpp"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace cluster;
  if (size == 0) return 0;
  const std::string_view text(reinterpret_cast<const char*>(data) + 1, size - 1);
  const gateway::IdTokenRules rules{.issuer = "i", .client_id = "c", .nonce = "n"};
  if (data[0] % 4 == 0) {
    gateway::read_provider_keys(text);
  } else if (data[0] % 4 == 1) {
    CLUSTER_CHECK(!gateway::read_id_token(text, {}, rules), "no key can have signed it");
  } else if (data[0] % 4 == 2) {
    const auto claims = gateway::with_user_info(R"({"sub": "1"})", text);
    const auto who = claims ? gateway::identity_in(*claims, rules) : claims.error();
    CLUSTER_CHECK(!who || !who->name.empty(), "everybody has a name");
  } else {
    const std::string stored = operators::stored_group(text);
    CLUSTER_CHECK(operators::shown_name(stored) == text, "a group keeps its name");
  }
  return 0;
}

std::vector<std::string> fuzz_corpus() {
  return {
      std::string(1, 0) + R"({"keys":[{"kty":"EC","kid":"e","crv":"P-256","x":"AA","y":"AA"}]})",
      "\x01"
      "eyJhbGciOiJSUzI1NiJ9.e30.AA",
      "\x02"
      R"({"sub": "1", "email": "a@x", "email_verified": true, "groups": ["a b"]})",
      "\x03"
      "Web%20Team %25"};
}
