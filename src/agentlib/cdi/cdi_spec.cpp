#include "agentlib/cdi/cdi_spec.hpp"

#include <yaml.h>

#include <algorithm>
#include <initializer_list>
#include <map>
#include <optional>
#include <span>

#include "base/files/record_fields.hpp"
#include "base/task/setting_checks.hpp"

namespace cluster::agentlib {
namespace {

// After the first error, every value reads as empty.
class CdiReader {
 public:
  explicit CdiReader(yaml_document_t& document) : document_(document) {}

  Result<CdiSpec> read() {
    const Node root = yaml_document_get_root_node(&document_);
    Fields all = fields(root, {"cdiVersion", "kind", "annotations", "devices", "containerEdits"});
    const std::string version = text(all["cdiVersion"]);
    if (!version.starts_with("0.") && !version.starts_with("1."))
      fail(all["cdiVersion"], "cdiVersion must be 0.x or 1.x");
    CdiSpec spec{.kind = text(all["kind"]), .edits = edits(all["containerEdits"])};
    if (std::ranges::count(spec.kind, '/') != 1)
      fail(all["kind"], "kind must be VENDOR/CLASS, as in nvidia.com/gpu");
    for (const Node item : items(all["devices"])) {
      Fields device = fields(item, {"name", "annotations", "containerEdits"});
      spec.devices.push_back({text(device["name"]), edits(device["containerEdits"])});
      const std::string& name = spec.devices.back().name;
      if (name.empty() || name.find(',') != name.npos)
        fail(item, "a device needs a name without commas");
    }
    if (spec.devices.empty()) fail(all["devices"], "devices must list at least one device");
    if (error_) return *error_;
    return spec;
  }

 private:
  using Node = const yaml_node_t*;  // Null: the value is absent.
  using Fields = std::map<std::string, Node>;
  using Names = std::initializer_list<std::string_view>;

  CdiEdits edits(Node node) {
    Fields all = fields(node, {"env", "deviceNodes", "mounts", "hooks", "additionalGids"});
    CdiEdits found{.environment = variables(all["env"])};
    for (const Node item : items(all["deviceNodes"])) found.nodes.push_back(device_node(item));
    for (const Node item : items(all["mounts"])) found.mounts.push_back(mount(item));
    for (const Node item : items(all["hooks"])) found.hooks.push_back(hook(item));
    for (const Node item : items(all["additionalGids"])) found.groups.push_back(number(item));
    std::erase(found.groups, 0u);  // CDI ignores the group of root.
    return found;
  }

  // The numbers come from the machine's file, because they may change with each boot.
  MountPlan device_node(Node node) {
    Fields all = fields(node, {"path", "hostPath", "type", "major", "minor", "fileMode",
                               "permissions", "uid", "gid"});
    const std::string access = text(all["permissions"]);
    if (!access.empty() && (access.find('r') == access.npos || access.find('w') == access.npos))
      fail(all["permissions"], "only the permissions rw and rwm are supported");
    return {.target = path(node, all, "path"),
            .source = path(node, all, text(all["hostPath"]).empty() ? "path" : "hostPath"),
            .has_devices = true};
  }

  MountPlan mount(Node node) {
    Fields all = fields(node, {"hostPath", "containerPath", "options", "type"});
    MountPlan found{.target = path(node, all, "containerPath")};
    const std::string type = text(all["type"]);
    if (type == "tmpfs") {
      found.type = type;
    } else {
      if (!is_among(type, {"", "none", "bind"})) fail(node, "a mount's type must be bind or tmpfs");
      found.source = path(node, all, "hostPath");
    }
    for (const Node item : items(all["options"])) {
      const std::string option = text(item);
      if (is_among(option, {"ro", "rro", "rw"})) {
        found.read_only = option != "rw";
      } else if (is_among(option, {"noexec", "exec"})) {
        found.no_exec = option == "noexec";
      } else if (type == "tmpfs" && option.find('=') != option.npos) {
        found.options += (found.options.empty() ? "" : ",") + option;
      } else if (!is_among(option, {"bind", "rbind", "nosuid", "nodev", "private", "rprivate",
                                    "relatime", "noatime", "strictatime"})) {
        fail(item, "the mount option '" + option + "' is not supported");
      }
    }
    return found;
  }

  HookPlan hook(Node node) {
    const std::map<std::string, HookStage> stages{{"prestart", HookStage::create_runtime},
                                                  {"createRuntime", HookStage::create_runtime},
                                                  {"createContainer", HookStage::create_container},
                                                  {"startContainer", HookStage::start_container},
                                                  {"poststart", HookStage::poststart},
                                                  {"poststop", HookStage::poststop}};
    Fields all = fields(node, {"hookName", "path", "args", "env", "timeout"});
    HookPlan found{.program = path(node, all, "path"), .environment = variables(all["env"])};
    if (const auto stage = stages.find(text(all["hookName"])); stage != stages.end()) {
      found.stage = stage->second;
    } else {
      fail(node, "hookName must name a hook of OCI, such as createContainer");
    }
    for (const Node item : items(all["args"])) found.arguments.push_back(text(item));
    if (found.arguments.empty()) found.arguments = {found.program};
    if (all["timeout"] != nullptr) found.timeout_seconds = number(all["timeout"]);
    if (found.timeout_seconds == 0) fail(all["timeout"], "timeout must be at least 1");
    return found;
  }

  std::vector<std::string> variables(Node node) {
    std::vector<std::string> found;
    for (const Node item : items(node)) {
      const std::size_t equals = found.emplace_back(text(item)).find('=');
      if (equals == 0 || equals == std::string::npos) fail(item, "a variable must be NAME=VALUE");
    }
    return found;
  }

  std::string path(Node parent, Fields& all, const std::string& name) {
    std::string found = text(all[name]);
    if (!found.starts_with('/') || found == "/" || rules::has_step_up(found))
      fail(parent, name + " must be an absolute path below /, without '..'");
    return found;
  }

  std::uint32_t number(Node node) {
    std::uint32_t found = 0;
    if (!parse_number(text(node), found)) fail(node, "expected a number from 0 to 4294967295");
    return found;
  }

  Fields fields(Node node, Names known) {
    Fields found;
    if (!expect(node, YAML_MAPPING_NODE, "an object")) return found;
    for (const auto& pair :
         std::span(node->data.mapping.pairs.start, node->data.mapping.pairs.top)) {
      const std::string name = text(at(pair.key));
      const Node value = at(pair.value);
      if (value->type == YAML_SCALAR_NODE && value->data.scalar.style == YAML_PLAIN_SCALAR_STYLE &&
          is_among(text(value), {"", "~", "null"})) {
        continue;
      }
      if (!is_among(name, known)) fail(at(pair.key), "the field '" + name + "' is not supported");
      if (!found.emplace(name, value).second) fail(at(pair.key), name + " is given twice");
    }
    return found;
  }

  std::vector<Node> items(Node node) {
    std::vector<Node> found;
    if (!expect(node, YAML_SEQUENCE_NODE, "a list")) return found;
    for (const int index :
         std::span(node->data.sequence.items.start, node->data.sequence.items.top))
      found.push_back(at(index));
    return found;
  }

  std::string text(Node node) {
    if (!expect(node, YAML_SCALAR_NODE, "a string")) return {};
    std::string found(reinterpret_cast<const char*>(node->data.scalar.value),
                      node->data.scalar.length);
    if (found.find('\0') != found.npos) fail(node, "a string has a NUL byte");
    bytes_ += found.size();
    return found;
  }

  bool expect(Node node, yaml_node_type_t type, const char* what) {
    constexpr std::size_t bytes_max = 32 << 20;
    if (node == nullptr) return false;
    if (node->type != type) fail(node, std::string("expected ") + what);
    bytes_ += sizeof *node;
    if (bytes_ > bytes_max) fail(node, "there are too many values, or aliases repeat too many");
    return !error_;
  }

  static bool is_among(std::string_view name, Names names) {
    return std::ranges::count(names, name) > 0;
  }
  Node at(int index) const { return yaml_document_get_node(&document_, index); }

  void fail(Node node, const std::string& what) {
    const std::size_t line = node == nullptr ? 1 : node->start_mark.line + 1;
    if (!error_) error_ = Error{Errc::invalid_argument, std::to_string(line) + ": " + what};
  }

  yaml_document_t& document_;
  std::size_t bytes_ = 0;  // It counts each value as often as it is read.
  std::optional<Error> error_;
};

// The time that libyaml takes to load a text is quadratic in its depth and in its anchors. This
// leaves syntax errors to the loader.
Result<void> check_cdi_limits(std::string_view text) {
  yaml_parser_t parser{};
  yaml_parser_initialize(&parser);
  yaml_parser_set_input_string(&parser, reinterpret_cast<const unsigned char*>(text.data()),
                               text.size());
  int seen[YAML_SCALAR_TOKEN + 1]{};  // Counts the tokens of each type.
  std::string problem;
  yaml_token_t token{};
  for (int tokens = 0; problem.empty() && seen[YAML_STREAM_END_TOKEN] == 0 &&
                       yaml_parser_scan(&parser, &token) == 1;
       ++tokens) {
    ++seen[token.type];
    yaml_token_delete(&token);
    const int depth = seen[YAML_BLOCK_SEQUENCE_START_TOKEN] + seen[YAML_BLOCK_MAPPING_START_TOKEN] +
                      seen[YAML_FLOW_SEQUENCE_START_TOKEN] + seen[YAML_FLOW_MAPPING_START_TOKEN] -
                      seen[YAML_BLOCK_END_TOKEN] - seen[YAML_FLOW_SEQUENCE_END_TOKEN] -
                      seen[YAML_FLOW_MAPPING_END_TOKEN];
    if (depth < 0) problem = "a closing bracket has no opening one";
    if (depth > 64) problem = "values are nested more than 64 levels deep";
    if (seen[YAML_ANCHOR_TOKEN] > 1000) problem = "there are more than 1000 anchors";
    if (tokens > 500'000) problem = "there are too many values";
  }
  const std::size_t line = parser.mark.line + 1;
  yaml_parser_delete(&parser);
  if (problem.empty()) return {};
  return Error{Errc::invalid_argument, std::to_string(line) + ": " + problem};
}

}  // namespace

Result<CdiSpec> parse_cdi_spec(std::string_view text) {
  if (text.empty()) return Error{Errc::invalid_argument, "1: the file is empty"};
  if (auto checked = check_cdi_limits(text); !checked) return std::move(checked).error();
  yaml_parser_t parser{};
  yaml_parser_initialize(&parser);
  yaml_parser_set_input_string(&parser, reinterpret_cast<const unsigned char*>(text.data()),
                               text.size());
  yaml_document_t document{};
  const bool is_loaded = yaml_parser_load(&parser, &document) == 1;
  const std::string problem =
      std::to_string(parser.problem_mark.line + 1) + ": " +
      (parser.problem == nullptr ? "expected YAML or JSON" : parser.problem);
  yaml_parser_delete(&parser);
  if (!is_loaded) return Error{Errc::invalid_argument, problem};
  auto spec = CdiReader(document).read();
  yaml_document_delete(&document);
  return spec;
}

}  // namespace cluster::agentlib
