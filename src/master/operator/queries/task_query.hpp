// Answers GetTask: everything that the leading master knows about one task. Pure.
#pragma once

#include <string>

#include "api/lists/task_lists.hpp"
#include "api/wire/admin_body.hpp"
#include "master/core.hpp"
#include "master/operator/queries/queries.hpp"
#include "master/state/access_control.hpp"
#include "master/state/cluster_state.hpp"

namespace cluster::operators {

// Returns a task of the state or of the history if the caller has this right for it. Fails with
// `permission` if the caller may see the task but lacks the right, or has the right for nothing at
// all. Otherwise it fails with `not_found`, as if the task did not exist.
Result<const TaskRecord*> task_for(const ClusterState&, const Caller&, Right, const TaskKey&);

// Returns the key of the task that is meant, living or ended, among those that the caller may view.
// If the request names no framework, the id must be unique among living tasks; otherwise the error
// names the frameworks. Fails with `not_found` if there is no such task in the state.
Result<TaskKey> find_task(const ClusterState&, const registry::CallerRights&,
                          const TaskKey& wanted);

// `key` must be a result of `find_task`. Only who may run commands in the task sees its
// environment.
wire::TaskAnswer answer(const ClusterState&, const master::Core&, const registry::CallerRights&,
                        const TaskKey& key);
// Answers for a task that was not launched yet when the request arrived.
wire::AdminBody answer(const wire::GetTask&, const View&, const registry::CallerRights&);

}  // namespace cluster::operators
