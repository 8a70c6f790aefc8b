// SHA-256 (FIPS 180-4), computed by OpenSSL.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

namespace cluster {

class Sha256 {
 public:
  Sha256();

  void add(std::string_view data);
  // The checksum of everything added. Call one of these once, at the end.
  std::string hex();
  std::array<std::uint8_t, 32> bytes();

 private:
  alignas(8) std::array<std::byte, 112> context_;  // Holds a SHA256_CTX.
};

std::string sha256_hex(std::string_view data);
std::uint64_t short_sha256(std::string_view data);  // Returns the last eight bytes.

}  // namespace cluster
