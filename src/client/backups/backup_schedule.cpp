#include "client/backups/backup_schedule.hpp"

#include "api/wire/backup_messages.hpp"
#include "client/start.hpp"

namespace cluster::calls {
namespace {

constexpr Duration backup_poll_interval = std::chrono::milliseconds(200);

Op<BackupSchedule> set_backup_schedule_call(Call call, wire::SetBackupScheduleRequest request,
                                            ChangeOptions options) {
  co_return co_await call.change<BackupSchedule>(request, options);
}

Op<void> remove_backup_schedule_call(Call call, ChangeOptions options) {
  const wire::RemoveBackupScheduleRequest request;
  co_return co_await call.change<void>(request, options);
}

Op<BackupSchedule> wait_backup_call(Call call, BackupSchedule before) {
  const wire::GetBackupSchedule request;
  for (;;) {
    auto now = co_await call.ask<BackupSchedule>(request);
    if (!now && now.error().code != Errc::no_leader) co_return now;
    if (now && now->attempted_at != before.attempted_at && now->attempted_at != WallTime()) {
      if (!now->problem.empty()) co_return Error{Errc::failed, now->problem};
      co_return now;
    }
    if (now && now->next_at == WallTime()) co_return Error{Errc::failed, "the schedule has ended"};
    const auto slept = co_await call.sleep(backup_poll_interval);
    if (!slept) co_return slept.error();
  }
}

}  // namespace

Op<BackupSchedule> get_backup_schedule(Call call) {
  const wire::GetBackupSchedule request;
  co_return co_await call.ask<BackupSchedule>(request);
}

}  // namespace cluster::calls

namespace cluster {

Op<BackupSchedule> Client::BackupApi::set_schedule(std::string place,
                                                   BackupScheduleOptions settings,
                                                   ChangeOptions options) const {
  return calls::start(client_, calls::set_backup_schedule_call,
                      wire::SetBackupScheduleRequest{std::move(place), std::move(settings)},
                      std::move(options));
}

Op<BackupSchedule> Client::BackupApi::get_schedule() const {
  return calls::start(client_, calls::get_backup_schedule);
}

Op<BackupSchedule> Client::BackupApi::wait(BackupSchedule backup) const {
  return calls::start(client_, calls::wait_backup_call, std::move(backup));
}

Op<void> Client::BackupApi::remove_schedule(ChangeOptions options) const {
  return calls::start(client_, calls::remove_backup_schedule_call, std::move(options));
}

}  // namespace cluster
