// Says which jobs a request starts. Admission applies all its rules to these: host privileges,
// published ports, projects and references to other projects. Pure.
#pragma once

#include <cstdint>
#include <functional>
#include <string>

#include "master/operator/request.hpp"
#include "master/state/cluster_state.hpp"

namespace cluster {
struct ServiceSettings;
}

namespace cluster::operators {

struct StartedJob {
  enum class Origin : std::uint8_t {
    given,     // The request contains it.
    restored,  // It is an earlier version, or comes from another cluster.
    retried,   // It has ended here.
    active,    // More of its tasks start.
  };
  const JobSpec& job;
  const std::string& name;  // The id of the job, or the name of its service or schedule.
  Origin origin;
  const ServiceSettings* settings = nullptr;
};
using OnStartedJob = std::function<void(const StartedJob&)>;

// Calls the function that the request's handler has passed to `starts`.
void for_each_started_job(const wire::AdminBody&, const ClusterState&, const RequestTable&,
                          const OnStartedJob&);

// Fills in a job's role, submitter, default resources and confinement. It may be repeated.
void complete_job(JobSpec&, const Request&, const ClusterState&);

}  // namespace cluster::operators
