// Access tokens as keys for AWS clients, which sign requests and never send their secret.
//
// The secret key is the token. Masters need it to verify a signature, but store only its hash. So
// the key's id carries the token, encrypted with the secrets key, which no backup contains.
#pragma once

#include <string>
#include <string_view>

#include "base/bytes/secret_box.hpp"

namespace cluster {

inline constexpr std::string_view aws_key_prefix = "CLUSTER";

// Both return an empty text if the box is null or lacks the secrets key, or for an invalid id.
std::string aws_access_key_id(SecretBox*, std::string_view token);
std::string token_of_aws_key(SecretBox*, std::string_view key_id);

}  // namespace cluster
