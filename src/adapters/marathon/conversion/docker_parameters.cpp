// The options of `docker run` that apps pass on.
#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "adapters/marathon/conversion/conversion_parts.hpp"
#include "adapters/mesos/docker_parameters.hpp"
#include "cluster/text.hpp"

namespace cluster::marathon {
namespace {

std::optional<std::uint64_t> limit_in(std::string_view text) {
  if (text == "-1") return unlimited_process_limit;
  const auto number = parse_whole_number(text, 0, unlimited_process_limit);
  return number ? std::optional(*number) : std::nullopt;
}

// Returns what is wrong with the parameter, or "".
std::string apply_parameter(const std::string& key, const std::string& value, StageSpec& stage) {
  TaskSettings& settings = stage.settings;
  const std::size_t split = std::min(value.find_first_of("=:"), value.size());
  const std::string first = value.substr(0, split);
  const std::string rest = value.substr(std::min(split + 1, value.size()));
  if (key == "env") {
    stage.command.environment[first] = rest;
  } else if (key == "hostname") {
    settings.hostname = value;
  } else if (key == "workdir") {
    settings.directory = value;
  } else if (key == "user") {
    settings.user = value;
  } else if (key == "cap-add") {
    settings.add_capabilities.push_back(value);
  } else if (key == "cap-drop") {
    settings.drop_capabilities.push_back(value);
  } else if (key == "add-host") {
    settings.network.hosts[first] = rest;
  } else if (key == "dns") {
    settings.network.dns.push_back(value);
  } else if (key == "device") {
    settings.devices.push_back(first);
  } else if (key == "read-only") {
    settings.read_only = value != "false";
  } else if (key == "stop-signal") {
    settings.stop_signal = value;
  } else if (key == "cpuset-cpus") {
    settings.cpuset = value;
  } else if (key == "ulimit") {
    const auto soft = limit_in(rest.substr(0, rest.find(':')));
    const auto hard = limit_in(rest.substr(rest.find(':') + 1));
    if (!soft || !hard) return "is no limit; write it as in nofile=1024:4096";
    settings.limits[first] = {.soft = *soft, .hard = *hard};
  } else {
    return "is the option --" + key + " of docker run, which is not supported";
  }
  return {};
}

}  // namespace

void read_parameters(FieldReader<docker_fields>& docker, Conversion& to) {
  std::map<std::string, std::uint64_t> cpu{{"cpu-period", 100'000}, {"cpu-quota", 0}};
  docker.each("parameters", [&](const Json& item, const std::string& place) {
    FieldReader<parameter_fields> parameter(item, place, to.findings);
    const std::string key = parameter.text("key");
    const std::string value = parameter.text("value");
    if (cpu.contains(key)) {
      const auto time = limit_in(value);
      if (!time) return parameter.refuse("value", "is a number of microseconds");
      if (*time != 0) cpu[key] = *time;
    } else if (mesos::is_optional_docker_parameter(key)) {
      to.findings.push_back({place, "has no effect: --" + key, false});
    } else if (const std::string problem = apply_parameter(key, value, to.stage);
               !problem.empty()) {
      to.findings.push_back({place, problem});
    }
  });
  const Scalar quota = Scalar::from_double(std::min(
      1e6, static_cast<double>(cpu["cpu-quota"]) / static_cast<double>(cpu["cpu-period"])));
  if (cpu["cpu-quota"] == 0 || quota == to.stage.resources.cpus()) return;
  to.stage.settings.cpu_burst = quota > to.stage.resources.cpus();
  docker.note("parameters",
              to.stage.settings.cpu_burst
                  ? "have a cpu-quota above cpus, so tasks may use all idle processors"
                  : "have a cpu-quota below cpus, which has no effect");
}

}  // namespace cluster::marathon
