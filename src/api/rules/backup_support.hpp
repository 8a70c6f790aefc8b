// What masters and clients say about a cluster without scheduled backups.
#pragma once

#include "cluster/result.hpp"

namespace cluster::operators {

inline constexpr const char* backup_schedule_document = "settings/master-backups";

inline Error no_backup_schedule() {
  return {Errc::not_found,
          "no backups are scheduled; `cluster backup-schedule set PLACE` schedules them"};
}

}  // namespace cluster::operators
