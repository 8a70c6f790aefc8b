// The labels and ports of an app, which Mesos' endpoints show for each of its tasks. Pure.
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "api/model/service.hpp"
#include "cluster/types.hpp"

namespace cluster::marathon {

// Mesos' endpoints list the tasks of apps under a framework of their own.
inline constexpr const char* framework_name = "marathon";
const FrameworkId& apps_framework();

// Agents know no services, so each task has its metadata in this variable.
inline constexpr const char* metadata_variable = "MARATHON_APP_METADATA";

struct TaskMetadata {
  struct Port {
    std::string name{};
    std::map<std::string, std::string> labels{};
  };
  std::map<std::string, std::string> labels{};
  std::vector<Port> ports{};
};

// Reads the JSON of an app or a pod, or the result of `metadata_text`. Invalid parts are left out.
TaskMetadata read_metadata(std::string_view definition);
std::string metadata_text(const TaskMetadata&);
// Reads the version with this job from the stored record of a service.
TaskMetadata stored_metadata(const ServiceRecord&, const JobId&);

}  // namespace cluster::marathon
