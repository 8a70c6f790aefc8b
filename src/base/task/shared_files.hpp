// Decides which jobs of an application share files, and as which users.
#pragma once

#include <string>

#include "base/task/time_zone_mount.hpp"
#include "cluster/task_settings.hpp"

namespace cluster {

inline bool is_bind_of_files(const VolumeMount& mount) {
  return mount.kind == VolumeKind::host && !is_time_zone_mount(mount);
}

inline bool mounts_share_files(const VolumeMount& one, const VolumeMount& other) {
  if (one.kind != other.kind || (one.read_only && other.read_only)) return false;
  if (one.kind == VolumeKind::persistent) return !one.per_instance && one.source == other.source;
  if (!is_bind_of_files(one)) return false;
  if (one.source == other.source) return true;
  // A read-only part of another mount is usually a configuration file.
  return !one.read_only && !other.read_only &&
         (one.source.starts_with(other.source + "/") || other.source.starts_with(one.source + "/"));
}

// Returns the first part of "USER:GROUP", or an empty text for root.
inline std::string account_besides_root(const std::string& user) {
  const std::string account = user.substr(0, user.find(':'));
  return account == "0" || account == "root" ? "" : account;
}

}  // namespace cluster
