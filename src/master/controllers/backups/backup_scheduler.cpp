#include "master/controllers/backups/backup_scheduler.hpp"

#include <algorithm>

#include "base/metrics/metrics.hpp"
#include "client/backups/stored_backups.hpp"
#include "client/network_backend.hpp"
#include "master/controllers/backups/backup_schedule.hpp"

namespace cluster::node {
namespace {

constexpr Duration backup_time_max = std::chrono::hours(1);
constexpr auto backup_check_interval = std::chrono::seconds(10);  // The wall clock may jump.

}  // namespace

BackupScheduler::BackupScheduler(runtime::Host& host, const ClusterState& state,
                                 master::MasterDriver& master, ClusterUid cluster,
                                 std::shared_ptr<SecretBox> secrets)
    : host_(host),
      state_(state),
      master_(master),
      cluster_(cluster),
      secrets_(std::move(secrets)),
      alarm_(host.make_alarm([this] { examine(); })) {
  if (state_.documents().contains(operators::backup_schedule_document)) alarm_->set(host_.now());
}

void BackupScheduler::on_applied(const std::vector<ClusterEvent>& events) {
  for (const ClusterEvent& event : events) {
    if (event.document != operators::backup_schedule_document ||
        event.kind == ClusterEvent::Kind::refused)
      continue;
    cancel();
    result_.reset();
    alarm_->set(host_.now());
  }
}

void BackupScheduler::examine() {
  const DocumentRecord* document = state_.documents().get(operators::backup_schedule_document);
  const auto schedule = operators::decode_backup_schedule(document);
  if (!schedule || schedule->next_at == WallTime()) return;
  const auto left = schedule->next_at - host_.wall_now();
  if (result_) {
    cancel();
    alarm_->set(host_.now() + backup_check_interval);
    const SetDocument command{.name = operators::backup_schedule_document,
                              .value = operators::encode_backup_schedule(*result_),
                              .replaces = document->revision,
                              .jobs = {},
                              .at = host_.wall_now()};
    master_.act([command](master::Timestamp, master::Core* core, master::Effects& effects) {
      if (core != nullptr) effects.propose(command);
    });
  } else if (left.count() > 0) {
    alarm_->set(host_.now() + std::min<WallTime::duration>(left, backup_check_interval));
  } else if (!connection_) {
    start(*schedule);
  }
}

void BackupScheduler::start(const BackupSchedule& schedule) {
  auto variables =
      operators::open_s3_credentials(state_, secrets_.get(), schedule.settings.credentials_secret);
  if (!variables) return finish(schedule, variables.error());
  calls::ScheduledBackup backup{schedule, master_.own_endpoint(), cluster_, *std::move(variables)};
  backup.schedule.secrets_keys = operators::secrets_keys_of(state_);
  connection_ =
      std::make_shared<calls::Connection>(host_, ClientOptions(), [&](runtime::Host& host) {
        return std::make_unique<calls::NetworkBackend>(host, std::vector{backup.master},
                                                       std::nullopt);
      });
  const calls::Call call(connection_, {.timeout = backup_time_max}, master_.own_token());
  calls::write_scheduled_backup(call, backup)
      .then(lifeline_.guard(
          [this, schedule](const Result<BackupSchedule>& result) { finish(schedule, result); }));
}

void BackupScheduler::finish(const BackupSchedule& before, const Result<BackupSchedule>& result) {
  BackupSchedule after = result ? *result : before;
  operators::end_backup_attempt(after, result ? result->problem : result.error().context,
                                host_.wall_now());
  const Logger log = host_.logger().with_part("backups");
  if (result) log.info("wrote a backup", "file", after.file);
  if (!after.problem.empty()) log.error("a scheduled backup has failed", "why", after.problem);
  result_ = std::move(after);
  alarm_->set(host_.now());
}

void BackupScheduler::cancel() {
  lifeline_ = {};
  if (connection_) std::exchange(connection_, nullptr)->close();
}

Metrics BackupScheduler::metrics() const {
  const DocumentRecord* document = state_.documents().get(operators::backup_schedule_document);
  if (document == nullptr) return {};
  const auto schedule = operators::decode_backup_schedule(document);
  const WallTime written = schedule ? schedule->written_at : WallTime();
  return {
      gauge("cluster_backup_failing", "1 if the latest scheduled backup of the masters has failed.",
            !schedule || !schedule->problem.empty()),
      gauge("cluster_backup_last_success_timestamp_seconds",
            "When the latest scheduled backup of the masters was written.",
            std::chrono::duration<double>(written.time_since_epoch()).count())};
}

}  // namespace cluster::node
