#include "adapters/mesos/codec.hpp"

#include <google/protobuf/message.h>

#include <vector>

#include "adapters/mesos/json_reader.hpp"

namespace cluster::mesos {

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
  } else if (bytes.size() > std::size_t{1} << 30 ||
             !message.ParsePartialFromArray(bytes.data(), static_cast<int>(bytes.size()))) {
    return refuse("the bytes are not a protobuf message of the type " +
                  std::string(message.GetTypeName()));
  }
  if (message.IsInitialized()) return {};
  std::vector<std::string> missing;
  message.FindInitializationErrors(&missing);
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
