#include "base/text/json_text.hpp"

#include <nlohmann/json.hpp>
#include <utility>

namespace cluster {
inline namespace json_text {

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
  return Json::parse(text.begin(), text.end(), nullptr, false);
}

template <class Json>
Result<Json> checked_json_from(std::string_view text, typename Json::parser_callback_t watch) {
  try {
    return Json::parse(text.begin(), text.end(), std::move(watch));
  } catch (const typename Json::exception& thrown) {
    const std::string_view error = thrown.what();
    const std::size_t start = error.find("] ");  // After the exception's number.
    return Error{Errc::invalid_argument,
                 std::string(start == error.npos ? error : error.substr(start + 2))};
  }
}

template nlohmann::json json_from(std::string_view);
template nlohmann::ordered_json json_from(std::string_view);
template Result<nlohmann::json> checked_json_from(std::string_view,
                                                  nlohmann::json::parser_callback_t);
template Result<nlohmann::ordered_json> checked_json_from(
    std::string_view, nlohmann::ordered_json::parser_callback_t);

}  // namespace json_text
}  // namespace cluster
