#include "adapters/v1client/protobuf.hpp"

#include <bit>

#include "base/bytes/protozero.hpp"
#include "base/random.hpp"

namespace cluster::v1client {

std::optional<Field> MessageReader::next() try {
  using enum protozero::pbf_wire_type;
  protozero::pbf_reader reader(rest_.data(), rest_.size());
  if (!reader.next()) return {};
  Field field{.number = reader.tag()};
  switch (reader.wire_type()) {
    case varint: field.value = reader.get_uint64(); break;
    case fixed64: field.value = reader.get_fixed64(); break;
    case fixed32: field.value = reader.get_fixed32(); break;
    default: {
      const auto bytes = reader.get_view();
      field.bytes = {bytes.data(), bytes.size()};
    }
  }
  field.encoded = rest_.substr(0, rest_.size() - reader.length());
  rest_.remove_prefix(field.encoded.size());
  return field;
} catch (const protozero::exception&) {
  is_malformed_ = true;
  rest_ = {};
  return {};
}

std::optional<std::uint64_t> find_number(std::string_view message, std::uint32_t number) {
  std::optional<std::uint64_t> found;
  MessageReader reader(message);
  while (const auto field = reader.next()) {
    if (field->number == number) found = field->value;
  }
  return found;
}

std::optional<std::string_view> find_bytes(std::string_view message, std::uint32_t number) {
  std::optional<std::string_view> found;
  MessageReader reader(message);
  while (const auto field = reader.next()) {
    if (field->number == number) found = field->bytes;
  }
  return found;
}

std::string_view bytes_of(std::string_view message, std::uint32_t number) {
  return find_bytes(message, number).value_or(std::string_view());
}

std::vector<std::string_view> all_bytes_of(std::string_view message, std::uint32_t number) {
  std::vector<std::string_view> found;
  MessageReader reader(message);
  while (const auto field = reader.next()) {
    if (field->number == number) found.push_back(field->bytes);
  }
  return found;
}

double real_of(std::string_view message, std::uint32_t number, double otherwise) {
  const auto bits = find_number(message, number);
  return bits ? std::bit_cast<double>(*bits) : otherwise;
}

std::string without(std::string_view message, std::uint32_t number) {
  std::string rest;
  MessageReader reader(message);
  while (const auto field = reader.next()) {
    if (field->number != number) rest += field->encoded;
  }
  return rest;
}

MessageWriter& MessageWriter::number(std::uint32_t field, std::uint64_t value) {
  protozero::pbf_writer(message_).add_uint64(field, value);
  return *this;
}

MessageWriter& MessageWriter::real(std::uint32_t field, double value) {
  protozero::pbf_writer(message_).add_double(field, value);
  return *this;
}

MessageWriter& MessageWriter::bytes(std::uint32_t field, std::string_view value) {
  protozero::pbf_writer(message_).add_bytes(field, value.data(), value.size());
  return *this;
}

MessageWriter& MessageWriter::all_bytes(std::uint32_t field,
                                        const std::vector<std::string>& values) {
  for (const auto& value : values) bytes(field, value);
  return *this;
}

std::string make_uuid() {
  std::string uuid;
  for (int word = 0; word < 2; ++word) {
    const std::uint64_t random = system_random();
    for (int shift = 0; shift < 64; shift += 8) uuid += static_cast<char>(random >> shift);
  }
  uuid[6] = static_cast<char>((uuid[6] & 0x0f) | 0x40);  // A random UUID of RFC 4122.
  uuid[8] = static_cast<char>((uuid[8] & 0x3f) | 0x80);
  return uuid;
}

}  // namespace cluster::v1client
