#include "adapters/ecs/signature.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "adapters/ecs/protocol.hpp"
#include "base/bytes/sha256.hpp"
#include "base/text/hex.hpp"
#include "base/text/lower_case.hpp"
#include "base/text/parse.hpp"
#include "cluster/project_names.hpp"
#include "cluster/text.hpp"
#include "runtime/net/tls/hmac.hpp"

namespace cluster::ecs {
namespace {

constexpr std::string_view signature_algorithm = "AWS4-HMAC-SHA256";
constexpr std::size_t authorization_size_max = 2048;
constexpr std::chrono::minutes clock_skew_max{5};

std::string canonical_value(const SignedRequest& request, const std::string& name) {
  std::vector<std::string> values;
  for (const auto& [key, value] : request.headers) {
    if (lower_case(key) == name)
      values.push_back(
          fmt::to_string(fmt::join(split<std::string>(value, " \t", EmptyFields::drop), " ")));
  }
  return fmt::to_string(fmt::join(values, ","));
}

}  // namespace

Result<Authorization> parse_authorization(std::string_view header) {
  const Error incomplete =
      fault("IncompleteSignatureException",
            "write Authorization as AWS4-HMAC-SHA256 Credential=KEY/DAY/REGION/ecs/aws4_request, "
            "SignedHeaders=NAMES, Signature=HEX");
  if (header.size() > authorization_size_max) return incomplete;
  const std::vector<std::string> words = split<std::string>(header, " ,", EmptyFields::drop);
  const auto value = [&](std::string_view name) {
    const auto found = std::ranges::find_if(
        words, [&](const std::string& word) { return word.starts_with(name); });
    return found == words.end() ? std::string() : found->substr(name.size());
  };
  const std::vector<std::string> scope =
      split<std::string>(value("Credential="), "/", EmptyFields::drop);
  if (scope.size() != 5 || words.front() != signature_algorithm || !is_project_name(scope[2]) ||
      scope[4] != "aws4_request" || value("Signature=").empty())
    return incomplete;
  return Authorization{.key_id = scope[0],
                       .day = scope[1],
                       .region = scope[2],
                       .service = scope[3],
                       .signed_headers = value("SignedHeaders="),
                       .signature = value("Signature=")};
}

Result<void> verify_signature(const SignedRequest& request, const Authorization& given,
                              std::string_view secret, WallTime now) {
  const auto wrong = [](const std::string& why) { return fault("InvalidSignatureException", why); };
  const std::vector<std::string> names =
      split<std::string>(given.signed_headers, ";", EmptyFields::drop);
  for (const std::string needed : {"host", "x-amz-target"}) {
    if (std::ranges::count(names, needed) == 0)
      return wrong("SignedHeaders must include " + needed);
  }
  const std::string time = canonical_value(request, "x-amz-date");
  const auto at = parse_utc_time(time);
  if (!at || time.substr(0, 8) != given.day || given.service != "ecs")
    return wrong("Credential must name the day of X-Amz-Date and the service ecs");
  // SDKs correct their clocks when they find these first words.
  if (std::chrono::abs(*at - now) > clock_skew_max)
    return wrong("Signature expired: " + time + " is more than 5 minutes from " + utc_text(now));

  std::string canonical = "POST\n/\n\n";
  for (const std::string& name : names)
    canonical += name + ":" + canonical_value(request, name) + "\n";
  canonical += "\n" + given.signed_headers + "\n" + sha256_hex(request.body);
  const std::vector<std::string> scope{given.day, given.region, given.service, "aws4_request"};
  std::string key = "AWS4" + std::string(secret);
  for (const std::string& part : scope) key = net::hmac_sha256(key, part);
  const std::string text = fmt::format("{}\n{}\n{}\n{}", signature_algorithm, time,
                                       fmt::join(scope, "/"), sha256_hex(canonical));
  if (net::is_same_hmac(hex_of(net::hmac_sha256(key, text)), given.signature)) return {};
  return wrong("the signature does not match; check the secret access key");
}

}  // namespace cluster::ecs
