// Adds the feature "schedules" to a master.
#include "master/controllers/schedules/driver.hpp"
#include "master/controllers/schedules/requests/schedule_requests.hpp"
#include "master/operator/features/composition.hpp"
#include "master/operator/requests/feature_requests.hpp"

namespace cluster::operators {

void add_schedules(Composition& parts) {
  parts.add(FeatureId::schedules, {{"schedules", with_tasks<schedules::ScheduleManager>}});
  parts.requests.add(RequestsOfSchedules());
  parts.requests.create_schedule = create_schedule;
}

}  // namespace cluster::operators
