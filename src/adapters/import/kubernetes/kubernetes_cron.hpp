// The cron library of Kubernetes reads some expressions differently from cron(8).
#pragma once

#include "api/model/schedule.hpp"

namespace cluster::importing {

// Rewrites the schedule of a CronJob so that it is due at the same times here.
void translate_kubernetes_cron(ScheduleSettings&);

}  // namespace cluster::importing
