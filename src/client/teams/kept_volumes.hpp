// Remembers `VolumeMount::keep` in the notes of a project, which outlive its jobs.
#pragma once

#include <map>
#include <string>
#include <string_view>

#include "api/model/service_volumes.hpp"
#include "cluster/job_spec.hpp"
#include "cluster/project_names.hpp"

namespace cluster::calls {

inline std::string kept_volume_note(std::string_view volume) {
  return "volume.keep." + std::string(unqualified_name(volume));
}

// Adds a note for each volume that the job keeps, and an empty one for its other volumes.
inline void note_kept_volumes(const JobSpec& job, std::map<std::string, std::string>& notes) {
  for (const StageSpec& stage : job.stages) {
    for (const VolumeMount& mount : stage.settings.volumes) {
      if (mount.kind != VolumeKind::persistent) continue;
      std::string& note = notes[kept_volume_note(mount.source)];
      if (mount.keep) note = mount.per_instance ? "per_instance" : "true";
    }
  }
}

// Also recognizes the names that `ordered` and `per_instance` give to a volume.
inline bool is_kept_volume(const std::map<std::string, std::string>& notes,
                           std::string_view volume) {
  if (notes.contains(kept_volume_note(volume))) return true;
  if (owner_of_volume(volume))
    return notes.contains(kept_volume_note(volume.substr(volume.rfind('.') + 1)));
  const auto note = notes.find(kept_volume_note(volume.substr(0, volume.rfind('-'))));
  return note != notes.end() && note->second == "per_instance";
}

}  // namespace cluster::calls
