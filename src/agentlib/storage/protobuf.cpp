#include "agentlib/storage/protobuf.hpp"

#include <utility>

#include "base/bytes/protozero.hpp"

namespace cluster::agentlib {

ProtoWriter& ProtoWriter::number(int field, std::uint64_t value) {
  if (value != 0)
    protozero::pbf_writer(bytes_).add_uint64(static_cast<protozero::pbf_tag_type>(field), value);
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
  protozero::pbf_writer(bytes_).add_bytes(static_cast<protozero::pbf_tag_type>(field), value.data(),
                                          value.size());
  return *this;
}

Result<ProtoMessage> ProtoMessage::parse(std::string_view bytes) try {
  ProtoMessage message;
  for (protozero::pbf_reader reader(bytes.data(), bytes.size()); reader.next();) {
    const std::uint64_t id = reader.tag();
    if (reader.has_wire_type(protozero::pbf_wire_type::varint)) {
      message.fields_.push_back({.id = id, .is_number = true, .number = reader.get_uint64()});
    } else if (reader.has_wire_type(protozero::pbf_wire_type::length_delimited)) {
      const auto text = reader.get_view();
      message.fields_.push_back({.id = id, .text = {text.data(), text.size()}});
    } else {
      reader.skip();
    }
  }
  return message;
} catch (const protozero::exception&) {
  return Error{Errc::protocol, "a message is damaged"};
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
