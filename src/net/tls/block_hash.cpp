#include "net/tls/block_hash.hpp"

#include <openssl/evp.h>

#include <array>

#include "base/check.hpp"
#include "net/tls/openssl.hpp"

namespace cluster::net {

Result<std::string> hash_blocks(ByteView key, ByteView data, std::size_t block_size) {
  CLUSTER_CHECK(key.size() == block_hash_size && block_size > 0,
                "there are a key and a block size");
  const OpensslUse use;
  if (!use) return Error{Errc::closed, "the process is exiting"};
  const auto raw = [](ByteView bytes) {
    return reinterpret_cast<const unsigned char*>(bytes.data());
  };
  const OpensslPointer<EVP_CIPHER_CTX, EVP_CIPHER_CTX_free> owner(EVP_CIPHER_CTX_new());
  EVP_CIPHER_CTX* cipher = owner.get();
  bool is_done = cipher != nullptr &&
                 EVP_EncryptInit_ex(cipher, EVP_aes_128_gcm(), nullptr, raw(key), nullptr) == 1;
  const std::array<unsigned char, 12> nonce{};
  std::array<unsigned char, block_hash_size> tag{};
  std::string hashes;
  for (std::size_t at = 0; is_done && at < data.size(); at += block_size) {
    const ByteView block = data.substr(at, block_size);
    int size = 0;
    is_done = EVP_EncryptInit_ex(cipher, nullptr, nullptr, nullptr, nonce.data()) == 1 &&
              EVP_EncryptUpdate(cipher, nullptr, &size, raw(block),
                                static_cast<int>(block.size())) == 1 &&
              EVP_EncryptFinal_ex(cipher, tag.data(), &size) == 1 &&
              EVP_CIPHER_CTX_ctrl(cipher, EVP_CTRL_GCM_GET_TAG, block_hash_size, tag.data()) == 1;
    hashes.append(reinterpret_cast<const char*>(tag.data()), tag.size());
  }
  if (!is_done) return Error{Errc::failed, "cannot hash data: " + take_openssl_error()};
  return hashes;
}

}  // namespace cluster::net
