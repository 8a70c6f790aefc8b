#include "agentlib/files/plain_tar_reader.hpp"

#include <algorithm>
#include <array>
#include <string_view>

#include "base/text/parse.hpp"

namespace cluster::agentlib {

namespace {

constexpr std::size_t block_size = 512;
constexpr std::uint64_t record_size_max = 1 << 20;
using TarBlock = std::array<char, block_size>;

Error tar_error(std::string what) {
  return {Errc::corrupt, "it is no valid tar archive: " + std::move(what)};
}

std::string_view text_at(const TarBlock& block, std::size_t at, std::size_t size) {
  std::string_view field(block.data() + at, size);
  return field.substr(0, field.find('\0'));
}

// Numbers are octal text, or binary if their first bit is set.
std::optional<std::uint64_t> number_at(const TarBlock& block, std::size_t at, std::size_t size) {
  std::string_view field(block.data() + at, size);
  const auto first = static_cast<unsigned char>(field[0]);
  if ((first & 0x80) != 0) {
    std::uint64_t number = first & 0x7f;
    for (char c : field.substr(1)) {
      if (number >> 55 != 0) return std::nullopt;  // Too large, or negative.
      number = number << 8 | static_cast<unsigned char>(c);
    }
    return number;
  }
  while (!field.empty() && field.front() == ' ') field.remove_prefix(1);
  field = field.substr(0, field.find_first_of(std::string_view(" \0", 2)));
  return field.empty() ? 0 : to_number<std::uint64_t>(field, 8);
}

// Old programs add up the bytes as signed numbers.
bool is_checksum_right(const TarBlock& block) {
  std::int64_t sum = 0;
  std::int64_t signed_sum = 0;
  for (std::size_t i = 0; i < block.size(); ++i) {
    const char byte = i >= 148 && i < 156 ? ' ' : block[i];
    sum += static_cast<unsigned char>(byte);
    signed_sum += static_cast<signed char>(byte);
  }
  const auto expected = static_cast<std::int64_t>(number_at(block, 148, 8).value_or(0));
  return expected == sum || expected == signed_sum;
}

template <class N>
bool parse_decimal(std::string_view text, std::optional<N>& number) {
  number = to_number<N>(text.substr(0, text.find('.')));  // Times can have a fraction.
  return number.has_value();
}

}  // namespace

struct PlainTarReader::Extension {
  std::optional<std::string> path;
  std::optional<std::string> link;
  std::optional<std::uint64_t> size;
  std::optional<std::uint64_t> user;
  std::optional<std::uint64_t> group;
  std::optional<std::int64_t> modified;
  bool is_sparse = false;

  // Reads lines "<length> <name>=<value>\n". The length is that of the whole line.
  bool add(std::string_view records) {
    while (!records.empty()) {
      std::string_view rest = records;
      const std::size_t length = take_number<std::size_t>(rest).value_or(0);
      const std::size_t digits = records.size() - rest.size();
      if (length > records.size() || length < digits + 3) return false;
      std::string_view line = records.substr(digits, length - digits);
      if (line.front() != ' ' || line.back() != '\n') return false;
      line = line.substr(1, line.size() - 2);
      const std::size_t equals = line.find('=');
      if (equals == std::string_view::npos) return false;
      if (!set(line.substr(0, equals), line.substr(equals + 1))) return false;
      records.remove_prefix(length);
    }
    return true;
  }

  bool set(std::string_view name, std::string_view value) {
    if (value.empty()) return true;  // The header's value counts.
    if (name == "path") path = std::string(value);
    if (name == "linkpath") link = std::string(value);
    if (name == "size") return parse_decimal(value, size);
    if (name == "uid") return parse_decimal(value, user);
    if (name == "gid") return parse_decimal(value, group);
    if (name == "mtime") return parse_decimal(value, modified);
    if (name.starts_with("GNU.sparse.")) is_sparse = true;
    return true;
  }
};

Result<std::optional<TarEntry>> PlainTarReader::next() {
  Extension extension;
  for (bool is_announced = false;;) {
    if (auto skipped = skip_rest(); !skipped) return std::move(skipped).error();
    TarBlock block;
    auto count = fill(block.data(), block.size());
    if (!count) return std::move(count).error();
    if (*count == 0 && !is_announced) return std::optional<TarEntry>();
    if (*count < block.size()) return tar_error("it is cut off");
    if (std::all_of(block.begin(), block.end(), [](char c) { return c == 0; })) {
      return std::optional<TarEntry>();
    }
    if (!is_checksum_right(block)) return tar_error("a header has a wrong checksum");
    const auto size = number_at(block, 124, 12);
    const auto mode = number_at(block, 100, 8);
    const auto user = number_at(block, 108, 8);
    const auto group = number_at(block, 116, 8);
    if (!size || !mode || !user || !group) return tar_error("a header has an invalid number");

    const char type = block[156];
    if (type == 'x' || type == 'g' || type == 'L' || type == 'K') {
      auto record = read_record(*size);
      if (!record) return std::move(record).error();
      if (type == 'x' && !extension.add(*record)) return tar_error("an extended header is invalid");
      if (type == 'L') extension.path = record->substr(0, record->find('\0'));
      if (type == 'K') extension.link = record->substr(0, record->find('\0'));
      if (type != 'g') is_announced = true;
      continue;  // Global headers say nothing about files that matters here.
    }
    TarEntry entry{.size = extension.size.value_or(*size),
                   .mode = static_cast<std::uint32_t>(*mode & 07777),
                   .user = extension.user.value_or(*user),
                   .group = extension.group.value_or(*group)};
    entry.modified = extension.modified.value_or(
        static_cast<std::int64_t>(number_at(block, 136, 12).value_or(0)));
    entry.path = std::string(text_at(block, 0, 100));
    if (text_at(block, 257, 6) == "ustar" && block[262] == '\0' && block[345] != '\0') {
      entry.path = std::string(text_at(block, 345, 155)) + "/" + entry.path;
    }
    if (extension.path) entry.path = *std::move(extension.path);
    entry.link =
        extension.link ? *std::move(extension.link) : std::string(text_at(block, 157, 100));
    if (extension.is_sparse || type == 'S') {
      return Error{Errc::invalid_argument, "sparse files in tar archives are not supported: " +
                                               entry.path + "; pack it without --sparse"};
    }
    switch (type) {
      case '1': entry.kind = TarKind::hard_link; break;
      case '2': entry.kind = TarKind::symbolic_link; break;
      case '3':
      case '4': entry.kind = TarKind::device; break;
      case '5': entry.kind = TarKind::directory; break;
      case '6': entry.kind = TarKind::fifo; break;
      default: entry.kind = entry.path.ends_with('/') ? TarKind::directory : TarKind::file;
    }
    if (entry.kind != TarKind::file) entry.size = 0;
    rest_ = entry.size;
    padding_ = (block_size - rest_ % block_size) % block_size;
    return std::optional<TarEntry>(std::move(entry));
  }
}

Result<std::size_t> PlainTarReader::read(char* to, std::size_t size) {
  if (rest_ == 0) return std::size_t{0};
  auto count = read_(to, static_cast<std::size_t>(std::min<std::uint64_t>(size, rest_)));
  if (!count) return count;
  if (*count == 0) return tar_error("it is cut off");
  rest_ -= *count;
  return count;
}

// Returns fewer bytes only at the end.
Result<std::size_t> PlainTarReader::fill(char* to, std::size_t size) {
  std::size_t filled = 0;
  while (filled < size) {
    auto count = read_(to + filled, size - filled);
    if (!count) return count;
    if (*count == 0) break;
    filled += *count;
  }
  return filled;
}

Result<void> PlainTarReader::skip_rest() {
  std::array<char, 16 << 10> buffer;
  while (rest_ > 0) {
    if (auto count = read(buffer.data(), buffer.size()); !count) return std::move(count).error();
  }
  const auto padding = static_cast<std::size_t>(std::exchange(padding_, 0));
  const auto count = fill(buffer.data(), padding);
  if (!count) return count.error();
  if (*count < padding) return tar_error("it is cut off");
  return {};
}

Result<std::string> PlainTarReader::read_record(std::uint64_t size) {
  if (size > record_size_max) return tar_error("an extended header is larger than 1 MB");
  std::string text(static_cast<std::size_t>(size), '\0');
  auto count = fill(text.data(), text.size());
  if (!count) return std::move(count).error();
  if (*count < text.size()) return tar_error("it is cut off");
  padding_ = (block_size - size % block_size) % block_size;
  return text;
}

}  // namespace cluster::agentlib
