#include "runtime/net/tls/hmac.hpp"

#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>

#include <array>

#include "base/check.hpp"
#include "runtime/net/tls/openssl.hpp"

namespace cluster::net {

std::string hmac_sha256(ByteView key, ByteView data) {
  std::array<unsigned char, hmac_size> code{};
  OpensslUse use;
  // The process is exiting; this value matches no valid code.
  if (!use) return std::string(hmac_size, '\0');
  unsigned size = 0;
  const unsigned char* made =
      HMAC(EVP_sha256(), key.data(), static_cast<int>(key.size()),
           reinterpret_cast<const unsigned char*>(data.data()), data.size(), code.data(), &size);
  CLUSTER_CHECK(made != nullptr && size == hmac_size, "OpenSSL has SHA-256");
  return {reinterpret_cast<const char*>(code.data()), code.size()};
}

bool is_same_hmac(ByteView a, ByteView b) {
  return a.size() == b.size() && CRYPTO_memcmp(a.data(), b.data(), a.size()) == 0;
}

}  // namespace cluster::net
