// Up to release 1.0, replicas that lack the data were backed up too. No such backup `is_vouched`.
#pragma once

#include <cstdint>

#include "replog/recovery/backup.hpp"

namespace cluster::replog {

// Fails with `corrupt` if a backup with this number of entries was made of a replica without the
// data, as far as that can be told.
Result<void> check_has_data(const BackupHead&, std::uint64_t entries);

}  // namespace cluster::replog
