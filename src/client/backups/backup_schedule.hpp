// The calls of `Client` that schedule backups of the masters.
#pragma once

#include "client/call.hpp"
#include "cluster/client/backup_schedule.hpp"

namespace cluster::calls {

// Fails with `not_found` if there is none.
Op<BackupSchedule> get_backup_schedule(Call);

}  // namespace cluster::calls
