// Explains why a job cannot use an agent that another role has reserved.
#pragma once

#include <string>

#include "api/model/booking.hpp"
#include "api/model/project_scope.hpp"

namespace cluster::jobs {

// Those who see a project's job need not be allowed to see the other role.
inline std::string booking_obstacle(BookingRecord booking, const JobSpec& job) {
  if (!project_of(job).empty()) booking.role = "another role";
  return "it is " + text_of(booking);
}

}  // namespace cluster::jobs
