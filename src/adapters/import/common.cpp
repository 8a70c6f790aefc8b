// Shared parts of the conversions of several formats.
#include <algorithm>
#include <array>
#include <cctype>
#include <utility>

#include "adapters/import/formats.hpp"
#include "api/images/image_name.hpp"
#include "base/task/spec_rules.hpp"
#include "base/text/lower_case.hpp"
#include "base/text/parse.hpp"

namespace cluster::importing {

std::string job_name(std::string_view text) {
  constexpr std::size_t length_max = 150;  // Tasks are named after their job.
  const std::string_view name = text.substr(0, length_max);
  std::string out;
  bool was_replaced = true;  // One '-' stands for any number of other characters.
  for (char c : name) {
    const auto byte = static_cast<unsigned char>(c);
    const bool is_known = std::isalnum(byte) != 0 || c == '.' || c == '_' || c == '-';
    if (is_known || !was_replaced) out += is_known ? c : '-';
    was_replaced = !is_known;
  }
  if (was_replaced && out.ends_with('-')) out.pop_back();
  return rules::is_id(out) ? out : "job";
}

std::string project_name(std::string_view text) {
  constexpr std::size_t label_length_max = 63;
  std::string name = lower_case(variable_name(text.substr(0, label_length_max)));
  std::ranges::replace(name, '_', '-');
  name.erase(0, name.find_first_not_of('-'));
  return name.substr(0, name.find_last_not_of('-') + 1);
}

std::string named_job(const std::string& text, const std::string& place, Findings& findings) {
  std::string name = job_name(text);
  if (text.empty()) findings.push_back({place, "is missing; the job is named " + name});
  if (!text.empty() && name != text) {
    findings.push_back(
        {place, "has characters that a job's name must not have; it became " + name});
  }
  return name;
}

std::string parameters_toml(const ImportedJob& job) {
  std::string toml;
  for (const auto& [name, value] : job.parameters) {
    // Texts of JSON are texts of TOML, too.
    toml += name + " = " + (value ? printed(Json(*value)) : "{}") + "\n";
  }
  return toml.empty() ? "" : "\n[parameters]\n" + toml;
}

std::string variable_name(std::string_view text) {
  std::string name(text);
  for (char& c : name) {
    if (std::isalnum(static_cast<unsigned char>(c)) == 0) c = '_';
  }
  return name;
}

std::string image_name(std::string text, const std::string& place, Findings& findings) {
  const auto name = agentlib::parse_image_name(text, "docker.io");
  if (text.empty() || text.starts_with("cluster://") || name) return text;
  findings.push_back(
      fatal_finding(place, "must be corrected in the job file: " + name.error().context));
  // The rest of the job can be checked nevertheless.
  std::erase_if(text, [](char c) { return static_cast<unsigned char>(c) <= ' '; });
  return text.starts_with('-') || text.empty() ? "image" : text;
}

bool is_shell_line(const std::vector<std::string>& before) {
  if (before.size() < 2 || !before.back().starts_with('-') || !before.back().ends_with('c')) {
    return false;
  }
  const std::string program = before.front().substr(before.front().rfind('/') + 1);
  constexpr std::array shells = {"sh", "bash", "ash", "dash", "zsh"};
  return std::ranges::any_of(shells, [&](const char* shell) { return program == shell; });
}

void tell_attribute(const std::string& attribute, const std::string& place, Findings& findings) {
  if (attribute == "hostname" || attribute == "agent") return;
  findings.push_back({place, "needs agents with the attribute " + attribute +
                                 ": cluster agent --attribute " + attribute + "=..."});
}

void tell_no_memory(const std::string& place, Findings& findings) {
  findings.push_back({place,
                      "names no amount of memory, so mem is 0: the task has no limit, and a role "
                      "with a memory limit rejects it; set mem to what it needs",
                      false});
}

void tell_required_volume(const std::string& volume, const std::string& place, Findings& findings) {
  findings.push_back({place, "needs the existing volume " + volume +
                                 "; restore a backup, or create it with `cluster run --volume " +
                                 volume + ":v true` in the job's project"});
}

void suspend(StageSpec& stage, const std::string& place, Findings& findings) {
  stage.settings.placement.insert(stage.settings.placement.begin(),
                                  {.attribute = "suspended", .value = "no"});
  findings.push_back(
      {place,
       "says that nothing runs at present; so the job file has a placement rule that "
       "no agent fulfils. Remove the rule for \"suspended\" to let it start"});
}

void stay_with_volumes(StageSpec& stage) {
  constexpr Duration longest = std::chrono::hours(24 * 365);
  const bool has_data = std::ranges::any_of(stage.settings.volumes, [](const VolumeMount& one) {
    return one.kind == VolumeKind::persistent && !one.read_only;
  });
  if (has_data) stage.settings.unreachable_max = longest;
}

void use_host_ports(std::vector<HostPort> ports, StageSpec& stage) {
  // The nth port of a task belongs to the nth of its resources, which are sorted. Free ports come
  // from the range that agents offer, which is above the usual fixed ones.
  std::ranges::stable_sort(ports, {}, [](const HostPort& one) {
    return one.port == 0 ? 0x10000u : std::uint32_t{one.port};
  });
  Ranges fixed;
  std::set<std::string> names;
  NetworkSettings& network = stage.settings.network;
  for (const HostPort& port : ports) {
    // Both protocols of a port are one resource.
    const std::uint64_t number = port.port;
    if (number != 0 && !fixed.empty() && fixed.back().first == number) continue;
    if (number != 0) fixed.push_back({number, number + 1});
    std::string name = variable_name(port.name);
    if (!names.insert(name).second) name.clear();
    network.ports.push_back({.name = std::move(name), .protocol = port.protocol});
  }
  if (!fixed.empty()) stage.resources.set("ports", std::move(fixed));
}

Result<Duration> go_duration(const Json& value) {
  if (value.is_number_unsigned()) {
    return std::chrono::duration_cast<Duration>(
        std::chrono::nanoseconds(value.get<std::int64_t>()));
  }
  std::string_view text =
      value.is_string() ? value.get_ref<const std::string&>() : std::string_view();
  const Error wrong{Errc::invalid_argument, "is a duration such as \"1m30s\""};
  constexpr std::array<std::pair<std::string_view, double>, 8> units = {{{"ns", 1e-3},
                                                                         {"us", 1},
                                                                         {"ms", 1e3},
                                                                         {"s", 1e6},
                                                                         {"m", 60e6},
                                                                         {"h", 3600e6},
                                                                         {"d", 86400e6},
                                                                         {"w", 604800e6}}};
  if (text == "0") return Duration();
  if (text.empty()) return wrong;
  double sum = 0;
  while (!text.empty()) {
    const double number = take_number<double>(text).value_or(-1);
    if (!(number >= 0 && number < 1e9)) return wrong;
    const auto unit = std::ranges::find_if(units, [&](const auto& one) {
      return text.starts_with(one.first) && !(one.first == "m" && text.starts_with("ms"));
    });
    if (unit == std::end(units)) return wrong;
    text.remove_prefix(unit->first.size());
    sum += number * unit->second;
  }
  return Duration(static_cast<std::int64_t>(std::min(sum, 3e13)));
}

}  // namespace cluster::importing
