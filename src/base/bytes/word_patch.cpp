#include "base/bytes/word_patch.hpp"

#include <cstdint>
#include <cstring>
#include <string>
#include <utility>

#include "base/check.hpp"

namespace cluster {
namespace {

constexpr std::size_t patch_word_size = 8;
constexpr std::size_t patch_number_size = 4;
constexpr std::size_t patch_item_size = patch_number_size + patch_word_size;

std::uint64_t patch_word_at(ByteView bytes, std::size_t number) {
  std::uint64_t word = 0;
  std::memcpy(&word, bytes.data() + number * patch_word_size, sizeof word);
  return word;
}

std::size_t first_patched_word(ByteView patch) {
  std::size_t number = 0;
  for (std::size_t i = 0; i < patch_number_size; ++i)
    number |= std::size_t{static_cast<unsigned char>(patch[i])} << (8 * i);
  return number;
}

}  // namespace

std::optional<Bytes> make_word_patch(ByteView base, ByteView wanted) {
  if (base.size() != wanted.size() || base.size() % patch_word_size != 0) return std::nullopt;
  std::string patch;
  patch.reserve(10 * patch_item_size);
  for (std::size_t word = 0; word < base.size() / patch_word_size; ++word) {
    if (patch_word_at(base, word) == patch_word_at(wanted, word)) continue;
    for (std::size_t i = 0; i < patch_number_size; ++i) patch += static_cast<char>(word >> (8 * i));
    patch += wanted.substr(word * patch_word_size, patch_word_size);
    if (patch.size() > base.size() / 2) return std::nullopt;
  }
  return Bytes(ByteView(patch));
}

bool is_word_patch(ByteView patch, std::size_t base_size) {
  for (; patch.size() >= patch_item_size; patch.remove_prefix(patch_item_size)) {
    if (first_patched_word(patch) >= base_size / patch_word_size) return false;
  }
  return patch.empty();
}

Bytes apply_word_patch(const Bytes& base, ByteView patch) {
  if (patch.empty()) return base;
  CLUSTER_CHECK(is_word_patch(patch, base.size()), "a patch fits its base", base.size());
  std::string result(base.view());
  for (; !patch.empty(); patch.remove_prefix(patch_item_size)) {
    std::memcpy(result.data() + first_patched_word(patch) * patch_word_size,
                patch.data() + patch_number_size, patch_word_size);
  }
  return Bytes(std::move(result));
}

}  // namespace cluster
