#include "node/features/all/settings/setting_row.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <chrono>
#include <limits>
#include <type_traits>
#include <utility>

#include "base/text/lower_case.hpp"
#include "cluster/text.hpp"

namespace cluster::node {
namespace {

std::string exact_size_text(std::uint64_t bytes) {
  std::string unit;
  for (const char* larger : {"KiB", "MiB", "GiB", "TiB"}) {
    if (bytes == 0 || bytes % 1024 != 0) break;
    bytes /= 1024;
    unit = larger;
  }
  return std::to_string(bytes) + unit;
}

// Accepts the same words as the flags of the command line.
Result<bool> parse_flag_value(const std::string& text) {
  const std::string word = lower_case(text);
  for (const char* yes : {"", "true", "on", "yes", "enable", "t", "y", "+"}) {
    if (word == yes) return true;
  }
  for (const char* no : {"false", "off", "no", "disable", "f", "n", "-", "-1"}) {
    if (word == no) return false;
  }
  if (const auto number = parse_whole_number(word, 0, UINT64_MAX)) return *number != 0;
  return wrong_settings("write true or false, not '" + text + "'");
}

}  // namespace

Error wrong_settings(std::string why) { return {Errc::invalid_argument, std::move(why)}; }

Error wrong_setting(const std::string& name, const std::string& why) {
  return wrong_settings("--" + name + ": " + why);
}

SettingRow::SettingRow(NodeKind kind, NodeSetting info, SettingTarget target)
    : kind_(kind), info_(std::move(info)), target_(target) {
  std::visit(
      [this]<class Value>([[maybe_unused]] Value* value) {
        if constexpr (std::is_same_v<Value, bool>) {
          info_.type = NodeSetting::Type::flag;
          info_.default_value = *value ? "true" : "false";
        } else if constexpr (std::is_same_v<Value, std::string>) {
          info_.default_value = *value;
        } else if constexpr (std::is_same_v<Value, Duration>) {
          info_.type = NodeSetting::Type::duration;
          info_.default_value = cluster::to_text(*value);
          info_.shows_default = true;
        } else if constexpr (std::is_integral_v<Value>) {
          info_.type = NodeSetting::Type::number;
          info_.default_value = std::to_string(*value);
          most_ = std::numeric_limits<Value>::max();
        } else {
          info_.type = NodeSetting::Type::list;
        }
      },
      target_);
}

SettingRow& SettingRow::range(std::uint64_t least, std::uint64_t most) {
  least_ = least;
  most_ = std::min(most_, most);
  return *this;
}

SettingRow& SettingRow::at_least(Duration least) {
  shortest_ = least;
  return *this;
}

SettingRow& SettingRow::in_bytes() {
  info_.type = NodeSetting::Type::size;
  info_.default_value = shown(info_.default_value);
  return *this;
}

SettingRow& SettingRow::path() {
  is_path_ = true;
  return *this;
}

SettingRow& SettingRow::secret(Secret where) {
  secret_ = where;
  return *this;
}

SettingRow& SettingRow::one_of(std::vector<std::string> choices) {
  info_.choices = std::move(choices);
  return *this;
}

SettingRow& SettingRow::shows_default(const std::string& text) {
  info_.shows_default = true;
  if (!text.empty()) info_.default_value = text;
  return *this;
}

SettingRow& SettingRow::has_computed_default() {
  info_.default_value.clear();
  return *this;
}

SettingRow& SettingRow::only_for(NodeKind kind, const std::string& reason) {
  return kind == kind_ ? *this : not_for(kind_, reason);
}

SettingRow& SettingRow::not_for(NodeKind kind, const std::string& reason) {
  if (kind == kind_ && info_.why_missing.empty()) info_.why_missing = reason;
  return *this;
}

Result<std::string> SettingRow::assign(const std::string& text) const {
  if (!info_.choices.empty() && std::ranges::count(info_.choices, text) == 0)
    return wrong_settings(fmt::format("'{}' is none of {}", text, fmt::join(info_.choices, ", ")));
  if (info_.type == NodeSetting::Type::flag) {
    const auto is_on = parse_flag_value(text);
    if (!is_on) return is_on.error();
    *std::get<bool*>(target_) = *is_on;
    return std::string(*is_on ? "true" : "false");
  }
  if (info_.type == NodeSetting::Type::text) {
    *std::get<std::string*>(target_) = text;
    return text;
  }
  if (info_.type == NodeSetting::Type::list) {
    std::get<std::vector<std::string>*>(target_)->push_back(text);
    return text;
  }
  return info_.type == NodeSetting::Type::duration ? assign_duration(text) : assign_number(text);
}

Result<std::string> SettingRow::assign_number(const std::string& text) const {
  const auto number = info_.type == NodeSetting::Type::size
                          ? parse_size(text)
                          : parse_whole_number(text, least_, most_);
  if (!number) return number.error();
  std::visit(
      [&]<class Value>([[maybe_unused]] Value* value) {
        if constexpr (std::is_integral_v<Value>) *value = static_cast<Value>(*number);
      },
      target_);
  return std::to_string(*number);
}

Result<std::string> SettingRow::assign_duration(const std::string& text) const {
  constexpr Duration longest = std::chrono::hours(24 * 365 * 10);
  const auto duration = parse_duration(text);
  if (!duration) return duration.error();
  if (*duration < shortest_ || *duration > longest) {
    return wrong_settings(fmt::format("'{}' is too {}; it is from {} to {}", text,
                                      *duration < shortest_ ? "short" : "long",
                                      cluster::to_text(shortest_), cluster::to_text(longest)));
  }
  *std::get<Duration*>(target_) = *duration;
  return text;
}

std::string SettingRow::without_secret(const std::string& text) const {
  if (secret_ == Secret::whole) return "***";
  const std::size_t at = text.rfind('@');
  if (secret_ == Secret::none || at == std::string::npos) return text;
  const std::size_t scheme = text.find("://");
  return text.substr(0, scheme < at ? scheme + 3 : 0) + "***" + text.substr(at);
}

std::string SettingRow::shown(const std::string& text) const {
  if (info_.type != NodeSetting::Type::size) return without_secret(text);
  const auto bytes = parse_size(text);
  return bytes ? exact_size_text(*bytes) : text;
}

}  // namespace cluster::node
