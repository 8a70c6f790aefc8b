// Decodes the records in `wire::ProjectContents`, for masters and clients.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "api/model/image_pins.hpp"
#include "api/model/project.hpp"
#include "api/model/schedule.hpp"
#include "api/wire/migration_messages.hpp"
#include "cluster/job_spec.hpp"

namespace cluster::operators {

// A service, or a schedule.
struct Workload {
  JobSpec job{};
  ServiceSettings settings{};
  ImagePins pins{};
  std::uint32_t instances = 0;
  std::optional<ScheduleRecord> schedule{};
};

struct ProjectWorkloads {
  ProjectRecord project{};
  std::vector<Workload> all{};
};

// Fails unless this version understands everything, and every name belongs to the project.
Result<ProjectWorkloads> decode_workloads(const std::string& project, const wire::ProjectContents&);

JobSpec with_pinned_images(const Workload&);
std::set<std::string> images_of_job(const JobSpec&);

}  // namespace cluster::operators
