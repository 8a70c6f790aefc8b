// What masters and clients say about a cluster without scheduled backups.
#pragma once

#include <cstdint>

#include "cluster/result.hpp"

namespace cluster::operators {

inline constexpr std::uint32_t format_of_backup_schedules = 10;

inline Error no_backup_schedule() {
  return {Errc::not_found,
          "no backups are scheduled; `cluster backup-schedule set PLACE` schedules them"};
}

}  // namespace cluster::operators
