#include "master/history/volume_events.hpp"

#include <algorithm>
#include <set>
#include <string>
#include <utility>

#include "api/model/restore_text.hpp"
#include "api/model/volume_backups.hpp"
#include "cluster/text.hpp"
#include "master/state/volume_access.hpp"

namespace cluster::master {
namespace {

struct VolumeEventSubject {
  std::string volume{};
  std::string role{};
  std::string service{};
  std::string agent{};
};

EventFacts event_about_volume(const ClusterState& state, const VolumeEventSubject& subject,
                              const char* kind, std::string message) {
  const AgentRecord* agent = state.find(AgentId(subject.agent));
  return {.kind = kind,
          .message = std::move(message),
          .role = registry::object_of_volume(state, subject.volume, subject.role).role,
          .service = subject.service,
          .job = subject.service.empty() ? subject.volume : "",
          .agent = subject.agent,
          .hostname = agent == nullptr ? "" : agent->hostname};
}

const char* kind_of_restore_event(RestoreStep step) {
  if (step == RestoreStep::done) return "restore_succeeded";
  if (step == RestoreStep::cancelled) return "restore_cancelled";
  return step == RestoreStep::failed ? "restore_failed" : "restore_started";
}

std::vector<EventFacts> restore_events(const ClusterState& state, const SetDocument& command) {
  const auto after = parse_volume_recovery(command.value.view());
  const auto before = documents::volume_recoveries.read(state.documents().get(command.name));
  if (!after || after->is_active() == (before && before->is_active())) return {};
  const std::vector<std::string> names = names_in_restore(*after);
  if (names.empty()) return {};
  const std::string& role =
      after->volumes.empty() ? after->role : after->volumes.front().identity.role;
  std::set<std::string> services;
  for (const RecoveredInstance& one : after->instances) services.insert(one.service);
  if (services.empty()) services.emplace();
  const std::string message =
      restore_contents_text(*after) + (after->problem.empty() ? "" : ": " + after->problem);
  std::vector<EventFacts> events;
  for (const std::string& service : services) {
    events.push_back(event_about_volume(state, {names.front(), role, service, after->to},
                                        kind_of_restore_event(shown_restore_step(*after)),
                                        message));
    events.back().reason = after->reason;
  }
  return events;
}

// Successful backups are too frequent for the history, so only changes of their health are events.
std::vector<EventFacts> backup_events(const ClusterState& state, const SetDocument& command) {
  const auto after = parse_volume_backup_history(command.value.view());
  if (!after || after->volume.empty()) return {};
  const auto stored = documents::volume_backups.read(state.documents().get(command.name));
  const VolumeBackupHistory& before = stored.or_empty();
  std::vector<EventFacts> events;
  const auto add = [&](const char* kind, const std::string& agent, const std::string& message) {
    events.push_back(
        event_about_volume(state, {after->volume, after->identity.role, after->service, agent},
                           kind, "volume " + after->volume + ": " + message));
  };
  if (!after->problem.empty() &&
      (before.problem.empty() || before.notes.obstacle != after->notes.obstacle)) {
    add("backup_failed", after->agent, after->problem);
    events.back().reason = word_of(after->notes.obstacle);
  }
  bool has_new_backup = false;
  for (const StoredVolumeBackup& backup : after->backups) {
    const auto old = std::ranges::find(before.backups, backup.number, &StoredVolumeBackup::number);
    const bool is_new = old == before.backups.end();
    has_new_backup |= is_new;
    if (backup.state == VolumeBackupState::damaged && (is_new || old->state != backup.state))
      add("backup_damaged", backup.holder,
          "its backup of " + utc_text(backup.taken_at) + " is damaged");
  }
  if (const WallTime missing = after->notes.missing_at; missing > before.notes.missing_at)
    add("backup_damaged", before.holder, "its backup of " + utc_text(missing) + " is missing");
  if (has_new_backup && after->problem.empty() && !before.problem.empty())
    add("backup_resumed", after->agent, "it has a new backup");
  return events;
}

}  // namespace

std::vector<EventFacts> volume_events(const ClusterState& state, const SetDocument& command,
                                      WallTime at) {
  std::vector<EventFacts> events;
  if (command.name.starts_with(documents::volume_recoveries.prefix))
    events = restore_events(state, command);
  if (command.name.starts_with(documents::volume_backups.prefix))
    events = backup_events(state, command);
  for (EventFacts& event : events) event.at = at;
  return events;
}

}  // namespace cluster::master
