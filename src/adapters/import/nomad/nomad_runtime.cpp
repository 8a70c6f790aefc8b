// Facts that a task of Nomad finds in its variables and arguments.
#include <algorithm>
#include <array>
#include <cctype>
#include <optional>

#include "adapters/import/nomad/nomad_parts.hpp"
#include "base/text/lower_case.hpp"

namespace cluster::importing::nomad {
namespace {

std::optional<std::string> port_value(const std::string& label, bool is_of_machine,
                                      const Group& group) {
  const auto is_meant = [&](const Port& port) {
    return port.label == label || variable_name(port.label) == label;
  };
  const auto port = std::ranges::find_if(group.ports, is_meant);
  if (port == group.ports.end()) return std::nullopt;
  std::uint16_t known = group.is_private ? port->inside : port->fixed;
  // On the task network, other tasks connect to the task's own address and port.
  if (is_of_machine && group.stage.settings.network.mode == NetworkMode::cni) known = 0;
  return known != 0 ? std::to_string(known) : "$(PORT_" + upper_case(variable_name(label)) + ")";
}

// The value of a name, or a reference to a variable that the agent sets.
std::optional<std::string> value_of(std::string name, const Group& group, const std::string& task) {
  if (name.starts_with("env.")) name.erase(0, 4);
  if (name.starts_with("env[\"") && name.ends_with("\"]")) name = name.substr(5, name.size() - 7);
  const std::array<std::pair<std::string_view, std::string>, 13> known = {{
      {"NOMAD_JOB_NAME", group.job},
      {"NOMAD_JOB_ID", group.job},
      {"NOMAD_GROUP_NAME", group.name},
      {"NOMAD_TASK_NAME", task},
      {"NOMAD_DC", group.datacenter},
      {"node.datacenter", group.datacenter},
      {"NOMAD_REGION", "global"},
      {"node.region", "global"},
      {"NOMAD_NAMESPACE", "default"},
      {"node.unique.name", "$(CLUSTER_AGENT)"},
      {"node.unique.id", "$(CLUSTER_AGENT)"},
      {"attr.unique.hostname", "$(CLUSTER_AGENT)"},
      {"NOMAD_ALLOC_NAME", group.job + "." + group.name + "[$(CLUSTER_INDEX)]"},
  }};
  for (const auto& [one, value] : known) {
    if (name == one) return value;
  }
  constexpr std::string_view of_meta = "NOMAD_META_";
  if (name.starts_with(of_meta)) {
    const std::string key = name.substr(of_meta.size());
    for (const auto& [own, value] : group.meta) {
      if (own == key || upper_case(variable_name(own)) == key) return value;
    }
    return std::nullopt;
  }
  for (const auto& [begin, is_of_machine] :
       {std::pair{"NOMAD_PORT_", false}, std::pair{"NOMAD_HOST_PORT_", true}}) {
    if (name.starts_with(begin)) {
      return port_value(name.substr(std::string_view(begin).size()), is_of_machine, group);
    }
  }
  for (const char* begin :
       {"NOMAD_ALLOC_", "NOMAD_SHORT_ALLOC_ID", "NOMAD_TASK_DIR", "NOMAD_SECRETS_DIR", "NOMAD_IP_",
        "NOMAD_ADDR_", "NOMAD_HOST_IP_", "NOMAD_HOST_ADDR_"}) {
    if (name.starts_with(begin)) return "$(" + name + ")";
  }
  return std::nullopt;
}

}  // namespace

std::string with_values(const std::string& text, const std::string& place, const Group& group,
                        const std::string& task, bool is_script) {
  std::string out;
  std::size_t at = 0;
  while (at < text.size()) {
    const std::size_t dollar = std::min(text.find('$', at), text.size());
    out += text.substr(at, dollar - at);
    at = dollar;
    const bool is_plain = text.compare(at, 7, "$NOMAD_") == 0;
    if (at == text.size()) break;
    if (!is_plain && text.compare(at, 2, "${") != 0) {
      out += text[at++];
      continue;
    }
    std::size_t end = text.find('}', at);
    if (is_plain) {
      end = at + 1;
      while (end < text.size() &&
             (std::isalnum(static_cast<unsigned char>(text[end])) != 0 || text[end] == '_'))
        ++end;
    }
    if (end == text.npos) return out + text.substr(at);
    const std::size_t begin = at + (is_plain ? 1 : 2);
    const std::string name = text.substr(begin, end - begin);
    const auto value = value_of(name, group, task);
    const std::string original = text.substr(at, end - at + (is_plain ? 0 : 1));
    const bool is_of_nomad = name.starts_with("NOMAD_") || name.find('.') != name.npos;
    const bool is_reported = name.starts_with("var.");  // It has no value.
    if (!value && !is_reported && (!is_script || is_of_nomad)) {
      group.findings.push_back(
          {place, "has " + original.substr(0, 60) + ", which is not known here; it was copied"});
    }
    out += value ? *value : original;
    at += original.size();
  }
  return out;
}

}  // namespace cluster::importing::nomad
