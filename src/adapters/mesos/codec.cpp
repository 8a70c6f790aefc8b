#include "adapters/mesos/codec.hpp"

#include <google/protobuf/io/coded_stream.h>
#include <google/protobuf/message.h>
#include <google/protobuf/wire_format_lite.h>

#include <algorithm>
#include <vector>

#include "adapters/mesos/json_reader.hpp"

namespace cluster::mesos {
namespace {

// A nested message of two bytes can take 200 in memory. Real ones have ids, and are less dense.
constexpr std::size_t dense_messages_max = 1'000'000;
constexpr std::size_t bytes_per_message_min = 8;
constexpr std::size_t missing_names_max = 100;

// Counts nested messages without allocating them. Returns false for malformed input.
bool count_messages(google::protobuf::io::CodedInputStream& in,
                    const google::protobuf::Descriptor& type, std::size_t& count) {
  using Wire = google::protobuf::internal::WireFormatLite;
  while (const std::uint32_t tag = in.ReadTag()) {
    const auto* field = type.FindFieldByNumber(Wire::GetTagFieldNumber(tag));
    const bool is_message = field != nullptr && field->message_type() != nullptr &&
                            Wire::GetTagWireType(tag) == Wire::WIRETYPE_LENGTH_DELIMITED;
    if (!is_message) {
      if (!Wire::SkipField(&in, tag)) return false;
      continue;
    }
    ++count;
    if (!in.IncrementRecursionDepth()) return false;
    const auto outer = in.ReadLengthAndPushLimit();
    if (!count_messages(in, *field->message_type(), count)) return false;
    if (!in.DecrementRecursionDepthAndPopLimit(outer)) return false;
  }
  return true;
}

Result<void> parse_protobuf(std::string_view bytes, Message& message) {
  const auto malformed = [&] {
    return Error{Errc::invalid_argument, "the bytes are not a protobuf message of the type " +
                                             std::string(message.GetTypeName())};
  };
  if (bytes.size() > std::size_t{1} << 30) return malformed();
  const auto size = static_cast<int>(bytes.size());
  if (bytes.size() > 2 * dense_messages_max) {
    google::protobuf::io::CodedInputStream in(reinterpret_cast<const std::uint8_t*>(bytes.data()),
                                              size);
    std::size_t count = 0;
    if (!count_messages(in, *message.GetDescriptor(), count)) return malformed();
    const std::size_t most = std::max(dense_messages_max, bytes.size() / bytes_per_message_min);
    if (count > most) {
      return Error{Errc::invalid_argument,
                   "there are too many nested messages; the limit is " + std::to_string(most)};
    }
  }
  if (!message.ParsePartialFromArray(bytes.data(), size)) return malformed();
  return {};
}

// Unlike `FindInitializationErrors`, this stops before the names fill the memory.
void find_missing_fields(const Message& message, const std::string& place,
                         std::vector<std::string>& missing) {
  if (missing.size() >= missing_names_max || message.IsInitialized()) return;
  const auto& type = *message.GetDescriptor();
  const auto& values = *message.GetReflection();
  for (int i = 0; i < type.field_count(); ++i) {
    if (type.field(i)->is_required() && !values.HasField(message, type.field(i)))
      missing.push_back(place + std::string(type.field(i)->name()));
  }
  std::vector<const google::protobuf::FieldDescriptor*> present;
  values.ListFields(message, &present);
  for (const auto* field : present) {
    if (field->message_type() == nullptr) continue;
    const std::string name = place + std::string(field->name());
    if (!field->is_repeated()) {
      find_missing_fields(values.GetMessage(message, field), name + ".", missing);
      continue;
    }
    for (int i = 0; i < values.FieldSize(message, field); ++i) {
      find_missing_fields(values.GetRepeatedMessage(message, field, i),
                          name + "[" + std::to_string(i) + "].", missing);
    }
  }
}

}  // namespace

std::string_view media_type(Format format) {
  return format == Format::json ? "application/json" : "application/x-protobuf";
}

std::optional<Format> format_of(std::string_view type) {
  for (Format format : {Format::json, Format::protobuf}) {
    if (type == media_type(format)) return format;
  }
  return std::nullopt;
}

Result<void> decode(std::string_view bytes, Format format, Message& message) {
  const auto refuse = [](std::string why) { return Error{Errc::invalid_argument, std::move(why)}; };
  message.Clear();
  if (format == Format::json) {
    if (std::string problem = read_json(bytes, message); !problem.empty()) return refuse(problem);
  } else if (auto parsed = parse_protobuf(bytes, message); !parsed) {
    return parsed;
  }
  if (message.IsInitialized()) return {};
  std::vector<std::string> missing;
  find_missing_fields(message, "", missing);
  std::string names;
  for (const std::string& name : missing) names += (names.empty() ? "" : ", ") + name;
  return refuse("Missing required fields: " + names);
}

std::string encode(const Message& message, Format format) {
  std::string out;
  if (format == Format::json) {
    append_json(message, out);
  } else {
    message.AppendPartialToString(&out);
  }
  return out;
}

std::string to_record(const Message& message, Format format) {
  const std::string bytes = encode(message, format);
  std::string record = std::to_string(bytes.size());
  record.reserve(record.size() + 1 + bytes.size());
  return record.append(1, '\n').append(bytes);
}

}  // namespace cluster::mesos
