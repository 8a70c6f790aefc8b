// The calls of `Client` that schedule backups of the masters.
#pragma once

#include "client/call.hpp"
#include "cluster/client/backup_schedule.hpp"

namespace cluster::calls {

// Earlier masters close the connection on requests about backups. Fails with `unsupported` as soon
// as one of them leads.
Op<void> await_backup_support(Call);

// Fails with `not_found` if there is none, also with masters of earlier versions.
Op<BackupSchedule> get_backup_schedule(Call);

}  // namespace cluster::calls
