#include "client/backups/stored_backups.hpp"

#include "base/files/volume_names.hpp"
#include "client/backups/master_backup.hpp"
#include "client/backups/store/store.hpp"
#include "client/steps/call_host.hpp"
#include "cluster/text.hpp"

namespace cluster::calls {
namespace {

struct BackupSinkWriter final : SnapshotWriter {
  explicit BackupSinkWriter(backups::Sink& to) : sink(to) {}
  Result<void> write(ByteView data) override {
    size += data.size();
    return sink.write(data);
  }

  backups::Sink& sink;
  std::uint64_t size = 0;
};

// The id keeps clusters that share a place, such as a restored copy, from removing each other's
// files.
std::string backup_prefix_of(const ScheduledBackup& backup) {
  return "masters-" + to_hex(backup.cluster);
}

Result<void> remove_expired_backups(const backups::Store& store, const ScheduledBackup& backup,
                                    const std::string& newest) {
  const BackupSchedule& schedule = backup.schedule;
  if (schedule.settings.keep == 0) return {};
  const auto files = store.list_backups(schedule.place);
  if (!files) return files.error();
  const std::string prefix = backup_prefix_of(backup);
  const backups::Catalog catalog(*files, {prefix}, "backup");
  std::vector<std::string> names =
      catalog.expired(newest, schedule.settings.keep, [&](const std::string& time) {
        const auto file = files->find(catalog.file_of(prefix, time));
        return file != files->end() && file->second > 0;
      });
  for (std::string& name : catalog.leftovers(newest)) names.push_back(std::move(name));
  for (const std::string& name : names) {
    if (auto done = store.remove_backup(backups::place_within(schedule.place, name)); !done)
      return done;
  }
  return {};
}

Result<void> store_master_backup(const Call& call, const backups::Store& store,
                                 ScheduledBackup& backup) {
  BackupSchedule& schedule = backup.schedule;
  const std::string time = agentlib::time_in_names();
  schedule.file =
      backups::place_within(schedule.place, backup_prefix_of(backup) + "-" + time + ".backup");
  const auto sink = store.create_backup(schedule.file);
  if (!sink) return sink.error();
  BackupSinkWriter writer(**sink);
  const auto head = copy_master_backup(call, backup.master, writer);
  if (!head) return head.error();
  Result<void> done = (*sink)->finish();
  if (done) done = (*sink)->publish();
  if (!done) return done;
  schedule.written_at = head->taken_at;
  schedule.bytes = writer.size;
  schedule.master = head->member.value();
  done = remove_expired_backups(store, backup, time);
  schedule.problem =
      done ? ""
           : "the backup is complete, but older ones cannot be removed: " + done.error().context;
  return {};
}

// The master may discard entries meanwhile, and the previous backup may be of the same second.
// After its clock was set, the master cannot reach itself until it has renewed its certificate.
bool is_transient_backup_error(Errc code) {
  return code == Errc::truncated || code == Errc::already_exists || code == Errc::unreachable;
}

}  // namespace

Op<BackupSchedule> write_scheduled_backup(Call call, ScheduledBackup backup) {
  constexpr int attempts_max = 5;
  const StopWithCall stop(call);
  const backups::Store store(stop.token(), backup.s3_variables);
  const std::function<Result<void>()> work = [&] {
    return store_master_backup(call, store, backup);
  };
  auto done = co_await call.blocking(work);
  for (int attempt = 1; !done && attempt < attempts_max; ++attempt) {
    if (!is_transient_backup_error(done.error().code)) break;
    done = co_await call.sleep(std::chrono::seconds(attempt));
    if (done) done = co_await call.blocking(work);
  }
  if (!done) co_return call.ended().value_or(done.error());
  co_return backup.schedule;
}

}  // namespace cluster::calls
