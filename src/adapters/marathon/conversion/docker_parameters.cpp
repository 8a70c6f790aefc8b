// The options of `docker run` that apps pass on.
#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "adapters/container/option_findings.hpp"
#include "adapters/container/option_syntax.hpp"
#include "adapters/marathon/conversion/conversion_parts.hpp"
#include "cluster/text.hpp"

namespace cluster::marathon {
namespace {

std::optional<std::uint64_t> limit_in(std::string_view text) {
  if (text == "-1") return unlimited_process_limit;
  const auto number = parse_whole_number(text, 0, unlimited_process_limit);
  return number ? std::optional(*number) : std::nullopt;
}

}  // namespace

void read_parameters(FieldReader<docker_fields>& docker, container::ContainerOptions& options,
                     Conversion& to) {
  std::map<std::string, std::uint64_t> cpu{{"cpu-period", 100'000}, {"cpu-quota", 0}};
  docker.each("parameters", [&](const Json& item, const std::string& place) {
    FieldReader<parameter_fields> parameter(item, place, to.findings);
    const std::string key = parameter.text("key");
    const std::string value = parameter.text("value");
    if (cpu.contains(key)) {
      const auto time = limit_in(value);
      if (!time) return parameter.refuse("value", "is a number of microseconds");
      if (*time != 0) cpu[key] = *time;
    } else if (const auto loss = read_run_parameter(key, value, options, to.stage.settings,
                                                    to.stage.command.environment)) {
      report_losses({{.severity = loss->severity, .what = loss->what}},
                    container::LossAudience::importer, place, to.findings);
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
