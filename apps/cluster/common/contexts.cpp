#include "contexts.hpp"

#include <fmt/format.h>
#include <unistd.h>
#include <algorithm>
#include <filesystem>

#include "input_file.hpp"
#include "local_cluster.hpp"
#include "system.hpp"
#include "text.hpp"

namespace cluster::app {
namespace {

// Empty if the user has no home.
std::string configuration_directory() {
  if (auto base = environment_variable("XDG_CONFIG_HOME"); !base.empty()) return base + "/cluster";
  const std::string home = environment_variable("HOME");
  return home.empty() ? "" : home + "/.config/cluster";
}

}  // namespace

Result<std::string> context_directory(const std::string& name) {
  if (!rules::is_id(name) || name == local_context) {
    return Error{
        Errc::invalid_argument,
        fmt::format("'{}' cannot name a saved context; use A-Z a-z 0-9 . _ -, and not '{}'", name,
                    local_context)};
  }
  const std::string base = configuration_directory();
  if (base.empty()) return Error{Errc::not_found, "contexts need HOME or XDG_CONFIG_HOME"};
  return base + "/contexts/" + name;
}

Result<Credentials> open_context(const std::string& name) {
  const auto directory = context_directory(name);
  if (!directory) return directory.error();
  if (Credentials::exist_in(*directory)) return Credentials::open(*directory);
  return Error{Errc::not_found,
               fmt::format("there is no context '{}'; `cluster context list` shows all", name)};
}

std::vector<std::string> saved_contexts() {
  std::vector<std::string> names;
  std::error_code ignored;
  for (const auto& entry :
       std::filesystem::directory_iterator(configuration_directory() + "/contexts", ignored)) {
    if (Credentials::exist_in(entry.path())) names.push_back(entry.path().filename());
  }
  std::ranges::sort(names);
  return names;
}

std::string current_context() {
  const auto text = read_text(configuration_directory() + "/current-context");
  return std::string(text ? without_spaces(*text) : local_context);
}

Result<void> set_current_context(std::string_view name) {
  if (name == current_context()) return {};
  return replace_file(configuration_directory() + "/current-context", fmt::format("{}\n", name));
}

std::string default_context() {
  if (!environment_variable("CLUSTER_DIR").empty()) return std::string(local_context);
  const std::string name = environment_variable("CLUSTER_CONTEXT");
  return name.empty() ? current_context() : name;
}

std::string default_node_directory() {
  return ::geteuid() == 0 ? "/var/lib/cluster/node" : chosen_directory("") + "-node";
}

}  // namespace cluster::app
