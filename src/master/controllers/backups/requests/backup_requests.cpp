// Requests that show, set and remove the schedule for backups of the masters.
#include "api/wire/backup_messages.hpp"
#include "master/controllers/backups/backup_schedule.hpp"
#include "master/operator/requests/request_kinds.hpp"
#include "master/state/access_objects.hpp"

namespace cluster::operators {
namespace {

void get_backup_schedule(const Call& call, const wire::GetBackupSchedule&) {
  const auto schedule = documents::backup_schedule.find(call.state);
  if (!schedule.exists()) return call.reply(wire::Failure{no_backup_schedule()});
  if (!schedule) return call.reply(wire::Failure{schedule.result().error()});
  call.reply(*schedule);
}

RequestNeeds needs_for(const Context&, const wire::SetBackupScheduleRequest& set) {
  RequestNeeds all = needs("schedule backups", Right::members);
  const std::string& secret = set.settings.credentials_secret;
  if (!secret.empty()) all.needs.push_back({Right::secrets, registry::object_of_secret(secret)});
  return all;
}

void set_backup_schedule(const Call& call, const wire::SetBackupScheduleRequest& set) {
  if (!call.has_room()) return;
  const auto checked = check_backup_schedule(set.place, set.settings);
  if (!checked) return call.reply(wire::Failure{checked.error()});
  const auto variables =
      open_s3_credentials(call.state, call.secrets, set.settings.credentials_secret);
  if (!variables) return call.reply(wire::Failure{variables.error()});
  const auto make = [set,
                     now = call.at.wall](const DocumentRecord* known) -> Result<ChangedDocument> {
    BackupSchedule schedule = documents::backup_schedule.read(known).or_empty();
    schedule.place = set.place;
    schedule.settings = set.settings;
    schedule.next_at = now;
    schedule.attempted_at = {};
    schedule.problem.clear();
    return ChangedDocument{.value = Bytes(encode_backup_schedule(schedule)), .response = schedule};
  };
  call.change_document(backup_schedule_document, "schedule backups to " + set.place, make);
}

void remove_backup_schedule(const Call& call, const wire::RemoveBackupScheduleRequest&) {
  if (!call.has_room()) return;
  const auto make = [](const DocumentRecord* known) -> Result<ChangedDocument> {
    if (known == nullptr) return no_backup_schedule();
    return ChangedDocument();
  };
  call.change_document(backup_schedule_document, "remove the schedule of backups", make);
}

}  // namespace

RequestKind handle_with(Handler<wire::GetBackupSchedule> handler) {
  return handler.performs<get_backup_schedule>();
}
RequestKind handle_with(Handler<wire::SetBackupScheduleRequest> handler) {
  return handler.needs<needs_for>().performs<set_backup_schedule>();
}
RequestKind handle_with(Handler<wire::RemoveBackupScheduleRequest> handler) {
  return handler.performs<remove_backup_schedule>();
}

}  // namespace cluster::operators
