// Lists the differences between two specs by the keys of their job files.
//
// Specs only name the cluster's secrets, so their values cannot appear. Diffs end up in the logs of
// CI systems, so values that look like credentials are hidden too
// (docs/applications/events.md#diffs).
#pragma once

#include <vector>

#include "api/model/image_pins.hpp"
#include "cluster/client/plans.hpp"
#include "cluster/job_spec.hpp"
#include "cluster/service_settings.hpp"

namespace cluster::jobfile {

struct ComparedSpec {
  JobSpec job{};
  ServiceSettings service{};
  ScheduleSettings schedule{};
  ImagePins images{};
  bool shows_environment = true;  // False on either side hides the values of all variables.
  // True in `after` also shows what looks like a credential, if the environment is shown.
  bool shows_credentials = false;
};

// Returns the changes sorted by field. If `before` is null, all fields are new.
std::vector<SpecChange> diff_specs(const ComparedSpec* before, const ComparedSpec& after);

}  // namespace cluster::jobfile
