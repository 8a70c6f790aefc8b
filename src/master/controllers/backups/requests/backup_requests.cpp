// Requests that show, set and remove the schedule for backups of the masters.
#include "api/wire/backup_messages.hpp"
#include "master/controllers/backups/backup_schedule.hpp"
#include "master/operator/requests/request_kinds.hpp"
#include "master/state/access_objects.hpp"

namespace cluster::operators {
namespace {

void get_backup_schedule(const Call& call, const wire::GetBackupSchedule&) {
  auto schedule = decode_backup_schedule(call.state.documents().get(backup_schedule_document));
  if (!schedule) return call.reply(wire::Failure{schedule.error()});
  call.reply(*std::move(schedule));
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
    const auto before = decode_backup_schedule(known);
    BackupSchedule schedule = before ? *before : BackupSchedule();
    schedule.place = set.place;
    schedule.settings = set.settings;
    schedule.next_at = now;
    schedule.attempted_at = {};
    schedule.problem.clear();
    return ChangedDocument{.value = encode_backup_schedule(schedule), .response = schedule};
  };
  call.change_document(backup_schedule_document, "schedule backups to " + set.place, make);
}

void remove_backup_schedule(const Call& call, const wire::RemoveBackupScheduleRequest&) {
  if (!call.has_room()) return;
  const auto make = [](const DocumentRecord* known) -> Result<ChangedDocument> {
    if (known == nullptr) return decode_backup_schedule(known).error();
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
