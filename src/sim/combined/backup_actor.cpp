// Schedules backups of the masters, on a disk that is sometimes full. After the faults, another
// backup is written.
#include "api/wire/backup_messages.hpp"
#include "master/controllers/backups/backup_schedule.hpp"
#include "sim/combined/actors.hpp"

namespace cluster::sim {
namespace {

class BackupActor final : public Actor {
 public:
  explicit BackupActor(Scene& scene) : scene_(scene) {}

  void surround(SimMaster& master, master::Surroundings& outside) override {
    outside.write_backup = [this, &host = *master.host](const master::BackupOrder& order,
                                                        auto done) {
      scene_.respond(host, [this, order, done] { done(write(order.schedule)); });
    };
  }

  void act(const ClusterState& state) override {
    if (state.documents().contains(operators::backup_schedule_document) && !scene_.sometimes(40))
      return;
    scene_.request(wire::SetBackupScheduleRequest{.place = "/backups",
                                                  .settings = {.schedule = "@every 30s"}});
  }

  std::string unsettled(const ClusterState&) override {
    return scene_.phase == RunPhase::removal && !has_recovered_ ? "no backup is written" : "";
  }

 private:
  Result<BackupSchedule> write(BackupSchedule schedule) {
    if (scene_.sometimes(4)) return Error{Errc::disk_full, "the disk is full"};
    scene_.coverage.count("a backup was written");
    has_recovered_ = scene_.phase != RunPhase::faults;
    schedule.written_at = scene_.right_time();
    return schedule;
  }

  Scene& scene_;
  bool has_recovered_ = false;
};

}  // namespace

std::unique_ptr<Actor> make_backup_actor(Scene& scene) {
  return std::make_unique<BackupActor>(scene);
}

}  // namespace cluster::sim
