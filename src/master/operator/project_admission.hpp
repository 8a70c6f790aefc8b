// Admission applies the roles of projects to a request, and checks that they exist. Pure.
#pragma once

#include "cluster/result.hpp"
#include "master/operator/access.hpp"
#include "master/operator/request.hpp"
#include "master/state/cluster_state.hpp"

namespace cluster::operators {

// Returns an empty text for the default project and for unknown ones.
std::string role_of_project(const ClusterState&, std::string_view name);

// Returns why a job of the request cannot have its role, if the caller may see its project; or "".
std::string problem_of_given_role(const Request&, const ClusterState&, const RequestTable&);

// Running something in a project, and using its secrets, needs the right for the project's role.
void add_project_needs(RequestNeeds&, const ClusterState&);

// Fails if the request adds something to a project that is not active, or that it does not fit.
Result<void> check_project(const wire::AdminBody&, const ClusterState&, const RequestTable&);

}  // namespace cluster::operators
