#include "agentlib/storage/protobuf.hpp"

#include <optional>
#include <utility>

namespace cluster::agentlib {

namespace {

// The low three bits of a field's tag.
enum class WireType : std::uint8_t { varint = 0, fixed64 = 1, delimited = 2, fixed32 = 5 };

std::uint64_t tag_of(int field, WireType type) {
  return static_cast<std::uint64_t>(field) << 3 | static_cast<std::uint64_t>(type);
}

std::optional<std::uint64_t> take_varint(std::string_view& rest) {
  std::uint64_t value = 0;
  for (int shift = 0; shift < 64 && !rest.empty(); shift += 7) {
    const auto byte = static_cast<unsigned char>(rest.front());
    rest.remove_prefix(1);
    value |= std::uint64_t{byte & 0x7fu} << shift;
    if (byte < 0x80) return value;
  }
  return std::nullopt;
}

// Returns how many bytes the value has that follows a tag of another type than `varint`.
std::optional<std::uint64_t> take_value_size(WireType type, std::string_view& rest) {
  switch (type) {
    case WireType::fixed64: return 8;
    case WireType::fixed32: return 4;
    case WireType::delimited: return take_varint(rest);
    default: return std::nullopt;
  }
}

}  // namespace

ProtoWriter& ProtoWriter::number(int field, std::uint64_t value) {
  if (value == 0) return *this;
  put_varint(tag_of(field, WireType::varint));
  put_varint(value);
  return *this;
}

ProtoWriter& ProtoWriter::text(int field, std::string_view value) {
  return value.empty() ? *this : delimited(field, value);
}

ProtoWriter& ProtoWriter::texts(int field, const std::vector<std::string>& values) {
  for (const std::string& value : values) delimited(field, value);
  return *this;
}

ProtoWriter& ProtoWriter::map(int field, const TextMap& values) {
  for (const auto& [key, value] : values) message(field, ProtoWriter().text(1, key).text(2, value));
  return *this;
}

ProtoWriter& ProtoWriter::message(int field, const ProtoWriter& value) {
  return delimited(field, value.bytes_);
}

ProtoWriter& ProtoWriter::delimited(int field, std::string_view value) {
  put_varint(tag_of(field, WireType::delimited));
  put_varint(value.size());
  bytes_.append(value);
  return *this;
}

void ProtoWriter::put_varint(std::uint64_t value) {
  for (; value >= 0x80; value >>= 7) bytes_.push_back(static_cast<char>(value | 0x80));
  bytes_.push_back(static_cast<char>(value));
}

Result<ProtoMessage> ProtoMessage::parse(std::string_view bytes) {
  const auto damaged = [] { return Error{Errc::protocol, "a message is damaged"}; };
  ProtoMessage message;
  while (!bytes.empty()) {
    const auto tag = take_varint(bytes);
    if (!tag || *tag >> 3 == 0) return damaged();
    const auto type = static_cast<WireType>(*tag & 7);
    if (type == WireType::varint) {
      const auto value = take_varint(bytes);
      if (!value) return damaged();
      message.fields_.push_back({.id = *tag >> 3, .is_number = true, .number = *value});
      continue;
    }
    const auto size = take_value_size(type, bytes);
    if (!size || *size > bytes.size()) return damaged();
    if (type == WireType::delimited) {
      message.fields_.push_back({.id = *tag >> 3, .text = bytes.substr(0, *size)});
    }
    bytes.remove_prefix(*size);
  }
  return message;
}

std::uint64_t ProtoMessage::number(int field) const {
  const Field* found = find_last(field, true);
  return found == nullptr ? 0 : found->number;
}

std::string_view ProtoMessage::text(int field) const {
  const Field* found = find_last(field, false);
  return found == nullptr ? std::string_view() : found->text;
}

Result<std::vector<ProtoMessage>> ProtoMessage::messages(int field) const {
  std::vector<ProtoMessage> all;
  for (const Field& one : fields_) {
    if (one.is_number || !std::cmp_equal(one.id, field)) continue;
    auto parsed = parse(one.text);
    if (!parsed) return std::move(parsed).error();
    all.push_back(*std::move(parsed));
  }
  return all;
}

Result<TextMap> ProtoMessage::map(int field) const {
  const auto entries = messages(field);
  if (!entries) return entries.error();
  TextMap values;
  for (const ProtoMessage& entry : *entries) values[std::string(entry.text(1))] = entry.text(2);
  return values;
}

const ProtoMessage::Field* ProtoMessage::find_last(int field, bool is_number) const {
  for (auto one = fields_.rbegin(); one != fields_.rend(); ++one) {
    if (one->is_number == is_number && std::cmp_equal(one->id, field)) return &*one;
  }
  return nullptr;
}

}  // namespace cluster::agentlib
