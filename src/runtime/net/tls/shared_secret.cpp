#include "runtime/net/tls/shared_secret.hpp"

#include <openssl/evp.h>

#include <algorithm>
#include <chrono>
#include <cstdlib>
#include <memory>
#include <set>
#include <utility>

#include "base/text/hex.hpp"
#include "cluster/secret.hpp"
#include "runtime/net/tls/openssl.hpp"
#include "runtime/net/tls/signing.hpp"
#include "runtime/peer_names.hpp"

namespace cluster::net {
namespace {

constexpr std::string_view secret_blanks = " \t\r\n";
constexpr std::size_t secret_size_min = 32;
constexpr std::size_t secret_size_max = 1024;
constexpr int secret_bits_min = 78;
// Anybody who reaches a port can test guesses against the derived key, so each one must be slow.
constexpr std::uint64_t scrypt_cost = 1 << 14;
constexpr std::string_view scrypt_salt = "libcluster shared secret 1";
constexpr std::size_t derived_key_size = 32;
constexpr std::size_t derived_proof_size = 16;
// The secret has no lifetime, so its certificates do not depend on clocks.
constexpr Validity secret_validity{WallTime(std::chrono::days(1)),
                                   WallTime(std::chrono::years(250))};

// Returns how surprising a character is after another. In words, vowels and consonants take turns.
int bits_after(char before, char now) {
  const auto is_digit = [](char c) { return c >= '0' && c <= '9'; };
  const auto is_letter = [](char c) { return (c | 0x20) >= 'a' && (c | 0x20) <= 'z'; };
  const auto is_vowel = [](char c) { return std::string_view("aeiouyAEIOUY").contains(c); };
  const auto is_base64 = [&](char c) {
    return is_digit(c) || is_letter(c) || c == '+' || c == '/';
  };
  if (!is_base64(before) || !is_base64(now)) return 1;
  if (is_letter(before) && is_letter(now) && is_vowel(before) != is_vowel(now)) return 1;
  return is_digit(before) && is_digit(now) ? 2 : 5;
}

// Estimates the randomness. Repetitions, and sequences such as "abcd" or "qwer", have none.
int estimate_bits(std::string_view text) {
  constexpr std::string_view keyboard = "qwertyuiopasdfghjklzxcvbnm";
  const bool is_hex = text.find_first_not_of("0123456789abcdefABCDEF-") == std::string_view::npos;
  std::set<std::string_view> pairs;
  int bits = 0;
  for (std::size_t i = 1; i < text.size(); ++i) {
    const std::string_view pair = text.substr(i - 1, 2);
    const bool continues = i > 1 && text[i] - text[i - 1] == text[i - 1] - text[i - 2];
    if (!pairs.insert(pair).second || continues || keyboard.contains(pair)) continue;
    bits += is_hex ? 4 : bits_after(pair[0], pair[1]);
  }
  return bits;
}

std::string problem_of_secret(std::string_view secret) {
  if (secret.empty()) return "there is no secret (is CLUSTER_SECRET set?)";
  if (secret.size() > secret_size_max) return "the secret has more than 1,024 bytes";
  if (secret.size() < secret_size_min) return "the secret has fewer than 32 characters";
  if (secret.find_first_of(secret_blanks) != std::string_view::npos)
    return "the secret has several words";
  // Base64 may begin with a slash too.
  const bool has_folders =
      secret.find_first_of("._-") != std::string_view::npos || std::ranges::count(secret, '/') > 4;
  if (has_folders &&
      (secret.starts_with('/') || secret.starts_with("./") || secret.starts_with("~/")))
    return "the secret looks like the path of a file instead of its contents";
  return estimate_bits(secret) < secret_bits_min ? "the secret could be guessed" : "";
}

class FixedCertificates final : public CertificateSource {
 public:
  explicit FixedCertificates(Certificates given)
      : certificates_(std::make_shared<const Certificates>(std::move(given))) {}
  Result<std::shared_ptr<const Certificates>> certificates() override { return certificates_; }

 private:
  const std::shared_ptr<const Certificates> certificates_;
};

}  // namespace

Result<DerivedKeys> derive_keys(std::string_view secret) {
  constexpr std::string_view byte_order_mark = "\xef\xbb\xbf";
  if (secret.starts_with(byte_order_mark)) secret.remove_prefix(byte_order_mark.size());
  secret.remove_prefix(std::min(secret.find_first_not_of(secret_blanks), secret.size()));
  secret = secret.substr(0, secret.find_last_not_of(secret_blanks) + 1);
  std::string one_line(secret);  // Long base64 is wrapped.
  std::erase_if(one_line, [](char c) { return c == '\r' || c == '\n'; });
  secret = one_line;
  if (const std::string problem = problem_of_secret(secret); !problem.empty()) {
    return Error{Errc::invalid_argument,
                 problem + "; make one with `openssl rand -base64 32`, and give it to all copies"};
  }
  const OpensslUse use;
  if (!use) return Error{Errc::closed, "this process is exiting"};
  std::string bytes(derived_key_size + derived_proof_size, '\0');
  if (EVP_PBE_scrypt(secret.data(), secret.size(),
                     reinterpret_cast<const unsigned char*>(scrypt_salt.data()), scrypt_salt.size(),
                     scrypt_cost, 8, 1, 0, reinterpret_cast<unsigned char*>(bytes.data()),
                     bytes.size()) != 1)
    return Error{Errc::failed, "cannot derive a key: " + take_openssl_error()};
  bytes[0] &= 0x7f;  // The key must be below the order of the curve.
  auto authority = make_authority("cluster secret", secret_validity,
                                  std::string_view(bytes).substr(0, derived_key_size));
  if (!authority) return std::move(authority).error();
  return DerivedKeys{*std::move(authority), hex_of(bytes.substr(derived_key_size))};
}

Result<Tls> tls_of(const DerivedKeys& keys) {
  const auto own = issue(keys.authority, {.common_name = "holder of the secret",
                                          .uris = {std::string(runtime::secret_holder_name)},
                                          .hosts = {},
                                          .validity = secret_validity});
  if (!own) return own.error();
  return Tls{std::make_shared<FixedCertificates>(
      Certificates{own->certificate, own->key, keys.authority.certificate})};
}

}  // namespace cluster::net

namespace cluster {

std::string secret_from_environment() {
  const char* secret = std::getenv("CLUSTER_SECRET");
  return secret != nullptr ? secret : "";
}

Result<std::string> make_secret() {
  const auto bytes = net::random_bytes(32);
  if (!bytes) return bytes.error();
  return hex_of(*bytes);
}

Result<Tls> tls_from_secret(std::string_view secret) {
  const auto keys = net::derive_keys(secret);
  if (!keys) return keys.error();
  return net::tls_of(*keys);
}

}  // namespace cluster
