// The setting with which the cluster backs up persistent volumes by itself
// (docs/applications/backups.md).
#pragma once

#include <cstdint>
#include <string>

#include "cluster/fields.hpp"
#include "cluster/types.hpp"

namespace cluster {

// A volume's policy replaces that of its project as a whole.
struct VolumeBackupPolicy {
  Duration every{};        // The time between two backups. 0: there is no policy.
  std::uint32_t keep = 3;  // Older backups are removed.
  // "s3://BUCKET/PATH/", or the id or host name of an agent. Default: any other agent.
  std::string to{};
  std::string credentials_secret{};  // For S3: a secret with lines such as "AWS_ACCESS_KEY_ID=...".
  bool disabled = false;             // No backups are needed, so `doctor` does not ask for them.
  CLUSTER_FIELDS(every, keep, to, credentials_secret, disabled)
  friend bool operator==(const VolumeBackupPolicy&, const VolumeBackupPolicy&) = default;
};

}  // namespace cluster
