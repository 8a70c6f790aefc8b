#include "base/bytes/sha256.hpp"

#include <openssl/sha.h>

#include <new>

// Unlike their successor EVP, these functions cannot fail, allocate nothing, and need no global
// state. So they also work in cores, after a fork, and while the process exits.
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wdeprecated-declarations"

namespace cluster {

Sha256::Sha256() {
  static_assert(sizeof(SHA256_CTX) <= sizeof context_ && alignof(SHA256_CTX) <= alignof(Sha256));
  SHA256_Init(new (context_.data()) SHA256_CTX);
}

void Sha256::add(std::string_view data) {
  SHA256_Update(reinterpret_cast<SHA256_CTX*>(context_.data()), data.data(), data.size());
}

std::array<std::uint8_t, 32> Sha256::bytes() {
  std::array<std::uint8_t, 32> digest{};
  SHA256_Final(digest.data(), reinterpret_cast<SHA256_CTX*>(context_.data()));
  return digest;
}

#pragma GCC diagnostic pop

std::string Sha256::hex() {
  std::string text;
  for (const std::uint8_t byte : bytes()) {
    for (const int shift : {4, 0}) text += "0123456789abcdef"[byte >> shift & 15];
  }
  return text;
}

std::uint64_t short_sha256(std::string_view data) {
  Sha256 sum;
  sum.add(data);
  std::uint64_t hash = 0;
  for (const std::uint8_t byte : sum.bytes()) hash = hash << 8 | byte;
  return hash;
}

std::string sha256_hex(std::string_view data) {
  Sha256 sum;
  sum.add(data);
  return sum.hex();
}

}  // namespace cluster
