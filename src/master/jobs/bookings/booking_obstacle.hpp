// Explains why a job cannot use an agent that another role has reserved.
#pragma once

#include <string>

#include "api/model/booking.hpp"
#include "api/model/project_scope.hpp"

namespace cluster::jobs {

// A project's members may lack the permission to see the other role, so the text omits it.
inline std::string booking_obstacle(BookingRecord booking, const JobSpec& job) {
  if (!project_of(job).empty()) booking.role = "another role";
  return "it is " + text_of(booking);
}

}  // namespace cluster::jobs
