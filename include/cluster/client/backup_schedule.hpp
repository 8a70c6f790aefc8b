// The records with which a `Client` (cluster/client.hpp) schedules backups of the masters.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "cluster/fields.hpp"
#include "cluster/types.hpp"

namespace cluster {

struct BackupScheduleOptions {
  std::string schedule = "@daily";  // As in job files: "0 2 * * *", "@every 6h".
  std::string time_zone{};          // Default: UTC.
  std::uint32_t keep = 7;           // Older backups are removed. 0: none is removed.
  // A secret with lines such as "AWS_ACCESS_KEY_ID=...". Default: the leader's environment.
  std::string credentials_secret{};
  CLUSTER_FIELDS(schedule, time_zone, keep, credentials_secret)
  friend bool operator==(const BackupScheduleOptions&, const BackupScheduleOptions&) = default;
};

struct BackupSchedule {
  std::string place{};  // A directory on the leading master, or "s3://BUCKET/PATH/".
  BackupScheduleOptions settings{};
  WallTime next_at{};       // 0: the schedule has ended.
  WallTime attempted_at{};  // 0: no attempt with these settings has ended yet.
  std::string problem{};    // Why that attempt has failed.
  // The rest describes the latest backup that was written.
  WallTime written_at{};
  std::string file{};
  std::uint64_t bytes = 0;
  std::uint64_t master = 0;                 // The member that has written it.
  std::vector<std::string> secrets_keys{};  // The ids of the keys that a restore needs.
  CLUSTER_FIELDS(place, settings, next_at, attempted_at, problem, written_at, file, bytes, master,
                 secrets_keys)
  friend bool operator==(const BackupSchedule&, const BackupSchedule&) = default;
};

}  // namespace cluster
