#include "adapters/operator_api/api_request.hpp"

#include <google/protobuf/descriptor.h>
#include <google/protobuf/message.h>

#include <algorithm>
#include <utility>

#include "base/text/lower_case.hpp"

namespace cluster::gateway {
namespace {

using mesos::Format;

constexpr std::string_view recordio = "application/recordio";

std::string_view trimmed(std::string_view text) {
  while (text.starts_with(' ')) text.remove_prefix(1);
  while (text.ends_with(' ')) text.remove_suffix(1);
  return text;
}

// Compares with each entry of an Accept header, whose parameters do not matter.
bool accepts(std::string_view header, std::string_view type) {
  if (trimmed(header).empty()) return true;
  while (!header.empty()) {
    const std::size_t comma = std::min(header.find(','), header.size());
    std::string_view entry = header.substr(0, comma);
    header.remove_prefix(std::min(comma + 1, header.size()));
    entry = trimmed(entry.substr(0, entry.find(';')));
    if (entry == type || entry == "*/*" || entry == "application/*") return true;
  }
  return false;
}

std::optional<Format> accepted(std::string_view header) {
  for (Format format : {Format::json, Format::protobuf}) {
    if (accepts(header, mesos::media_type(format))) return format;
  }
  return std::nullopt;
}

}  // namespace

std::optional<HttpResponse> read_call(const HttpRequest& request, mesos::Message& call) {
  if (request.method != "POST") {
    HttpResponse response = refusal(405, "Expecting 'POST', received '" + request.method + "'");
    response.headers.emplace_back("Allow", "POST");
    return response;
  }
  const std::string_view type = request.header("content-type");
  if (type.empty()) return refusal(400, "Expecting 'Content-Type' to be present");
  const auto format = mesos::format_of(type);
  if (!format) {
    return refusal(415, "Expecting 'Content-Type' of application/json or application/x-protobuf");
  }
  if (auto read = mesos::decode(request.body, *format, call); !read) {
    return refusal(400, "Failed to parse body into Call protobuf: " + read.error().context);
  }
  return std::nullopt;
}

std::optional<HttpResponse> read_record_format(const HttpRequest& request, mesos::Format& format) {
  const std::string_view type = request.header("message-content-type");
  if (type.empty()) return refusal(400, "Expecting 'Message-Content-Type' to be present");
  const auto known = mesos::format_of(type);
  if (!known) {
    return refusal(
        415, "Expecting 'Message-Content-Type' of application/json or application/x-protobuf");
  }
  format = *known;
  return std::nullopt;
}

std::string problem_of_parts(const mesos::Message& call,
                             const std::vector<std::string_view>& optional) {
  const auto& reflection = *call.GetReflection();
  const auto* type = call.GetDescriptor()->FindFieldByName("type");
  if (!reflection.HasField(call, type)) return "Expecting 'type' to be present";
  const std::string name(reflection.GetEnum(call, type)->name());
  const std::string part = lower_case(name);
  const auto* field = call.GetDescriptor()->FindFieldByName(part);
  const bool is_needed = field != nullptr && std::ranges::find(optional, name) == optional.end();
  if (!is_needed || reflection.HasField(call, field)) return {};
  return "Expecting '" + part + "' to be present";
}

HttpResponse AnswerFormat::head() const {
  HttpResponse response{.content_type = std::string(mesos::media_type(format))};
  if (!is_recordio) return response;
  response.headers.emplace_back("Message-Content-Type", std::move(response.content_type));
  response.content_type = recordio;
  return response;
}

std::optional<AnswerFormat> answer_format(const HttpRequest& request, bool is_stream) {
  const std::string_view wanted = request.header("accept");
  const bool has_message_type = request.has_header("message-accept");
  if (is_stream && trimmed(wanted) == recordio) {
    const auto format = accepted(request.header("message-accept"));
    return format ? std::optional(AnswerFormat{*format, true}) : std::nullopt;
  }
  if (has_message_type) return std::nullopt;  // Only records contain messages.
  const auto format = accepted(wanted);
  return format ? std::optional(AnswerFormat{*format}) : std::nullopt;
}

HttpResponse not_acceptable() {
  return refusal(406, "Expecting 'Accept' to allow application/json or application/x-protobuf");
}

}  // namespace cluster::gateway
