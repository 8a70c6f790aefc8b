#include "jobs/run_settings.hpp"

#include <algorithm>
#include <utility>

#include "cluster/setting_text.hpp"
#include "json.hpp"
#include "text.hpp"

namespace cluster::app {
namespace {

// An option of `run` that becomes a setting of its task.
struct SettingFlag {
  const char* flag;
  const char* path;  // Empty: the value names it.
  bool is_item;      // May be repeated.
  const char* help;
};
constexpr SettingFlag setting_flags[] = {
    {"--image", "image", false,
     "Container image: alpine:3, docker://HOST:PORT/NAME:TAG@DIGEST, oci:DIR:TAG, "
     "docker-archive:FILE"},
    {"--user", "user", false, "User of the command: NAME, ID or ID:GROUP"},
    {"--directory", "directory", false, "Working directory of the command"},
    {"--volume", "volumes", true,
     "SOURCE:TARGET[:SIZE][:ro]; SOURCE is a path of the agent's machine, ./PATH in the sandbox, "
     "or the "
     "name of a volume"},
    {"--download", "downloads", true, "URL of a file to put into the sandbox"},
    {"--upload", "uploads", true,
     "SOURCE[:PATH]: a file or directory of this machine to put into the sandbox"},
    {"--output", "outputs", true, "A file, directory or pattern to keep for `cluster outputs`"},
    {"--isolate", "isolate", true, "A namespace of its own: pid, mount, ipc, uts, user or cgroup"},
    {"--network", "network.mode", false, "host, none, bridge or cluster; with --port: cluster"},
    {"--port", "network.ports", true, "[NAME=]PORT[/udp] of the task, to be reached from outside"},
    {"--check", "checks", true, "Health check: a shell command that succeeds"},
    {"--check-http", "checks", true, "Health check: an HTTP GET of [PORT]/PATH"},
    {"--check-tcp", "checks", true, "Health check: a port accepts connections"},
    {"--restarts", "restart.restarts_max", false, "How often to restart the command in place"},
    {"--time-max", "time_max", false, "Kill the command after this time: 10m"},
    {"--mem-max", "mem_max", false,
     "Memory limit, if it is higher than the reservation --mem: 2GiB"},
    {"--role", "role", false, "The role whose quota applies, as in eng/search"},
    {"--class", "class", false,
     "production, batch or best-effort: see docs/operations/quotas-and-priorities.md"},
    {"--identity-right", "identity_rights", true,
     "Limits --identity to these permissions: view, output, run, kill, exec or secrets"},
    {"--set", "", false,
     "KEY=VALUE: any setting of docs/reference/jobfile.md, as in limits.nofile=4096"},
};

Json port_value(const std::string& text) {
  const Json value = parse_json(text);
  return value.is_primitive() ? value : Json(text);
}

// "8080/health", "/health" or "8080".
Json http_check(const std::string& text) {
  const std::size_t slash = std::min(text.find('/'), text.size());
  Json check{{"kind", "http"}};
  if (slash > 0) check["port"] = port_value(text.substr(0, slash));
  if (slash < text.size()) check["path"] = text.substr(slash);
  return check;
}

Json setting_item(const SettingOption& given) {
  if (given.option == "--check-http") return http_check(given.value);
  if (given.option == "--check-tcp") {
    return {{"kind", "tcp"}, {"port", port_value(given.value)}};
  }
  if (given.option == "--check") return {{"command", {"/bin/sh", "-c", given.value}}};
  return given.value;
}

Result<ParsedSettings> parse_setting_options(const std::vector<SettingOption>& options) {
  std::vector<SettingText> texts;
  for (const SettingOption& given : options) {
    SettingText text{.key = given.path,
                     .value = given.is_item ? dump_json(setting_item(given)) : given.value,
                     .is_item = given.is_item,
                     .origin = given.option + " " + given.value};
    if (given.path.empty()) {
      const std::size_t equals = given.value.find('=');
      if (equals == 0 || equals == std::string::npos) {
        return Error{Errc::invalid_argument,
                     text.origin + ": write KEY=VALUE, as in user=1000 or network.mode=none"};
      }
      text.key = given.value.substr(0, equals);
      text.value = given.value.substr(equals + 1);
    }
    texts.push_back(std::move(text));
  }
  return parse_setting_texts(texts);
}

}  // namespace

void add_settings(CliCommand command, std::vector<SettingOption>& given) {
  for (const SettingFlag& known : setting_flags) {
    const auto add = [&given, known](const std::string& value) {
      given.push_back({known.flag, known.path, value, known.is_item});
    };
    const CliOption option =
        command.each(known.flag, add, known.help).under("Settings of the task");
    if (std::string_view(known.path) == "class")
      option.suggests({"production", "batch", "best-effort"});
  }
}

std::vector<SettingOption> options_of_settings(TaskSettings settings) {
  for (VolumeMount& volume : settings.volumes) {
    // Without an image, the stored target "/data" is written as "./data".
    if (settings.image.empty()) volume.target.insert(0, 1, '.');
  }
  std::vector<SettingOption> options;
  const Json all = parse_json(to_json(settings));
  for (const auto& one : all.items())
    options.push_back({"--service", one.key(), dump_json(one.value())});
  return options;
}

Result<TaskSettings> settings_of(const std::vector<SettingOption>& options) {
  auto parsed = parse_setting_options(options);
  if (!parsed) return std::move(parsed).error();
  return std::move(parsed->task);
}

Result<JobSettings> job_settings_of(const std::vector<SettingOption>& options) {
  auto parsed = parse_setting_options(options);
  if (!parsed) return std::move(parsed).error();
  return std::move(parsed->job);
}

}  // namespace cluster::app
