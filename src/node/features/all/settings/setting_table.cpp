#include "node/features/all/settings/setting_table.hpp"

#include <utility>

#include "cluster/text.hpp"

namespace cluster::node {

SettingTable::SettingTable(NodeKind kind) {
  values_.kind = kind;
  if (kind != NodeKind::ingress) {
    add_node_rows(*this, values_);
    add_master_rows(*this, values_);
    add_http_rows(*this, values_);
    add_agent_rows(*this, values_);
  }
  add_ingress_rows(*this, values_);
}

void SettingTable::begin(NodeSetting::Part part, std::string heading) {
  part_ = part;
  heading_ = std::move(heading);
}

SettingRow& SettingTable::add(std::string name, SettingTarget target, std::string help) {
  NodeSetting info{
      .name = std::move(name), .part = part_, .help = std::move(help), .heading = heading_};
  SettingRow& row = rows_.emplace_back(values_.kind, std::move(info), target);
  if (part_ == NodeSetting::Part::node) return row;
  return part_ == NodeSetting::Part::master ? row.not_for(NodeKind::agent, "it needs a master")
                                            : row.not_for(NodeKind::master, "it needs an agent");
}

Result<const SettingRow*> SettingTable::find(const std::string& name) const {
  for (const SettingRow& row : rows_) {
    if (row.info().name != name) continue;
    if (row.info().why_missing.empty()) return &row;
    return wrong_setting(name, "this node has no such setting, because " + row.info().why_missing);
  }
  std::vector<std::string> known;
  for (const SettingRow& row : rows_) {
    if (row.info().why_missing.empty()) known.push_back(row.info().name);
  }
  const std::string meant = nearest(name, known);
  return wrong_setting(
      name, "there is no such setting" + (meant.empty() ? "" : "; did you mean " + meant + "?"));
}

Result<void> SettingTable::assign(const NodeSettings::Values& all) {
  for (const auto& [name, texts] : all) {
    const auto row = find(name);
    if (!row) return row.error();
    const NodeSetting::Type type = (*row)->info().type;
    if (texts.empty()) return wrong_setting(name, "it needs a value; write --" + name + "=VALUE");
    if (texts.size() > 1 && type != NodeSetting::Type::list && type != NodeSetting::Type::flag)
      return wrong_setting(name, "it takes one value, and is given more than once");
    for (const std::string& text : texts) {
      if (auto done = (*row)->assign(text); !done) return wrong_setting(name, done.error().context);
    }
    values_.given.insert(name);
  }
  return {};
}

}  // namespace cluster::node
