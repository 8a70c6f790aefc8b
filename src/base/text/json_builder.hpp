// Builds a JSON value from the parser's events, in linear time. The library's own builders take
// quadratic time for a list of objects if there is a callback, and for the members of an ordered
// object, which they also copy whenever it grows. Only json_text.cpp includes this header.
#pragma once

#include <cstdint>
#include <nlohmann/json.hpp>
#include <string>
#include <string_view>
#include <type_traits>
#include <unordered_map>
#include <utility>
#include <vector>

namespace cluster {
inline namespace json_text {

template <class Json>
class JsonBuilder {
 public:
  // Parsing stops without an error if `watch` returns false.
  explicit JsonBuilder(typename Json::parser_callback_t watch) : watch_(std::move(watch)) {}

  Json take() { return std::move(root_); }
  const std::string& error() const { return error_; }

  // The parser calls these.
  bool null() { return add(nullptr); }
  bool boolean(bool value) { return add(value); }
  bool number_integer(std::int64_t value) { return add(value); }
  bool number_unsigned(std::uint64_t value) { return add(value); }
  bool number_float(double value, const std::string&) { return add(value); }
  bool string(const std::string& value) { return add(value); }
  bool binary(const typename Json::binary_t&) { return false; }
  bool start_object(std::size_t) { return open(Json::object(), Event::object_start); }
  bool start_array(std::size_t) { return open(Json::array(), Event::array_start); }
  bool end_array() { return close(Event::array_end); }

  bool key(const std::string& name) {
    levels_.back().members.emplace_back(name, nullptr);
    if (!watch_) return true;
    Json shown = name;
    return report(Event::key, shown);
  }

  // A repeated key has the place of its first value and the content of its last.
  bool end_object() {
    auto& members = levels_.back().members;
    auto& object = levels_.back().value.template get_ref<typename Json::object_t&>();
    if constexpr (std::is_same_v<Json, nlohmann::ordered_json>) {
      object.reserve(members.size());
      std::unordered_map<std::string_view, Json*> places;
      for (auto& [name, value] : members) {
        Json*& place = places[name];
        if (place == nullptr) place = &object.emplace_back(name, nullptr).second;
        *place = std::move(value);
      }
    } else {
      for (auto& [name, value] : members) object[std::move(name)] = std::move(value);
    }
    return close(Event::object_end);
  }

  bool parse_error(std::size_t, const std::string&, const typename Json::exception& problem) {
    const std::string_view text = problem.what();
    const std::size_t start = text.find("] ");  // After the exception's number.
    error_ = start == text.npos ? text : text.substr(start + 2);
    return false;
  }

 private:
  using Event = typename Json::parse_event_t;
  struct Level {
    Json value;
    std::vector<std::pair<std::string, Json>> members;  // An object gets them at its end.
  };

  bool report(Event event, Json& value) {
    return !watch_ || watch_(static_cast<int>(levels_.size()), event, value);
  }

  bool open(Json empty, Event event) {
    if (!report(event, empty)) return false;
    levels_.emplace_back().value = std::move(empty);
    return true;
  }

  bool close(Event event) {
    Json value = std::move(levels_.back().value);
    levels_.pop_back();
    return add(std::move(value), event);
  }

  bool add(Json value, Event event = Event::value) {
    if (!report(event, value)) return false;
    if (levels_.empty()) {
      root_ = std::move(value);
    } else if (levels_.back().value.is_array()) {
      levels_.back().value.push_back(std::move(value));
    } else {
      levels_.back().members.back().second = std::move(value);
    }
    return true;
  }

  const typename Json::parser_callback_t watch_;
  std::vector<Level> levels_;
  Json root_;
  std::string error_;
};

}  // namespace json_text
}  // namespace cluster
