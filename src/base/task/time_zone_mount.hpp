// Recognizes the one kind of host path that every task may mount.
#pragma once

#include "cluster/task_settings.hpp"

namespace cluster {

// True for the machine's time zone, which the agent mounts read-only.
inline bool is_time_zone_mount(const VolumeMount& mount) {
  return mount.map_ids && (mount.source == "/etc/localtime" || mount.source == "/etc/timezone");
}

}  // namespace cluster
