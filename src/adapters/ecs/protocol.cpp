#include "adapters/ecs/protocol.hpp"

#include <algorithm>
#include <cmath>
#include <utility>

#include "adapters/ecs/definition/shared_settings.hpp"
#include "base/reasons/sentences.hpp"
#include "base/text/hex.hpp"
#include "base/text/parse.hpp"

namespace cluster::ecs {

Error fault(std::string_view type, const std::string& message) {
  return {Errc::failed, std::string(type) + ": " + message};
}

Result<void> check_findings(const Findings& findings) {
  const std::string message =
      refusals_text(findings, {.root = "the request", .separator = ". ", .size_max = 2000});
  return message.empty() ? Result<void>() : invalid(message);
}

ErrorResponse response_of(const Error& error) {
  const std::string text = reasons::with_project_option(error.context, "--cluster");
  const std::string first = text.substr(0, text.find(": "));
  if (error.code == Errc::failed && first != text && first.ends_with("Exception") &&
      is_ecs_name(first))
    return {.type = first, .message = text.substr(first.size() + 2)};
  static const std::map<Errc, const char*> types{
      {Errc::permission, "AccessDeniedException"},
      {Errc::overloaded, "ThrottlingException"},
      {Errc::invalid_argument, "InvalidParameterException"},
      {Errc::already_exists, "InvalidParameterException"},
      {Errc::too_large, "InvalidParameterException"},
      {Errc::unsupported, "UnsupportedFeatureException"},
      {Errc::not_found, "ClientException"},
      {Errc::insufficient, "ClientException"},
      {Errc::failed, "ClientException"}};
  if (types.contains(error.code)) return {.type = types.at(error.code), .message = text};
  return {.status = 500, .type = "ServerException", .message = text};
}

Json pick(const Json& object, std::string_view names) {
  Json picked = Json::object();
  for (const std::string& name : split<std::string>(names, " ", EmptyFields::drop)) {
    if (!field_in(object, name).is_null()) picked[name] = field_in(object, name);
  }
  return picked;
}

std::string last_part(const std::string& name_or_arn) {
  return name_or_arn.substr(name_or_arn.rfind('/') + 1);
}

double seconds_of(WallTime time) {
  return std::chrono::duration<double>(time.time_since_epoch()).count();
}

std::int64_t cpu_units(const Resources& resources) {
  return std::llround(resources.cpus().to_double() * 1024);
}

std::int64_t mebibytes(const Resources& resources) {
  return resources.mem().in_thousandths() / 1000;
}

Json failure(const std::string& arn, const std::string& reason) {
  return {{"arn", arn}, {"reason", reason}};
}

Result<Json> page(ObjectReader& request, const char* name, const std::map<std::string, Json>& items,
                  PageOptions options) {
  const std::uint32_t size = request.whole("maxResults", options.size, 100);
  const std::string after = request.text("nextToken");
  if (size == 0) request.fatal("maxResults", "is from 1 to 100");
  if (after.find_first_not_of(hex_digits) != after.npos)
    request.fatal("nextToken", "is not from an earlier response");
  request.finish();
  if (auto valid = check_findings(request.findings()); !valid) return valid.error();
  // Hexadecimal texts sort like the keys that they encode.
  std::vector<std::pair<std::string, const Json*>> rest;
  for (const auto& [key, item] : items) {
    std::string token = hex_of(key);
    if (after.empty() || (options.is_descending ? token < after : token > after))
      rest.emplace_back(std::move(token), &item);
  }
  if (options.is_descending) std::ranges::reverse(rest);
  Json response = {{name, Json::array()}};
  if (rest.size() > size) {
    rest.resize(size);
    response["nextToken"] = rest.back().first;
  }
  for (const auto& [token, item] : rest) response[name].push_back(*item);
  return response;
}

std::string read_choice(ObjectReader& in, std::string_view name, std::string_view words,
                        const std::string& otherwise) {
  std::string word = in.text(name);
  if (word.empty()) return otherwise;
  if (!has_word(words, word)) in.fatal(name, "is one of " + std::string(words));
  return word;
}

Tags read_tags(ObjectReader& in) {
  Tags tags = pairs_of(in, "tags", "key", "value");
  const auto characters = [](const std::string& utf8) {
    return std::ranges::count_if(utf8, [](unsigned char c) { return (c & 0xc0) != 0x80; });
  };
  const bool is_long = std::ranges::any_of(tags, [&](const auto& tag) {
    return characters(tag.first) > 128 || characters(tag.second) > 256;
  });
  if (is_long || tags.size() > 50)
    in.fatal("tags", "has at most 50 keys of 128 characters with values of 256");
  return tags;
}

Tags tags_in(const Json& object) {
  Tags tags;
  for (const Json& tag : list_in(object, "tags")) tags[text_in(tag, "key")] = text_in(tag, "value");
  return tags;
}

Json json_of(const Tags& tags) {
  Json list = Json::array();
  for (const auto& [key, value] : tags) list.push_back({{"key", key}, {"value", value}});
  return list;
}

}  // namespace cluster::ecs
