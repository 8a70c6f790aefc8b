#include "rescue/stopped_backup.hpp"

#include "client/backups/master_backup.hpp"
#include "replog/recovery/stream_file.hpp"
#include "rescue/backup_keys.hpp"
#include "text.hpp"

namespace cluster::app {

Result<MasterBackup> back_up_stopped_master(const std::string& directory, const std::string& path) {
  const auto file = replog::StreamFile::create(path);
  if (!file) return file.error();
  const auto head = replog::back_up_directory(directory, wall_now(), **file);
  if (!head) return head.error();
  if (auto finished = (*file)->finish(); !finished) return finished.error();
  MasterBackup backup = calls::master_backup_of(*head, (*file)->size());
  backup.secrets_keys = secrets_keys_in_backup(path);
  return backup;
}

}  // namespace cluster::app
