// The text of a join token: "cluster-KIND-" and base64url. Pure.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "cluster/client/identities.hpp"
#include "cluster/result.hpp"

namespace cluster::pki {

inline constexpr std::size_t token_secret_size = 16;  // In bytes.

struct Token {
  IdentityKind kind = IdentityKind::agent;
  std::string fingerprint{};  // This and the secret are hexadecimal digits.
  std::string secret{};
  std::vector<Endpoint> addresses{};

  friend bool operator==(const Token&, const Token&) = default;
};

std::string encode_token(const Token&);
// The error never quotes the text, which is a secret.
Result<Token> decode_token(std::string_view text);

// True if a token can invite a user of this name.
bool is_user_name(const std::string& name);

}  // namespace cluster::pki
