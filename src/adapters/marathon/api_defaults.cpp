#include "adapters/marathon/api_defaults.hpp"

#include <algorithm>
#include <chrono>
#include <string>
#include <utility>

#include "adapters/marathon/conversion/conversion_parts.hpp"
#include "adapters/marathon/task_metadata.hpp"
#include "base/task/task_ports.hpp"

namespace cluster::marathon {

void tolerate(Findings& findings) {
  for (Finding& finding : findings) {
    if (finding.kind == FindingKind::unknown_field || finding.kind == FindingKind::overridden)
      finding.is_refusal = false;
  }
}

Findings drop_unknown_fields(Json& definition, bool is_pod) {
  Findings findings = (is_pod ? convert_pod(definition) : convert_app(definition)).findings;
  std::erase_if(findings,
                [](const Finding& one) { return one.kind != FindingKind::unknown_field; });
  for (const Finding& finding : findings) {
    const Json::json_pointer field(finding.place);
    if (definition.contains(field)) definition[field.parent_pointer()].erase(field.back());
  }
  tolerate(findings);
  return findings;
}

bool has_persistent_volume(const StageSpec& stage) {
  return std::ranges::count(stage.settings.volumes, VolumeKind::persistent, &VolumeMount::kind) > 0;
}

bool has_stop_delay_label(const Json& definition) {
  return definition.contains("labels") && definition["labels"].contains(stop_delay_label);
}

void add_api_defaults(const Json& definition, ConvertedService& service) {
  // Traefik applies at most one change in 2 s, and generates an RSA key for each, which takes
  // seconds on a busy machine. A change may wait behind another, and the last requests must finish.
  constexpr Duration stop_delay = std::chrono::seconds(10);
  constexpr std::size_t variable_size_max = 16u << 10;
  StageSpec& stage = service.job.stages.front();
  std::string metadata = metadata_text(read_metadata(printed(definition)));
  if (metadata.size() <= variable_size_max)
    stage.command.environment[metadata_variable] = std::move(metadata);
  // A delay would prolong the outage where the next instance waits for the end of the last one.
  const bool is_replaced_in_place = has_persistent_volume(stage) ||
                                    count_ports(stage.resources) > 0 ||
                                    service.settings.deployment.healthy_min == 0;
  if (!has_stop_delay_label(definition) && !stage.settings.network.ports.empty() &&
      !is_replaced_in_place) {
    stage.settings.stop_delay = stop_delay;
  }
}

}  // namespace cluster::marathon
