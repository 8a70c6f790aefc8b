#include "master/operator/features/composition.hpp"

#include <utility>

#include "master/controllers/drains/drain_deadlines.hpp"
#include "master/controllers/drains/job_file_mover.hpp"
#include "master/controllers/drains/machine_drains.hpp"
#include "master/controllers/limits/job_expiry.hpp"
#include "master/controllers/limits/size_limit_writer.hpp"
#include "master/controllers/notices/driver.hpp"
#include "master/controllers/trouble/crash_loops.hpp"
#include "master/controllers/trouble/readiness_events.hpp"
#include "master/jobs/driver.hpp"
#include "master/jobs/upkeep_controllers.hpp"

namespace cluster::operators {

void Composition::add(FeatureId feature, std::vector<master::ControllerKind> its_controllers) {
  requests.missing.erase(feature);
  added[feature] = std::move(its_controllers);
}

std::vector<master::ControllerKind> Composition::controllers() const {
  std::vector<master::ControllerKind> all{
      {"jobs", with_tasks<jobs::JobScheduler>},
      {"time limits", with_tasks<jobs::TimeLimitController>},
      {"bookings", with_tasks<jobs::BookingController>},
      {"uploads", with_tasks<jobs::UploadController>},
      {"notices", with_tasks<notices::NoticeManager>},
      {"drains", with_tasks<master::DrainDeadlines>},
      {"job files", with_tasks<master::JobFileMover>},
      {"maintenance", with_tasks<master::MachineDrains>},
      {"readiness", with_tasks<trouble::ReadinessEvents>},
      {"crash loops", with_tasks<trouble::CrashLoops>},
      {"size limits", with_tasks<master::SizeLimitWriter>},
      {"job expiry", with_tasks<master::JobExpiry>},
  };
  for (const auto& [feature, kinds] : added) all.insert(all.end(), kinds.begin(), kinds.end());
  return all;
}

}  // namespace cluster::operators
