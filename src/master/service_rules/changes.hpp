// Operators' changes of services, as pure functions: they return the service's new record, and
// the jobs of its new versions. The engine (core.hpp) then makes the instances follow.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "api/wire/service_messages.hpp"
#include "master/service_rules/record.hpp"
#include "master/state/cluster_state.hpp"

namespace cluster::services {

struct ChangedService {
  ServiceRecord record;
  std::vector<JobSpec> jobs;  // To submit together with the record.
  bool is_same = false;       // There is nothing to change.
  std::vector<std::string> warnings{};
};

// Says who asks, and when.
struct ChangeOrigin {
  std::string by;
  WallTime at{};
};

// `known` is null if there is no such service yet.
Result<ChangedService> deploy(const ClusterState&, const ServiceRecord* known,
                              const wire::DeployRequest&, const ChangeOrigin&);
Result<ChangedService> change(const ClusterState&, const ServiceRecord& known,
                              const wire::ChangeServiceRequest&, const ChangeOrigin&);

// Returns the service that is stored under this name, and its revision; fails with `not_found`.
struct StoredService {
  ServiceRecord record;
  std::uint64_t revision = 0;
};
Result<StoredService> find_service(const ClusterState&, const std::string& name);

// Returns the command that makes exactly `instances` instances of a job wanted, which is a service
// without a record.
SetInstances scale_job(const JobRecord&, std::uint32_t instances, WallTime at);

}  // namespace cluster::services
