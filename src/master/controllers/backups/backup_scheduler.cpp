#include "master/controllers/backups/backup_scheduler.hpp"

#include <utility>

#include "api/model/clocks.hpp"
#include "master/authority/secrets_keys.hpp"
#include "master/controllers/backups/backup_schedule.hpp"

namespace cluster::master {
namespace {

constexpr Duration backup_store_interval = std::chrono::seconds(10);

// A time that was computed by a wrong clock is void. The next attempt replaces all stored times.
bool is_backup_due(const BackupSchedule& schedule, WallTime now) {
  const WallTime planned_at =
      schedule.attempted_at == WallTime() ? schedule.next_at : schedule.attempted_at;
  return schedule.next_at <= now || is_in_future(planned_at, now);
}

}  // namespace

BackupScheduler::BackupScheduler(ControllerContext& context) : context_(context) {
  context.follow(operators::backup_schedule_document);
}

void BackupScheduler::reconcile(const std::string&, const ControllerTurn& turn) {
  const DocumentRecord* document =
      context_.state.documents().get(operators::backup_schedule_document);
  const std::uint64_t revision = document == nullptr ? 0 : document->revision;
  if (std::exchange(revision_, revision) != revision) {
    end_attempt();
    result_.reset();
  }
  const auto schedule = documents::backup_schedule.read(document);
  if (!schedule || schedule->next_at == WallTime()) return;
  if (result_) {
    end_attempt();
    context_.commit(own_key, documents::backup_schedule.write({}, *result_, revision, turn.at.wall),
                    backup_store_interval);
  } else if (!is_backup_due(*schedule, turn.at.wall)) {
    context_.keys.set_wall_timer(own_key, schedule->next_at);
  } else if (!attempt_) {
    start(*schedule);
  }
}

void BackupScheduler::start(const BackupSchedule& schedule) {
  auto variables = operators::open_s3_credentials(
      context_.state, context_.surroundings.secrets.get(), schedule.settings.credentials_secret);
  if (!variables) return finish(schedule, variables.error());
  BackupOrder order{schedule, *std::move(variables), attempt_.emplace().get_token()};
  order.schedule.secrets_keys = operators::secrets_keys_of(context_.state);
  context_.surroundings.write_backup(
      order,
      context_.guard([this, schedule, stop = order.stop](const Result<BackupSchedule>& result) {
        if (!stop.stop_requested()) finish(schedule, result);
      }));
}

void BackupScheduler::finish(const BackupSchedule& before, const Result<BackupSchedule>& result) {
  BackupSchedule after = result ? *result : before;
  operators::end_backup_attempt(after, result ? result->problem : result.error().context,
                                context_.host.wall_now());
  const Logger& log = context_.logger;
  if (result) log.info("wrote a backup", "file", after.file);
  if (!after.problem.empty()) log.error("a scheduled backup has failed", "why", after.problem);
  result_ = std::move(after);
  context_.keys.wake(own_key);
}

void BackupScheduler::end_attempt() {
  if (attempt_) attempt_->request_stop();
  attempt_.reset();
}

Metrics BackupScheduler::metrics() const {
  const DocumentRecord* document =
      context_.state.documents().get(operators::backup_schedule_document);
  if (document == nullptr) return {};
  const auto schedule = documents::backup_schedule.read(document);
  const WallTime written = schedule ? schedule->written_at : WallTime();
  return operators::backup_metrics(!schedule || !schedule->problem.empty(), written);
}

}  // namespace cluster::master
