#include "client/applications/service_states.hpp"

#include <algorithm>

#include "base/reasons/sentences.hpp"

namespace cluster::calls {

VersionCount intended_count(const wire::ServiceRow& row) {
  const auto found =
      std::ranges::find(row.counts, intended_version(row.record), &VersionCount::version);
  return found == row.counts.end() ? VersionCount() : *found;
}

ServiceSettings intended_settings(const wire::ServiceRow& row) {
  const ServiceVersion* version = find_version(row.record, intended_version(row.record));
  return version == nullptr ? ServiceSettings() : version->settings;
}

// A failed deployment may have left instances of two versions.
bool have_all_instances_exited(const wire::ServiceRow& row) {
  std::uint32_t exited = 0;
  for (const VersionCount& count : row.counts) {
    if (!is_deploying(row.record) || count.version == intended_version(row.record))
      exited += count.completed + count.failed;
  }
  return row.record.instances > 0 && exited >= row.record.instances;
}

bool meets_condition(const wire::ServiceRow& row, DependencyCondition condition) {
  const VersionCount count = intended_count(row);
  if (count.completed >= row.record.instances) return true;
  if (condition == DependencyCondition::started)
    return count.running + count.completed + count.failed > 0;
  return condition != DependencyCondition::completed &&
         count.ready + count.completed >= row.record.instances;
}

wire::ChangeServiceRequest service_stop_request(const ServiceRecord& service, ScalingCause cause) {
  return {.name = service.name,
          .action = wire::ServiceAction::scale,
          .number = 0,
          .reason = std::string(reasons::ending_for(cause)),
          .cause = cause};
}

}  // namespace cluster::calls
