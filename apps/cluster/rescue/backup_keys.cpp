#include "rescue/backup_keys.hpp"

#include <algorithm>
#include <utility>

#include "master/authority/secrets_keys.hpp"
#include "master/controllers/backups/backup_schedule.hpp"
#include "master/replica/shared_snapshot.hpp"
#include "master/state/command_codec.hpp"
#include "registry/key_entries.hpp"
#include "replog/recovery/backup.hpp"
#include "replog/recovery/stream_file.hpp"

namespace cluster::app {
namespace {

// Reads the snapshot at the beginning of a backup.
class SnapshotInBackup final : public SnapshotReader {
 public:
  SnapshotInBackup(replog::BackupReader& backup, std::uint64_t size)
      : backup_(backup), left_(size) {}

  Result<Bytes> read(std::size_t bytes_max) override {
    while (rest_.empty() && left_ > 0) {
      const auto part = backup_.next();
      if (!part) return part.error();
      const Bytes* data = std::get_if<Bytes>(&*part);
      if (data == nullptr) return Error{Errc::corrupt, "the snapshot is incomplete"};
      rest_ = *data;
      left_ -= rest_.size();
    }
    const std::size_t size = std::min(bytes_max, rest_.size());
    return std::exchange(rest_, rest_.slice(size, rest_.size() - size)).slice(0, size);
  }

 private:
  replog::BackupReader& backup_;
  std::uint64_t left_;
  Bytes rest_;
};

}  // namespace

std::optional<std::vector<std::string>> secrets_keys_in_backup(const std::string& path) {
  const auto file = replog::StreamFileReader::open(path);
  if (!file) return std::nullopt;
  replog::BackupReader backup(**file);
  const auto head = backup.begin();
  if (!head) return std::nullopt;
  SnapshotInBackup snapshot(backup, head->snapshot ? head->snapshot->size : 0);
  auto state = head->snapshot ? registry::restore_shared(snapshot)
                              : Result<registry::SharedState>(registry::SharedState());
  if (!state) return std::nullopt;
  for (auto part = backup.next(); part; part = backup.next()) {
    if (std::holds_alternative<replog::BackupEnd>(*part))
      return operators::secrets_keys_of(state->cluster);
    const auto* entries = std::get_if<std::vector<Entry>>(&*part);
    if (entries == nullptr) continue;
    for (const Entry& entry : *entries) {
      if (registry::marked_key_entry(entry.data)) continue;
      const auto command = decode_registry_command(entry.data.view());
      if (!command && command.error().code == Errc::unsupported) return std::nullopt;
      if (command) static_cast<void>(state->cluster.apply(entry.position, *command));
    }
  }
  return std::nullopt;
}

}  // namespace cluster::app
