// Combines a registered task definition with the parameters of RunTask or of a service. Pure.
#pragma once

#include <string>
#include <vector>

#include "adapters/ecs/protocol.hpp"
#include "cluster/job_spec.hpp"

namespace cluster::ecs {

struct Launch {
  JobSpec job{};
  // The fields of ECS's Task that never change. Each container also has its "ports", and in
  // "native" its name in the job.
  Json task{};
  std::vector<std::string> required_volumes{};  // As in `ConvertedDefinition`.
};

// Validates a RegisterTaskDefinition request, and returns the definition with ECS's defaults.
Result<Json> registered_definition(const Json& request);

// These leave their objections in the findings of `parameters`.
Launch task_launch(const Json& definition, ObjectReader& parameters);
Launch service_launch(const Json& definition, ObjectReader& parameters);

// Records the host ports in `task`. On the task network only published ports are open on machines,
// so there it derives the dynamic ones from `seed`.
void bind_ports(Launch&, const std::string& project, const std::string& seed);

}  // namespace cluster::ecs
