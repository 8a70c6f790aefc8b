// Lists the projects with what they contain, for tools and as metrics.
#pragma once

#include "api/wire/project_messages.hpp"
#include "cluster/metrics.hpp"
#include "master/operator/queries/queries.hpp"

namespace cluster::operators {

wire::ProjectRows project_rows(const View&, const wire::GetProjects&,
                               const registry::CallerRights&);

Metrics project_metrics(const ClusterState&);

}  // namespace cluster::operators
