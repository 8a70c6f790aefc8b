#include "runtime/net/tls/account_key.hpp"

#include <openssl/core_names.h>
#include <openssl/pem.h>
#include <openssl/sha.h>

#include <algorithm>
#include <array>
#include <span>

#include "base/text/base64.hpp"
#include "runtime/net/tls/openssl.hpp"

namespace cluster::net {
namespace {

std::string jwk_base64(std::span<const unsigned char> bytes) {
  return to_base64url(std::string(bytes.begin(), bytes.end()));
}

}  // namespace

Result<std::string> make_account_key() {
  const OpensslUse use;
  if (!use) return Error{Errc::closed, "the process is exiting"};
  const KeyPointer key(EVP_PKEY_Q_keygen(nullptr, nullptr, "EC", "P-256"));
  const BioPointer out(BIO_new(BIO_s_mem()));
  if (!key || !out ||
      PEM_write_bio_PrivateKey_traditional(out.get(), key.get(), nullptr, nullptr, 0, nullptr,
                                           nullptr) != 1) {
    return Error{Errc::failed, "cannot create a key: " + take_openssl_error()};
  }
  std::string text(BIO_ctrl_pending(out.get()), '\0');
  BIO_read(out.get(), text.data(), static_cast<int>(text.size()));
  return text;
}

Result<std::string> account_thumbprint(const std::string& key) {
  const OpensslUse use;
  if (!use) return Error{Errc::closed, "the process is exiting"};
  const KeyPointer parsed = read_key(open_pem(key).get());
  std::array<unsigned char, 65> point{};  // A tag, x and y.
  std::size_t size = 0;
  if (!parsed ||
      EVP_PKEY_get_octet_string_param(parsed.get(), OSSL_PKEY_PARAM_ENCODED_PUBLIC_KEY,
                                      point.data(), point.size(), &size) != 1 ||
      size != point.size()) {
    return Error{Errc::invalid_argument,
                 "the account key is no P-256 key: " + take_openssl_error()};
  }
  const std::string jwk = R"({"crv":"P-256","kty":"EC","x":")" +
                          jwk_base64(std::span(point).subspan(1, 32)) + R"(","y":")" +
                          jwk_base64(std::span(point).subspan(33)) + "\"}";
  std::array<unsigned char, SHA256_DIGEST_LENGTH> sum{};
  if (EVP_Digest(jwk.data(), jwk.size(), sum.data(), nullptr, EVP_sha256(), nullptr) != 1)
    return Error{Errc::failed, "cannot hash the account key: " + take_openssl_error()};
  return jwk_base64(sum);
}

}  // namespace cluster::net
