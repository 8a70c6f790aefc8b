#include <cstddef>
#include <string>

#include "api/model/volume_set.hpp"
#include "base/field_json.hpp"
#include "base/task/task_settings_fields.hpp"

namespace cluster {

std::string title_of(const VolumeSet& set) {
  const std::size_t count = set.volumes.size() + set.external.size();
  if (count == 0) return "co-location group " + (set.groups.empty() ? "" : set.groups.front());
  return "volume " + (set.volumes.empty() ? set.external : set.volumes).front() +
         (count == 1 ? "" : " (with " + std::to_string(count - 1) + " more)");
}

std::string progress_of(const VolumeSet& set) {
  const std::string state =
      set.step < VolumeSetStep::copying || set.to.empty()
          ? " has yet to move"
          : " is moving to agent " + set.to + " (" + std::string(word_of(set.step)) + ")";
  return title_of(set) + state + (set.problem.empty() ? "" : ": " + set.problem);
}

std::string to_json(const EvacuationRecord& record) { return fields::text_with_newer(record); }

Result<EvacuationRecord> parse_evacuation_record(std::string_view json) {
  return fields::read_with_newer<EvacuationRecord>(json, "the volumes that leave an agent");
}

}  // namespace cluster
