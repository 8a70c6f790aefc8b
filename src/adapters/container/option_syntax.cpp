#include "adapters/container/option_syntax.hpp"

#include <algorithm>
#include <array>
#include <utility>

#include "base/text/lower_case.hpp"
#include "base/text/parse.hpp"
#include "cluster/text.hpp"

namespace cluster::container {
namespace {

// The container works as well without these, because the agent names it, limits it by the task's
// resources and stores its output.
constexpr auto optional_parameters = std::to_array<std::string_view>(
    {"label", "name", "rm", "cpu-period", "cpu-quota", "cpu-shares", "memory-swap",
     "memory-swappiness", "memory-reservation", "oom-kill-disable", "oom-score-adj", "storage-opt",
     "log-driver", "log-opt"});

std::pair<std::string, std::string> split_once(std::string_view text, std::string_view marks) {
  const std::size_t mark = text.find_first_of(marks);
  return {std::string(text.substr(0, mark)),
          std::string(mark == text.npos ? "" : text.substr(mark + 1))};
}

bool is_flag_set(const std::string& value) {
  return value != "0" && lower_case(value) != "false" && lower_case(value) != "f";
}

// Reads the parameters whose value has no syntax of its own. Returns false for all others.
bool read_plain_parameter(const std::string& key, const std::string& value,
                          ContainerOptions& options, TaskSettings& settings) {
  const std::map<std::string_view, std::string*> texts{{"hostname", &options.hostname},
                                                       {"domainname", &options.domainname},
                                                       {"pid", &options.pid_mode},
                                                       {"ipc", &options.ipc_mode},
                                                       {"uts", &options.uts_mode},
                                                       {"userns", &options.userns_mode},
                                                       {"cgroupns", &options.cgroup_mode},
                                                       {"runtime", &options.runtime},
                                                       {"workdir", &settings.directory},
                                                       {"user", &settings.user},
                                                       {"stop-signal", &settings.stop_signal},
                                                       {"cpuset-cpus", &settings.cpuset}};
  const std::map<std::string_view, std::vector<std::string>*> lists{
      {"cap-add", &options.cap_add},
      {"cap-drop", &options.cap_drop},
      {"security-opt", &options.security_options},
      {"group-add", &options.groups},
      {"dns", &options.dns},
      {"dns-search", &options.dns_search},
      {"dns-option", &options.dns_options},
      {"dns-opt", &options.dns_options}};
  const std::map<std::string_view, bool*> flags{{"privileged", &options.privileged},
                                                {"read-only", &options.read_only},
                                                {"tty", &options.tty},
                                                {"interactive", &options.stdin_open}};
  if (texts.contains(key)) {
    *texts.at(key) = value;
  } else if (lists.contains(key)) {
    lists.at(key)->push_back(value);
  } else if (flags.contains(key)) {
    *flags.at(key) = is_flag_set(value);
  } else {
    return false;
  }
  return true;
}

}  // namespace

Device parse_device(std::string_view text) {
  const auto [source, rest] = split_once(text, ":");
  if (!rest.starts_with('/')) return {.source = source, .permissions = rest};
  const auto [target, permissions] = split_once(rest, ":");
  return {.source = source, .target = target, .permissions = permissions};
}

HostEntry parse_host_entry(std::string_view text) {
  const auto [name, address] = split_once(text, ":=");
  return {.name = name, .address = address};
}

std::optional<Ulimit> parse_ulimit(std::string name, std::string_view text) {
  std::vector<double> values;
  for (const std::string& part : split<std::string>(text, ":")) {
    const auto number = parse_whole_number(part, 0, UINT64_MAX);
    if (!number && part != "-1") return std::nullopt;
    values.push_back(number ? static_cast<double>(*number) : -1);
  }
  if (values.size() > 2) return std::nullopt;
  return Ulimit{.name = std::move(name), .soft = values.front(), .hard = values.back()};
}

std::optional<ParameterLoss> read_run_parameter(const std::string& key, const std::string& value,
                                                ContainerOptions& options, TaskSettings& settings,
                                                std::map<std::string, std::string>& environment) {
  if (std::ranges::count(optional_parameters, key) > 0)
    return ParameterLoss{Severity::note, "has no effect: --" + key};
  const auto [name, rest] = split_once(value, key == "env" ? "=" : "=:");
  if (key == "env") {
    environment[name] = rest;
  } else if (key == "init") {
    options.init = is_flag_set(value);
  } else if (key == "sysctl") {
    options.sysctls[name] = rest;
  } else if (key == "tmpfs") {
    options.tmpfs.push_back({.target = name, .options = rest});
  } else if (key == "add-host") {
    options.extra_hosts.push_back(parse_host_entry(value));
  } else if (key == "device") {
    options.devices.push_back(parse_device(value));
  } else if (key == "shm-size") {
    const auto size = parse_size(value);
    if (!size) return ParameterLoss{Severity::refusal, "is no size; write it as in 256m"};
    options.shm_size = static_cast<double>(*size);
  } else if (key == "ulimit") {
    const auto limit = parse_ulimit(name, rest);
    if (!limit)
      return ParameterLoss{Severity::refusal, "is no limit; write it as in nofile=1024:4096"};
    options.ulimits.push_back(*limit);
  } else if (!read_plain_parameter(key, value, options, settings)) {
    return ParameterLoss{Severity::refusal,
                         "is the option --" + key + " of docker run, which is not supported", true};
  }
  return std::nullopt;
}

}  // namespace cluster::container
