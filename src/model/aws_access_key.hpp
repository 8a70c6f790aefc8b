// Access tokens as keys for AWS clients, which sign requests and never send their secret. Pure.
//
// The secret key is the token. Masters need it to verify a signature, but store only its hash. So
// the key's id carries the token encrypted with that hash, and neither of the two alone reveals it.
#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <string_view>

namespace cluster {

// These functions return an empty text if their first argument has another form.
std::string aws_access_key_id(std::string_view token);
std::string token_id_of_aws_key(std::string_view key_id);
// It is also empty if the result does not have this hash.
std::string token_of_aws_key(std::string_view key_id, const std::array<std::uint8_t, 32>& hash);

}  // namespace cluster
