#include "job_files/run_settings.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <nlohmann/json.hpp>

#include "base/task/task_settings_json.hpp"
#include "base/text/json_text.hpp"
#include "job_files/job_file.hpp"
#include "job_files/volume_targets.hpp"
#include "text.hpp"

namespace cluster::app {
namespace {

using SettingValue = nlohmann::json;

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
    {"--network", "network.mode", false, "host, none or bridge; with --port: bridge"},
    {"--port", "network.ports", true, "[NAME=]PORT[/udp] of the task, to be reached from outside"},
    {"--check", "checks", true, "Health check: a shell command that succeeds"},
    {"--check-http", "checks", true, "Health check: [PORT]/PATH answers"},
    {"--check-tcp", "checks", true, "Health check: a port accepts connections"},
    {"--restarts", "restart.restarts_max", false, "How often to restart the command in place"},
    {"--time-max", "time_max", false, "Kill the command after this time: 10m"},
    {"--role", "role", false, "Account for it to this role, as in eng/search"},
    {"--class", "class", false, "production, batch or best-effort: see docs/sharing.md"},
    {"--set", "", false, "KEY=VALUE: any setting of docs/jobfile.md, as in limits.nofile=4096"},
};

SettingValue value_of_option(const std::string& text) {
  SettingValue value = SettingValue::parse(text, nullptr, false);
  if (value.is_discarded() && (text.starts_with('[') || text.starts_with('{'))) {
    value = SettingValue::parse(json_of_value(text), nullptr, false);
  }
  return value.is_discarded() ? SettingValue(text) : value;
}

// Returns the value at "network.ports", and makes the objects around it if necessary. Null if
// something else than an object is in the way.
SettingValue* place_in(SettingValue& root, std::string_view path) {
  SettingValue* at = &root;
  while (true) {
    if (!at->is_null() && !at->is_object()) return nullptr;
    const std::size_t dot = path.find('.');
    at = &(*at)[std::string(path.substr(0, dot))];
    if (dot == path.npos) return at;
    path.remove_prefix(dot + 1);
  }
}

// "8080/health", "/health" or "8080".
SettingValue http_check(const std::string& text) {
  const std::size_t slash = std::min(text.find('/'), text.size());
  SettingValue check{{"kind", "http"}};
  if (slash > 0) check["port"] = value_of_option(text.substr(0, slash));
  if (slash < text.size()) check["path"] = text.substr(slash);
  return check;
}

bool is_of_job(const SettingOption& given) {
  return given.path.empty() &&
         std::ranges::binary_search(job_setting_names(),
                                    given.value.substr(0, given.value.find_first_of("=.")));
}

Error refused_option(const SettingOption& given, const std::string& why) {
  return {Errc::invalid_argument, fmt::format("{} {}: {}", given.option, given.value, why)};
}

SettingValue value_of(const SettingOption& given) {
  if (given.option == "--check-http") return http_check(given.value);
  if (given.option == "--check-tcp") {
    return {{"kind", "tcp"}, {"port", value_of_option(given.value)}};
  }
  if (given.option == "--check") return {{"command", {"/bin/sh", "-c", given.value}}};
  return given.is_item ? SettingValue(given.value) : value_of_option(given.value);
}

}  // namespace

void add_settings(CliCommand command, std::vector<SettingOption>& given) {
  for (const SettingFlag& known : setting_flags) {
    const auto add = [&given, known](const std::string& value) {
      given.push_back({known.flag, known.path, value, known.is_item});
    };
    command.each(known.flag, add, known.help).under("Settings of the task");
  }
}

void choose_network(TaskSettings& settings) {
  const auto& ports = settings.network.ports;
  const bool has_own = std::any_of(ports.begin(), ports.end(),
                                   [](const PortMapping& mapping) { return mapping.port != 0; });
  if (has_own) settings.network.mode = NetworkMode::bridge;
}

Result<TaskSettings> settings_of(const std::vector<SettingOption>& options) {
  const auto read_object = [](const SettingValue& object) {
    return read_settings(printed(object));
  };
  SettingValue object = SettingValue::object();
  for (SettingOption given : options) {
    if (is_of_job(given)) continue;
    const std::string typed = given.value;
    if (given.path.empty()) {
      const std::size_t equals = given.value.find('=');
      if (equals == 0 || equals == std::string::npos) {
        return refused_option(given, "write KEY=VALUE, as in user=1000 or network.mode=none");
      }
      given.path = given.value.substr(0, equals);
      given.value = given.value.substr(equals + 1);
    }
    SettingValue* place = place_in(object, given.path);
    if (place == nullptr || (given.is_item && !place->is_null() && !place->is_array())) {
      given.value = typed;
      return refused_option(given,
                            "another option gives " + given.path + " a value of another kind");
    }
    if (given.is_item) {
      place->push_back(value_of(given));
    } else {
      *place = value_of(given);
    }
    // After each option, so that an error names the right one.
    ReadSettings read = read_object(object);
    given.value = typed;
    if (!read.problem.empty()) {
      return refused_option(given, (read.place.empty() ? "" : read.place + ": ") + read.problem);
    }
  }
  ReadSettings read = read_object(object);
  if (!object.contains("network") || !object["network"].contains("mode")) {
    choose_network(read.settings);
  }
  for (const std::string& warning : resolve_volume_targets(read.settings)) complain(warning);
  if (std::string problem = problem_of(read.settings); !problem.empty()) {
    return Error{Errc::invalid_argument, std::move(problem)};
  }
  return std::move(read.settings);
}

Result<JobSettings> job_settings_of(const std::vector<SettingOption>& options) {
  SettingValue object = SettingValue::object();
  for (const SettingOption& given : options) {
    if (!is_of_job(given)) continue;
    const std::size_t equals = given.value.find('=');
    if (equals == std::string::npos) return refused_option(given, "write KEY=VALUE");
    object[given.value.substr(0, equals)] = value_of_option(given.value.substr(equals + 1));
    const auto read = parse_job_settings(printed(object));
    if (!read) return refused_option(given, read.error().context);
  }
  return parse_job_settings(printed(object));
}

}  // namespace cluster::app
