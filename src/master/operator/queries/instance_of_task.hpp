// Makes the row under which service discovery lists one task. Pure.
#pragma once

#include <optional>
#include <string>

#include "master/operator/queries/instance_rows.hpp"

namespace cluster::operators {

struct InstanceOfTask {
  std::optional<wire::InstanceRow> row{};  // None: clients must not use the task.
  bool is_complete = true;                 // See `InstanceList` for these two.
  bool awaits_agent = false;
};

// The task is launched and wanted. The row has no `client_machines`.
InstanceOfTask instance_of_task(const InstanceSources&, const std::string& name, const JobRecord&,
                                const TaskId&, bool has_details);

// Returns the row that declares the names of a job without instances.
wire::InstanceRow row_without_task(const ClusterState&, const std::string& name, const JobRecord&);

}  // namespace cluster::operators
