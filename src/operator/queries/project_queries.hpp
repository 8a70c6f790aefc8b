// Lists the projects with what they contain, for tools and as metrics.
#pragma once

#include "cluster/metrics.hpp"
#include "operator/queries/queries.hpp"
#include "wire/project_messages.hpp"

namespace cluster::operators {

wire::ProjectRows project_rows(const View&, const wire::GetProjects&,
                               const registry::CallerRights&);

Metrics project_metrics(const ClusterState&);

}  // namespace cluster::operators
