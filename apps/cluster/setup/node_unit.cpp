#include "node_unit.hpp"

#include <fmt/format.h>
#include <unistd.h>
#include <filesystem>

#include "input_file.hpp"
#include "system.hpp"

namespace cluster::app {
namespace {

constexpr const char* unit_name = "cluster-node.service";
constexpr const char* unit_path = "/etc/systemd/system/cluster-node.service";
constexpr std::string_view unit_template =
    R"(# Written by `cluster create` or `join`, and removed by `cluster leave`.
# The node's options are in node.conf in its directory. For other changes use `systemctl edit`.
[Unit]
Description=Node of a cluster
Wants=network-online.target
After=network-online.target
RequiresMountsFor={directory}
StartLimitIntervalSec=0

[Service]
Type=exec
ExecStart={program} node --dir {directory}
Restart=on-failure
RestartSec=2
# Tasks and the proxy of services continue while the node restarts.
KillMode=process
TasksMax=infinity
LimitNOFILE=65536
OOMScoreAdjust=-900

[Install]
WantedBy=multi-user.target
)";

// The colon in ExecStart turns variables off, so $ needs no escape.
std::string unit_word(const std::string& text) {
  std::string word;
  for (const char c : text) {
    if (c == '"' || c == '\\' || c == '\n') word += '\\';
    if (c == '%') word += '%';
    word += c == '\n' ? 'n' : c;
  }
  return '"' + word + '"';
}

std::string installed_unit() {
  const auto text = read_bytes(unit_path);
  return text ? *text : "";
}

Error systemctl_failure(const char* action) {
  return {Errc::failed, fmt::format("systemctl could not {} {}", action, unit_name)};
}

}  // namespace

bool can_install_unit() { return ::geteuid() == 0 && path_exists("/run/systemd/system"); }

bool has_unit_for(const std::string& directory) {
  return installed_unit().find(" --dir " + unit_word(directory) + "\n") != std::string::npos;
}

Result<void> check_unit_is_free(const std::string& directory) {
  if (!path_exists(unit_path) || has_unit_for(directory)) return {};
  return Error{Errc::already_exists,
               fmt::format("{} runs a node in another directory; name that with --dir, or run a "
                           "second node with --foreground",
                           unit_path)};
}

Result<bool> start_unit(const std::string& directory, bool restart) {
  std::error_code failure;
  const std::string program = std::filesystem::read_symlink("/proc/self/exe", failure);
  if (failure) return Error{Errc::failed, "cannot find this program: " + failure.message()};
  const std::string text =
      fmt::format(fmt::runtime(unit_template), fmt::arg("program", unit_word(":" + program)),
                  fmt::arg("directory", unit_word(directory)));
  const bool is_changed = text != installed_unit();
  if (is_changed) {
    if (auto written = replace_file(unit_path, text); !written) return written.error();
  }
  // `enable` also makes systemd read the file.
  for (const char* action : {"enable", restart || is_changed ? "restart" : "start"}) {
    if (!run_tool({"systemctl", action, "--quiet", unit_name})) return systemctl_failure(action);
  }
  return is_changed;
}

bool is_unit_active() { return run_tool({"systemctl", "is-active", "--quiet", unit_name}); }

void print_unit_log() {
  run_tool({"journalctl", "--no-pager", "--output=cat", "--lines=10", "--unit", unit_name});
}

Result<void> stop_unit(const std::string& directory) {
  if (!has_unit_for(directory) || run_tool({"systemctl", "stop", "--quiet", unit_name})) return {};
  return systemctl_failure("stop");
}

Result<void> remove_unit(const std::string& directory) {
  if (!has_unit_for(directory)) return {};
  if (!run_tool({"systemctl", "disable", "--now", "--quiet", unit_name}) && is_unit_active())
    return systemctl_failure("stop");
  if (::unlink(unit_path) != 0)
    return failure_of_system(fmt::format("cannot remove {}", unit_path));
  run_tool({"systemctl", "daemon-reload"});
  return {};
}

}  // namespace cluster::app
