// Verifies AWS Signature Version 4. Pure.
#pragma once

#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "cluster/result.hpp"
#include "cluster/types.hpp"

namespace cluster::ecs {

struct Authorization {
  std::string key_id{};
  std::string day{};
  std::string region{};
  std::string service{};
  std::string signed_headers{};  // "host;x-amz-date"
  std::string signature{};
};

// A request to POST /, without a query.
struct SignedRequest {
  std::vector<std::pair<std::string, std::string>> headers{};
  std::string_view body{};
};

Result<Authorization> parse_authorization(std::string_view header);

// Accepts a signature for ECS that covers the operation, and is at most five minutes from `now`.
Result<void> verify_signature(const SignedRequest&, const Authorization&, std::string_view secret,
                              WallTime now);

}  // namespace cluster::ecs
