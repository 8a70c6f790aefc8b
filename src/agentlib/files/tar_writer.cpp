#include "agentlib/files/tar_writer.hpp"

#include <algorithm>
#include <string_view>

namespace cluster::agentlib {
namespace {

constexpr std::size_t written_block_size = 512;
constexpr std::size_t written_name_max = 100;

// Numbers that are too large for octal digits get GNU's base 256.
void set_tar_number(char* field, std::size_t size, std::uint64_t number) {
  if (number >> (3 * (size - 1)) == 0) {
    for (std::size_t i = size - 1; i-- > 0; number >>= 3) field[i] = "01234567"[number & 7];
    return;
  }
  for (std::size_t i = size; i-- > 1; number >>= 8) field[i] = static_cast<char>(number);
  field[0] = '\x80';
}

std::string tar_extension(char type, const std::string& data) {
  return tar_header(type, {.path = "././@LongLink", .size = data.size()}) + data +
         tar_padding(data.size());
}

}  // namespace

std::string tar_header(char type, const TarEntry& entry) {
  std::string extensions;
  if (!entry.capabilities.empty()) {
    const std::string record = " SCHILY.xattr.security.capability=" + entry.capabilities + "\n";
    extensions += tar_extension('x', std::to_string(record.size() + 2) + record);  // Two digits.
  }
  if (entry.link.size() > written_name_max) extensions += tar_extension('K', entry.link + '\0');
  if (entry.path.size() > written_name_max) extensions += tar_extension('L', entry.path + '\0');
  std::string block(written_block_size, 0);
  entry.path.copy(block.data(), written_name_max);
  set_tar_number(&block[100], 8, entry.mode);
  set_tar_number(&block[108], 8, entry.user);
  set_tar_number(&block[116], 8, entry.group);
  set_tar_number(&block[124], 12, entry.size);
  set_tar_number(&block[136], 12,
                 static_cast<std::uint64_t>(std::max<std::int64_t>(entry.modified, 0)));
  block[156] = type;
  entry.link.copy(&block[157], written_name_max);
  std::string_view("ustar  ").copy(&block[257], 7);
  std::uint64_t checksum = std::uint64_t{8} * ' ';  // Its own field counts as spaces.
  for (const char c : block) checksum += static_cast<unsigned char>(c);
  set_tar_number(&block[148], 8, checksum);
  return extensions + block;
}

std::string tar_padding(std::uint64_t size) { return std::string(-size % written_block_size, 0); }

std::string tar_end() { return std::string(2 * written_block_size, 0); }

}  // namespace cluster::agentlib
