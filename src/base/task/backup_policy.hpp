// The rules of a `VolumeBackupPolicy`.
#pragma once

#include <string>

#include "cluster/backup_policy.hpp"

namespace cluster {

inline bool has_backup_setting(const VolumeBackupPolicy& policy) {
  return policy != VolumeBackupPolicy();
}
inline bool takes_backups(const VolumeBackupPolicy& policy) {
  return policy.every > Duration::zero() && !policy.disabled;
}
inline bool backs_up_to_s3(const VolumeBackupPolicy& policy) {
  return policy.to.starts_with("s3://");
}

// Returns one line that begins with `place` and says what is wrong, or an empty text.
std::string problem_of_backup_policy(const std::string& place, const VolumeBackupPolicy&);
std::string backup_policy_text(const VolumeBackupPolicy&);  // "every 1h, keep 3"

}  // namespace cluster
