#include "api/model/volume_backups.hpp"
#include "base/field_json.hpp"

namespace cluster {

std::string to_json(const VolumeBackupHistory& history) { return fields::text_with_newer(history); }
std::string to_json(const VolumeRecovery& recovery) { return fields::text_with_newer(recovery); }

Result<VolumeBackupHistory> parse_volume_backup_history(std::string_view json) {
  return fields::read_with_newer<VolumeBackupHistory>(json, "the backups of a volume");
}

Result<VolumeRecovery> parse_volume_recovery(std::string_view json) {
  return fields::read_with_newer<VolumeRecovery>(json, "the recovery of volumes");
}

}  // namespace cluster
