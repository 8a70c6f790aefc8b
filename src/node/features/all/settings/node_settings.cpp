// Parses and changes the values of settings.
#include "cluster/node_settings.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <filesystem>
#include <utility>

#include "cluster/text.hpp"
#include "node/features/all/settings/conversion.hpp"

namespace cluster {
namespace {

// Gives equal values the same text. A wrong one stays as it is.
std::string stored_setting(const node::SettingTable& table, const std::string& name,
                           const std::string& value) {
  const auto row = table.find(name);
  if (!row) return value;
  const auto stored = (*row)->assign(value);
  return stored ? *stored : value;
}

}  // namespace

std::vector<NodeSetting> NodeSettings::list(NodeKind kind) {
  const node::SettingTable table(kind);
  std::vector<NodeSetting> all;
  for (const node::SettingRow& row : table.rows()) all.push_back(row.info());
  return all;
}

// Each line is a word of a command line, so a value may also follow on a line of its own.
Result<NodeSettings> NodeSettings::parse(std::string_view text, NodeKind kind) {
  const node::SettingTable table(kind);
  NodeSettings settings(kind);
  std::string name;
  bool is_list = false, needs_value = false;
  for (std::size_t at = 0, number = 1; at < text.size(); ++number) {
    const std::size_t end = std::min(text.find('\n', at), text.size());
    std::string word(without_spaces(text.substr(at, end - at)));
    at = end + 1;
    if (word.empty() || word.starts_with('#')) continue;
    if (word.starts_with("--")) {
      const std::size_t equals = std::min(word.find('='), word.size());
      name = word.substr(2, equals - 2);
      const auto row = table.find(name);
      const auto type = row ? (*row)->info().type : NodeSetting::Type::text;
      is_list = type == NodeSetting::Type::list;
      needs_value = equals == word.size() && type != NodeSetting::Type::flag;
      settings.values_.try_emplace(name);
      if (needs_value) continue;
      word.erase(0, equals + 1);
    } else if (!std::exchange(needs_value, false) && !is_list) {
      return node::wrong_settings(fmt::format("line {}: write --NAME=VALUE", number));
    }
    settings.values_[name].push_back(stored_setting(table, name, word));
  }
  return settings;
}

std::string NodeSettings::to_string() const {
  std::string text =
      "# One --NAME=VALUE on each line. `cluster node set` checks and changes them.\n";
  for (const auto& [name, texts] : values_) {
    if (texts.empty()) text += fmt::format("--{}\n", name);
    for (std::string value : texts) {
      std::ranges::replace(value, '\n', ' ');
      text += fmt::format("--{}={}\n", name, value);
    }
  }
  return text;
}

Result<void> NodeSettings::change(const std::vector<std::string>& assignments) {
  const node::SettingTable table(kind_);
  NodeSettings changed = *this;
  std::set<std::string> named;
  bool implies_ingress = false;
  for (std::string word : assignments) {
    if (word.starts_with("--")) word.erase(0, 2);
    std::ranges::replace(word, '\n', ' ');  // JSON for --resources may have several lines.
    const std::size_t equals = word.find('=');
    if (equals == std::string::npos || equals == 0)
      return node::wrong_settings("'" + word + "': write NAME=VALUE, or NAME= for the default");
    const std::string name = word.substr(0, equals);
    std::string value(without_spaces(std::string_view(word).substr(equals + 1)));
    const auto row = table.find(name);
    if (!row && !(value.empty() && values_.contains(name))) return row.error();
    if (named.insert(name).second) changed.values_.erase(name);
    if (value.empty()) continue;
    // The node may run in another working directory.
    std::error_code ignored;
    if ((*row)->is_path() && !value.starts_with("unix:"))
      value = std::filesystem::absolute(value, ignored);
    if (!is_utf8(value) || value.find('\0') != std::string::npos)
      return node::wrong_setting(name, "the value must be text in UTF-8");
    changed.values_[name].push_back(stored_setting(table, name, value));
    implies_ingress |= name.starts_with("ingress-");
  }
  if (implies_ingress && !named.contains("ingress") && values_.contains("ingress"))
    changed.values_["ingress"] = {"true"};
  if (auto valid = changed.validate(); !valid) return valid;
  *this = std::move(changed);
  return {};
}

void NodeSettings::add(const std::string& name, const std::string& value) {
  values_[name].push_back(value);
}

NodeSettings::Values NodeSettings::shown_values() const {
  const node::SettingTable table(kind_);
  Values shown = values_;
  for (auto& [name, texts] : shown) {
    const auto row = table.find(name);
    for (std::string& text : texts) text = row ? (*row)->shown(text) : "***";
  }
  return shown;
}

Result<void> NodeSettings::validate() const { return node::SettingTable(kind_).assign(values_); }

Result<ConfiguredNode> NodeSettings::configure(const NodePlace& place) const {
  node::SettingTable table(kind_);
  if (auto assigned = table.assign(values_); !assigned) return assigned.error();
  return node::configure_node(table.values(), place);
}

}  // namespace cluster
