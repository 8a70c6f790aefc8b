// Task definitions of Amazon ECS, as they are registered or as the API returns them.
#include <algorithm>
#include <utility>

#include "adapters/ecs/definition/conversion.hpp"
#include "adapters/ecs/definition/fields.hpp"
#include "adapters/import/formats.hpp"
#include "base/task/task_ports.hpp"
#include "base/text/lower_case.hpp"

namespace cluster::importing {
namespace {

// Terraform accepts the names of fields in any case, so "mountpoints" is meant to have an effect.
bool is_misspelled_field(const Finding& finding) {
  if (finding.kind != FindingKind::unknown_field) return false;
  const std::string name = lower_case(finding.place.substr(finding.place.rfind('/') + 1));
  for (const FieldTable* table : ecs::all_fields) {
    for (const FieldGroup& group : table->groups) {
      const bool is_needed = group.support == Support::converted || group.is_fatal;
      if (is_needed && has_word(lower_case(group.names), name)) return true;
    }
  }
  return false;
}

void import_task_definition(const Json& value, const std::string& place, Source& source,
                            std::vector<ImportedJob>& jobs) {
  ecs::ConvertedDefinition converted = ecs::convert_definition(value, place, source.findings);
  for (const Findings* more : {&converted.objections, &converted.warnings})
    source.findings.insert(source.findings.end(), more->begin(), more->end());
  StageSpec& stage = converted.job.stages.front();
  TaskSettings& settings = stage.settings;
  settings.image =
      image_name(settings.image, pointer(place, "containerDefinitions"), source.findings);
  for (const PlacementRule& rule : settings.placement) {
    if (rule.attribute == "arch" && rule.rule == PlacementOperator::unlike) continue;
    tell_attribute(rule.attribute, pointer(place, "placementConstraints"), source.findings);
  }
  for (const std::string& name : converted.required_volumes) {
    for (VolumeMount& mount : settings.volumes) {
      if (mount.kind == VolumeKind::persistent && mount.source == name)
        mount.keep = mount.must_exist = true;
    }
    tell_required_volume(name, pointer(place, "volumes"), source.findings);
  }
  // A definition does not say whether a service uses it.
  const bool is_service = !settings.network.ports.empty() || count_ports(stage.resources) > 0 ||
                          !settings.checks.empty();
  if (!is_service) {
    source.findings.push_back({pointer(place, "family"),
                               "became a batch, because it has no port or health check", false});
  }
  ImportedJob job{.job = is_service ? ecs::service_of(std::move(converted))
                                    : std::move(converted.job)};
  job.settings = std::exchange(job.job.service_settings, {});
  job.job.name = job_name(job.job.name);
  source.mark(job, place);
  jobs.push_back(std::move(job));
}

}  // namespace

void import_ecs(Source& source, std::vector<ImportedJob>& jobs) {
  const Json& all = source.document->value;
  for (std::size_t i = 0; i < (all.is_array() ? all.size() : 1); ++i) {
    const Json& value = all.is_array() ? all[i] : all;
    const std::string place = all.is_array() ? pointer("", i) : "";
    if (value.contains("taskDefinition")) {
      import_task_definition(value["taskDefinition"], pointer(place, "taskDefinition"), source,
                             jobs);
    } else {
      import_task_definition(value, place, source, jobs);
    }
  }
  for (Finding& finding : source.findings)
    finding.is_fatal = finding.is_fatal || is_misspelled_field(finding);
}

}  // namespace cluster::importing
