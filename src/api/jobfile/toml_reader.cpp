#include "api/jobfile/toml_reader.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cmath>
#include <sstream>

#include "base/text/duration_form.hpp"
#include "base/text/number_text.hpp"
#include "base/text/parse.hpp"
#include "cluster/text.hpp"

namespace cluster::jobfile {
namespace {

std::string text_of_time(const auto& time) {
  std::ostringstream text;
  text << time;
  return text.str();
}

}  // namespace

nlohmann::json json_of_toml(const toml::node& node) {
  if (const auto* table = node.as_table()) {
    auto object = nlohmann::json::object();
    for (const auto& [key, value] : *table) object[std::string(key.str())] = json_of_toml(value);
    return object;
  }
  if (const auto* array = node.as_array()) {
    auto list = nlohmann::json::array();
    for (const auto& value : *array) list.push_back(json_of_toml(value));
    return list;
  }
  if (const auto* text = node.as_string()) return text->get();
  if (const auto* number = node.as_integer()) return number->get();
  if (const auto* number = node.as_floating_point()) return number->get();
  if (const auto* truth = node.as_boolean()) return truth->get();
  if (const auto* date = node.as_date()) {
    const toml::date day = date->get();
    return fmt::format("{:04}-{:02}-{:02}", day.year, day.month, day.day);
  }
  if (const auto* at = node.as_date_time()) return text_of_time(at->get());
  if (const auto* time = node.as_time()) {  // "06:00", as settings have it.
    std::string text = text_of_time(time->get());
    if (text.ends_with(":00")) text.resize(text.size() - 3);
    return text;
  }
  return nullptr;
}

const toml::node& value_at(const toml::node& node, std::string_view text) {
  if (text.starts_with('.')) text.remove_prefix(1);
  if (const auto* list = node.as_array(); list != nullptr && text.starts_with('[')) {
    std::string_view rest = text.substr(1);
    const std::size_t index = take_number<std::size_t>(rest).value_or(0);
    if (index >= list->size()) return node;
    return value_at((*list)[index], text.substr(std::min(text.find(']', 1) + 1, text.size())));
  }
  if (const auto* table = node.as_table()) {
    for (const auto& [key, value] : *table) {
      if (key.str().empty() || !text.starts_with(key.str())) continue;
      const std::string_view rest = text.substr(key.str().size());
      if (rest.empty() || std::string_view(".[: ").find(rest.front()) != std::string_view::npos) {
        return value_at(value, rest);
      }
    }
  }
  return node;
}

Error TomlReader::error_at(const toml::source_position& at, std::string_view what) const {
  if (json_keys_) {
    // Errors about a whole table or about a key itself begin in the first column.
    const bool is_in_value = at.column > 1 && at.line >= 1 && at.line <= json_keys_->size();
    const std::string key = is_in_value ? (*json_keys_)[at.line - 1] + ": " : "";
    return Error{Errc::invalid_argument, fmt::format("{}: {}{}", file_name_, key, what)};
  }
  return Error{Errc::invalid_argument,
               fmt::format("{}:{}:{}: {}", file_name_, at.line, at.column, what)};
}

std::string TomlReader::text(const toml::table& table, const char* key, std::string otherwise) {
  const toml::node* node = table.get(key);
  if (node == nullptr) return otherwise;
  if (auto value = node->value_exact<std::string>()) return *value;
  refuse(*node, std::string(key) + " is a string");
  return otherwise;
}

std::vector<std::string> TomlReader::texts(const toml::table& table, const char* key) {
  std::vector<std::string> list;
  const toml::node* node = table.get(key);
  if (node == nullptr) return list;
  const auto* array = node->as_array();
  if (array == nullptr) {
    refuse(*node,
           std::string(key) + " is a list of strings" +
               (key == std::string_view("command")
                    ? ": [\"PROGRAM\", \"ARGUMENT\"]; for a line of shell write shell = \"...\""
                    : ""));
    return list;
  }
  for (const auto& element : *array) {
    if (auto value = element.value_exact<std::string>()) {
      list.push_back(*value);
    } else {
      refuse(element, std::string(key) + " is a list of strings");
    }
  }
  return list;
}

Result<Scalar> TomlReader::amount(const toml::node& node, bool is_space) {
  if (auto quoted = node.value_exact<std::string>()) {
    return is_space ? parse_space(*quoted) : parse_amount(*quoted);
  }
  auto value = node.value<double>();
  if (!node.is_number() || !value) return Error{Errc::invalid_argument, "is not one"};
  return amount_of(*value);
}

std::uint32_t TomlReader::number(const toml::table& table, const char* key, std::uint32_t most) {
  const toml::node* node = table.get(key);
  if (node == nullptr) return 1;
  if (auto quoted = node->value_exact<std::string>()) {
    auto value = parse_whole_number(*quoted, 1, most);
    if (value) return static_cast<std::uint32_t>(*value);
  } else if (auto value = node->is_number() ? node->value<double>() : std::nullopt) {
    if (*value >= 1 && *value <= most && *value == std::floor(*value)) {
      return static_cast<std::uint32_t>(*value);
    }
  }
  refuse(*node, fmt::format("{} is a whole number from 1 to {}", key, most));
  return 1;
}

Duration TomlReader::duration(const toml::table& table, const char* key, Duration otherwise) {
  const toml::node* node = table.get(key);
  if (node == nullptr) return otherwise;
  const auto quoted = node->value_exact<std::string>();
  auto parsed = parse_duration(without_spaces(quoted.value_or("")));
  if (parsed) return *parsed;
  refuse(*node, std::string(key) +
                    (quoted ? ": " + parsed.error().context : " is " + std::string(duration_form)));
  return otherwise;
}

const toml::array* TomlReader::tables(const toml::table& table, const char* key) {
  const toml::node* node = table.get(key);
  if (node == nullptr) return nullptr;
  const auto* array = node->as_array();
  if (array == nullptr || array->empty() || !array->is_homogeneous(toml::node_type::table)) {
    refuse(*node, fmt::format("{0} is a list of tables: [[{0}]]", key));
    return nullptr;
  }
  return array;
}

}  // namespace cluster::jobfile
