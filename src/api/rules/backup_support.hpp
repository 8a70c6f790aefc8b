// What masters and clients say about the scheduled backups of the masters.
#pragma once

#include <chrono>

#include "base/metrics/metrics.hpp"
#include "cluster/result.hpp"
#include "cluster/types.hpp"

namespace cluster::operators {

inline constexpr const char* backup_schedule_document = "settings/master-backups";

inline Error no_backup_schedule() {
  return {Errc::not_found,
          "no schedule of backups was set; `cluster backup-schedule set PLACE` sets one"};
}

inline Metrics backup_metrics(bool is_failing, WallTime written_at) {
  return {gauge("cluster_backup_failing",
                "1 if the latest scheduled backup of the masters has failed.", is_failing),
          gauge("cluster_backup_last_success_timestamp_seconds",
                "When the latest scheduled backup of the masters was written.",
                std::chrono::duration<double>(written_at.time_since_epoch()).count())};
}

}  // namespace cluster::operators
