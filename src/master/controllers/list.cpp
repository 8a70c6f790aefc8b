#include "master/controllers/list.hpp"

#include <memory>

#include "master/controllers/backups/backup_scheduler.hpp"
#include "master/controllers/drains/drain_deadlines.hpp"
#include "master/controllers/images/image_resolver.hpp"
#include "master/controllers/limits/size_limit_writer.hpp"
#include "master/controllers/notices/driver.hpp"
#include "master/controllers/pki/authority/leader.hpp"
#include "master/controllers/pools/pool_manager.hpp"
#include "master/controllers/schedules/driver.hpp"
#include "master/controllers/services/driver.hpp"
#include "master/controllers/services/scaling_driver.hpp"
#include "master/controllers/trouble/crash_loops.hpp"
#include "master/controllers/trouble/readiness_events.hpp"
#include "master/controllers/volume_backups/restorer.hpp"
#include "master/controllers/volume_backups/scheduler.hpp"
#include "master/jobs/driver.hpp"
#include "master/jobs/upkeep_controllers.hpp"

namespace cluster::master {
namespace {

template <class T>
std::unique_ptr<Controller> always(ControllerContext& context) {
  return std::make_unique<T>(context);
}

template <class T>
std::unique_ptr<Controller> with_tasks(ControllerContext& context) {
  return context.surroundings.leads_tasks ? always<T>(context) : nullptr;
}

template <class T>
std::unique_ptr<Controller> with_signer(ControllerContext& context) {
  return context.surroundings.signer ? always<T>(context) : nullptr;
}

}  // namespace

std::vector<ControllerKind> all_controllers() {
  return {
      {"jobs", with_tasks<jobs::JobScheduler>},
      {"time limits", with_tasks<jobs::TimeLimitController>},
      {"bookings", with_tasks<jobs::BookingController>},
      {"uploads", with_tasks<jobs::UploadController>},
      {"services", with_tasks<services::ServiceManager>},
      {"scaling", with_tasks<services::ScalingManager>},
      {"schedules", with_tasks<schedules::ScheduleManager>},
      {"notices", with_tasks<notices::NoticeManager>},
      {"drains", with_tasks<DrainDeadlines>},
      {"readiness", with_tasks<trouble::ReadinessEvents>},
      {"crash loops", with_tasks<trouble::CrashLoops>},
      {"pools", with_tasks<pools::PoolManager>},
      {"backups", with_tasks<BackupScheduler>},
      {"size limits", with_tasks<SizeLimitWriter>},
      {"volume backups", with_tasks<protection::VolumeBackupScheduler>},
      {"volume restores", with_tasks<protection::VolumeRestorer>},
      {"images", always<services::ImageResolver>},
      {"ca", with_signer<pki::Leader>},
  };
}

}  // namespace cluster::master
