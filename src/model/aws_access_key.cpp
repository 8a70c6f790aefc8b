#include "model/aws_access_key.hpp"

#include "base/bytes/sha256.hpp"
#include "base/text/hex.hpp"
#include "base/text/lower_case.hpp"

namespace cluster {
namespace {

constexpr std::string_view aws_key_prefix = "CLUSTER";
constexpr std::string_view access_token_prefix = "cluster_";
constexpr std::size_t token_id_digits = 16;
constexpr std::size_t token_secret_digits = 64;

std::array<std::uint8_t, 32> hash_of_secret(std::string_view secret) {
  Sha256 sum;
  sum.add(secret);
  return sum.bytes();
}

// Encrypts or decrypts. Each key stream is used for one secret only.
std::string masked_secret(std::string_view digits, const std::array<std::uint8_t, 32>& hash) {
  std::string stream = sha256_hex("aws-access-key" + std::string(hash.begin(), hash.end()));
  for (std::size_t i = 0; i < token_secret_digits; ++i)
    stream[i] = hex_digits[(hex_digits.find(stream[i]) ^ hex_digits.find(digits[i])) & 15];
  return stream;
}

}  // namespace

std::string aws_access_key_id(std::string_view token) {
  if (!token.starts_with(access_token_prefix)) return {};
  token.remove_prefix(access_token_prefix.size());
  if (token.size() != token_id_digits + 1 + token_secret_digits) return {};
  const std::string_view secret = token.substr(token_id_digits + 1);
  return std::string(aws_key_prefix) + upper_case(token.substr(0, token_id_digits)) +
         upper_case(masked_secret(secret, hash_of_secret(secret)));
}

std::string token_id_of_aws_key(std::string_view key_id) {
  if (!key_id.starts_with(aws_key_prefix)) return {};
  key_id.remove_prefix(aws_key_prefix.size());
  if (key_id.size() != token_id_digits + token_secret_digits) return {};
  return lower_case(key_id.substr(0, token_id_digits));
}

std::string token_of_aws_key(std::string_view key_id, const std::array<std::uint8_t, 32>& hash) {
  const std::string id = token_id_of_aws_key(key_id);
  if (id.empty()) return {};
  const std::string secret =
      masked_secret(lower_case(key_id.substr(key_id.size() - token_secret_digits)), hash);
  if (hash_of_secret(secret) != hash) return {};
  return std::string(access_token_prefix) + id + "_" + secret;
}

}  // namespace cluster
