// Decides which project a request to an optional API concerns, and who may use it. Pure.
#pragma once

#include <string>
#include <string_view>

#include "api/model/access.hpp"
#include "api/model/project.hpp"
#include "api/wire/admin_body.hpp"
#include "master/state/cluster_state.hpp"
#include "runtime/http/http.hpp"

namespace cluster::hosting {

// Returns a path or target without its prefix /projects/NAME.
std::string_view without_project(std::string_view path);
// Returns the project that the request names, and moves the prefix /projects/NAME from its path
// to the header Cluster-Project.
std::string take_project(http::HttpRequest&);

// Returns the project with this name if the caller may view it. For an empty name it prefers one in
// which the caller may run jobs, and among those the default project.
Result<ProjectRecord> select_project(const ClusterState&, const Caller&, const std::string& name);
Result<void> check_project_right(const ClusterState&, const Caller&, Right, const ProjectRecord&);

// True if the request only reads, or stops or removes something of the project.
bool is_clean_up(const wire::AdminBody&, const std::string& project);

}  // namespace cluster::hosting
