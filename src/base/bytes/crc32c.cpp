#include "base/bytes/crc32c.hpp"

#include <array>
#include <bit>
#include <cstring>

#if defined(__x86_64__)
#include <nmmintrin.h>
#define CLUSTER_CRC_TARGET __attribute__((target("sse4.2")))
#elif defined(__AARCH64EL__)
#include <arm_acle.h>
#include <sys/auxv.h>
#define CLUSTER_CRC_TARGET __attribute__((target("+crc")))
#endif

namespace cluster {
namespace {

constexpr std::array<std::uint32_t, 256> make_table() {
  std::array<std::uint32_t, 256> table{};
  for (std::uint32_t i = 0; i < 256; ++i) {
    std::uint32_t crc = i;
    for (int bit = 0; bit < 8; ++bit) crc = (crc >> 1) ^ ((crc & 1) != 0 ? 0x82f63b78u : 0u);
    table[i] = crc;
  }
  return table;
}

constexpr auto table = make_table();

std::uint32_t by_table(ByteView bytes, std::uint32_t crc) {
  for (char c : bytes) crc = table[(crc ^ static_cast<std::uint8_t>(c)) & 0xff] ^ (crc >> 8);
  return crc;
}

// Multiplies two polynomials modulo that of the checksum. The highest bit stands for 1.
constexpr std::uint32_t product(std::uint32_t a, std::uint32_t b) {
  std::uint32_t sum = 0;
  for (; a != 0; a <<= 1, b = (b >> 1) ^ ((b & 1) * 0x82f63b78u)) sum ^= (a >> 31) * b;
  return sum;
}

// Appending 2^i zero bytes multiplies a checksum by element i.
constexpr auto zero_factors = [] {
  std::array<std::uint32_t, 64> factors{1u << 23};
  for (std::size_t i = 1; i < factors.size(); ++i)
    factors[i] = product(factors[i - 1], factors[i - 1]);
  return factors;
}();

constexpr std::uint32_t after_zeros(std::uint32_t crc, std::size_t size) {
  for (; size != 0; size &= size - 1)
    crc = product(zero_factors[static_cast<std::size_t>(std::countr_zero(size))], crc);
  return crc;
}

#if defined(__x86_64__)
bool has_crc_instruction() { return __builtin_cpu_supports("sse4.2"); }
CLUSTER_CRC_TARGET inline std::uint64_t crc_of_word(std::uint64_t crc, std::uint64_t word) {
  return _mm_crc32_u64(crc, word);
}
CLUSTER_CRC_TARGET inline std::uint32_t crc_of_byte(std::uint32_t crc, std::uint8_t byte) {
  return _mm_crc32_u8(crc, byte);
}
#elif defined(__AARCH64EL__)
bool has_crc_instruction() { return (::getauxval(AT_HWCAP) & HWCAP_CRC32) != 0; }
CLUSTER_CRC_TARGET inline std::uint64_t crc_of_word(std::uint64_t crc, std::uint64_t word) {
  return __crc32cd(static_cast<std::uint32_t>(crc), word);
}
CLUSTER_CRC_TARGET inline std::uint32_t crc_of_byte(std::uint32_t crc, std::uint8_t byte) {
  return __crc32cb(crc, byte);
}
#endif

#ifdef CLUSTER_CRC_TARGET
// The instruction has a latency of three cycles and can start in each, so three parts of a block
// are summed in parallel and then combined: the checksum of `ab` is that of `a` followed by zeros,
// xor that of `b`. After Mark Adler's crc32c.c.
//
// These tables have the effect of `size` zero bytes on a checksum, one for each of its four bytes.
using Zeros = std::array<std::array<std::uint32_t, 256>, 4>;

constexpr Zeros make_zeros(std::size_t size) {
  Zeros zeros{};
  for (std::uint32_t byte = 0; byte < 256; ++byte) {
    for (std::size_t i = 0; i < 4; ++i) zeros[i][byte] = after_zeros(byte << (8 * i), size);
  }
  return zeros;
}

template <std::size_t size>
constexpr Zeros zeros_of = make_zeros(size);

template <std::size_t size>
std::uint64_t shift(std::uint64_t crc) {
  const Zeros& zeros = zeros_of<size>;
  return zeros[0][crc & 0xff] ^ zeros[1][(crc >> 8) & 0xff] ^ zeros[2][(crc >> 16) & 0xff] ^
         zeros[3][(crc >> 24) & 0xff];
}

std::uint64_t load_u64(const char* at) {
  std::uint64_t word;
  std::memcpy(&word, at, 8);
  return word;
}

// Sums as many whole blocks of three times `size` bytes as there are.
template <std::size_t size>
CLUSTER_CRC_TARGET std::uint64_t by_threes(const char*& at, std::size_t& left, std::uint64_t crc) {
  for (; left >= 3 * size; left -= 3 * size, at += 3 * size) {
    std::uint64_t second = 0;
    std::uint64_t third = 0;
    for (std::size_t i = 0; i < size; i += 8) {
      crc = crc_of_word(crc, load_u64(at + i));
      second = crc_of_word(second, load_u64(at + size + i));
      third = crc_of_word(third, load_u64(at + 2 * size + i));
    }
    crc = shift<size>(shift<size>(crc) ^ second) ^ third;
  }
  return crc;
}

CLUSTER_CRC_TARGET std::uint32_t by_instruction(ByteView bytes, std::uint32_t crc) {
  const char* at = bytes.data();
  std::size_t left = bytes.size();
  std::uint64_t wide = by_threes<4096>(at, left, crc);
  wide = by_threes<256>(at, left, wide);
  for (; left >= 8; left -= 8, at += 8) wide = crc_of_word(wide, load_u64(at));
  crc = static_cast<std::uint32_t>(wide);
  for (; left > 0; --left, ++at) crc = crc_of_byte(crc, static_cast<std::uint8_t>(*at));
  return crc;
}
#endif

}  // namespace

std::uint32_t crc32c(ByteView bytes, std::uint32_t seed) {
#ifdef CLUSTER_CRC_TARGET
  static const bool has_instruction = has_crc_instruction();
  if (has_instruction) return ~by_instruction(bytes, ~seed);
#endif
  return detail::crc32c_by_table(bytes, seed);
}

std::uint32_t crc32c_joined(std::uint32_t first, std::uint32_t second, std::size_t second_size) {
  return after_zeros(first, second_size) ^ second;
}

std::uint32_t detail::crc32c_by_table(ByteView bytes, std::uint32_t seed) {
  return ~by_table(bytes, ~seed);
}

}  // namespace cluster
