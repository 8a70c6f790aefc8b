#include "base/text/json_text.hpp"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <utility>

#include "base/text/json_builder.hpp"

namespace cluster {
inline namespace json_text {
namespace {

// Copying, comparing and printing a value recurse once for each level.
constexpr std::size_t json_levels_max = 200;
// A value of two bytes takes up to 80 in memory. Real documents have keys, and are less dense.
constexpr std::size_t dense_values_max = 1'000'000;
constexpr std::size_t bytes_per_value_min = 8;

Error json_error_at(std::string_view text, std::size_t at, const std::string& what) {
  const auto line = std::ranges::count(text.substr(0, at), '\n') + 1;
  const std::size_t line_start = line == 1 ? 0 : text.rfind('\n', at) + 1;
  return {Errc::too_large, "parse error at line " + std::to_string(line) + ", column " +
                               std::to_string(at - line_start + 1) + ": " + what};
}

// It allocates nothing. The text need not be valid.
Result<void> check_json_limits(std::string_view text, std::size_t values_max) {
  std::size_t level = 0;
  std::size_t values = 0;
  for (std::size_t at = 0; at < text.size(); ++at) {
    switch (text[at]) {
      case '"':
        for (++at; at < text.size() && text[at] != '"'; ++at) {
          if (text[at] == '\\') ++at;
        }
        break;
      case '[':
      case '{': ++level; [[fallthrough]];
      case ',': ++values; break;
      case ']':
      case '}': level -= std::min<std::size_t>(level, 1); break;
      default: break;
    }
    if (level > json_levels_max) {
      return json_error_at(text, at,
                           "values are nested too deeply; the limit is " +
                               std::to_string(json_levels_max) + " levels");
    }
    if (values > values_max) {
      return json_error_at(text, at,
                           "there are too many values; the limit is " + std::to_string(values_max));
    }
  }
  return {};
}

template <class Json>
Result<Json> parse_limited_json(std::string_view text, std::size_t values_max,
                                typename Json::parser_callback_t watch) {
  if (auto fits = check_json_limits(text, values_max); !fits) return std::move(fits).error();
  JsonBuilder<Json> builder(std::move(watch));
  // `Json::sax_parse` would link the readers of five binary formats into every program.
  using Input = decltype(nlohmann::detail::input_adapter(text.begin(), text.end()));
  nlohmann::detail::parser<Json, Input> parser(Input(text.begin(), text.end()));
  if (parser.sax_parse(&builder)) return builder.take();
  if (builder.error().empty()) return Json(Json::value_t::discarded);
  return Error{Errc::invalid_argument, builder.error()};
}

}  // namespace

std::string printed(const nlohmann::json& value, int indent) {
  return value.dump(indent, ' ', false, nlohmann::json::error_handler_t::replace);
}

std::string printed(const nlohmann::ordered_json& value, int indent) {
  return value.dump(indent, ' ', false, nlohmann::ordered_json::error_handler_t::replace);
}

std::string text_in(const nlohmann::json& object, std::string_view name) {
  const auto found = object.find(name);
  return found != object.end() && found->is_string() ? found->get<std::string>() : std::string();
}

template <class Json>
Json json_from(std::string_view text) {
  // This also reads the library's own lists, which may have any number of values.
  auto json = parse_limited_json<Json>(text, text.size(), nullptr);
  return json ? *std::move(json) : Json(Json::value_t::discarded);
}

template <class Json>
Result<Json> checked_json_from(std::string_view text, typename Json::parser_callback_t watch) {
  const std::size_t values_max = std::max(dense_values_max, text.size() / bytes_per_value_min);
  return parse_limited_json<Json>(text, values_max, std::move(watch));
}

template nlohmann::json json_from(std::string_view);
template nlohmann::ordered_json json_from(std::string_view);
template Result<nlohmann::json> checked_json_from(std::string_view,
                                                  nlohmann::json::parser_callback_t);
template Result<nlohmann::ordered_json> checked_json_from(
    std::string_view, nlohmann::ordered_json::parser_callback_t);

}  // namespace json_text
}  // namespace cluster
