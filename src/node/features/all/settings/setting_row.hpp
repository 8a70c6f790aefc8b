// A row of the table of settings, which converts text into the variable that it is bound to.
#pragma once

#include <cstdint>
#include <string>
#include <variant>
#include <vector>

#include "cluster/node_settings.hpp"

namespace cluster::node {

using SettingTarget = std::variant<bool*, std::string*, std::vector<std::string>*, std::uint16_t*,
                                   std::uint32_t*, std::uint64_t*, Duration*>;

class SettingRow {
 public:
  enum class Secret { none, whole, in_url };

  // The type and the default follow from the target, which must outlive the row.
  SettingRow(NodeKind kind, NodeSetting info, SettingTarget target);

  // These complete the description.
  SettingRow& range(std::uint64_t least, std::uint64_t most = UINT64_MAX);
  SettingRow& at_least(Duration least);
  SettingRow& in_bytes();
  SettingRow& path();
  SettingRow& secret(Secret where);
  SettingRow& one_of(std::vector<std::string> choices);
  SettingRow& shows_default(const std::string& text = {});
  SettingRow& has_computed_default();
  SettingRow& only_for(NodeKind kind, const std::string& reason);
  SettingRow& not_for(NodeKind kind, const std::string& reason);

  const NodeSetting& info() const { return info_; }
  bool is_path() const { return is_path_; }

  // Stores a value in the target, and returns the form in which node.conf has it.
  Result<std::string> assign(const std::string& text) const;
  std::string without_secret(const std::string& text) const;
  std::string shown(const std::string& text) const;

 private:
  Result<std::string> assign_number(const std::string& text) const;
  Result<std::string> assign_duration(const std::string& text) const;

  NodeKind kind_;
  NodeSetting info_;
  SettingTarget target_;
  std::uint64_t least_ = 0;
  std::uint64_t most_ = UINT64_MAX;
  Duration shortest_{};
  bool is_path_ = false;
  Secret secret_ = Secret::none;
};

Error wrong_settings(std::string why);
Error wrong_setting(const std::string& name, const std::string& why);

}  // namespace cluster::node
