// The document that schedules backups of the masters, and its rules. It does no IO;
// master/controllers/backups/backup_scheduler.hpp takes the backups.
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "api/model/document_kind.hpp"
#include "api/rules/backup_support.hpp"
#include "base/bytes/secret_box.hpp"
#include "cluster/client/backup_schedule.hpp"
#include "master/state/cluster_state.hpp"

namespace cluster::operators {

std::string encode_backup_schedule(const BackupSchedule&);
Result<BackupSchedule> decode_backup_schedule(std::string_view json);

Result<void> check_backup_schedule(const std::string& place, const BackupScheduleOptions&);
// Records the end of an attempt, and sets the time of the next. `problem` is empty after a success.
void end_backup_attempt(BackupSchedule&, std::string problem, WallTime now);

using S3Variables = std::map<std::string, std::string>;
// Parses lines of NAME=VALUE. It accepts only variables that cannot make rclone read files or run
// programs on a master.
Result<S3Variables> parse_s3_credentials(std::string_view text);
// Returns no variables for an empty name. The box may be null.
Result<S3Variables> open_s3_credentials(const ClusterState&, SecretBox*, const std::string& secret);

}  // namespace cluster::operators

namespace cluster::documents {
inline constexpr DocumentKind<BackupSchedule> backup_schedule{
    .prefix = operators::backup_schedule_document,
    .decode = operators::decode_backup_schedule,
    .encode = operators::encode_backup_schedule};
}  // namespace cluster::documents
