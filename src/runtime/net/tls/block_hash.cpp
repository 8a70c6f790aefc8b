#include "runtime/net/tls/block_hash.hpp"

#include <openssl/evp.h>

#include <array>

#include "base/check.hpp"
#include "runtime/net/tls/openssl.hpp"

namespace cluster::net {

Result<std::string> hash_blocks(ByteView key, ByteView data, std::size_t block_size) {
  CLUSTER_CHECK(key.size() == block_hash_key_size && block_size > 0,
                "there are a key and a block size");
  const OpensslUse use;
  if (!use) return Error{Errc::closed, "the process is exiting"};
  const auto raw = [](ByteView bytes) {
    return reinterpret_cast<const unsigned char*>(bytes.data());
  };
  const OpensslPointer<EVP_MAC, EVP_MAC_free> algorithm(
      EVP_MAC_fetch(nullptr, "POLY1305", nullptr));
  const OpensslPointer<EVP_MAC_CTX, EVP_MAC_CTX_free> mac(
      algorithm ? EVP_MAC_CTX_new(algorithm.get()) : nullptr);
  bool is_done = mac != nullptr;
  std::array<unsigned char, block_hash_size> tag{};
  std::string hashes;
  for (std::size_t at = 0; is_done && at < data.size(); at += block_size) {
    const ByteView block = data.substr(at, block_size);
    std::size_t size = 0;
    is_done = EVP_MAC_init(mac.get(), raw(key), key.size(), nullptr) == 1 &&
              EVP_MAC_update(mac.get(), raw(block), block.size()) == 1 &&
              EVP_MAC_final(mac.get(), tag.data(), &size, tag.size()) == 1;
    hashes.append(reinterpret_cast<const char*>(tag.data()), tag.size());
  }
  if (!is_done) return Error{Errc::failed, "cannot hash data: " + take_openssl_error()};
  return hashes;
}

}  // namespace cluster::net
