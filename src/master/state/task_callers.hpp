// Derives the identity of a task from its job, and applies its limits (ADR 0055). Pure.
#pragma once

#include <optional>
#include <string>

#include "api/model/access.hpp"
#include "base/bytes/secret_box.hpp"
#include "base/reasons/statement.hpp"
#include "cluster/job_spec.hpp"
#include "master/state/cluster_state.hpp"

namespace cluster::registry {

// Stores the caller in the stages that have an identity. A task passes on its own submitter.
void record_submitter(JobSpec&, const Caller&, const ClusterState&);

// Returns null if the task of a job has ended or is not known.
const TaskRecord* find_live_task(const ClusterState&, const TaskId&);
// Returns the settings of the task's stage if it has an identity, otherwise null.
const TaskSettings* identity_settings_of(const ClusterState&, const TaskRecord&);

// Returns the task whose token the sender shows, or fails with `permission`. `keys` may be null.
Result<Caller> identify_task(const ClusterState&, SecretBox* keys, const Caller& sender,
                             WallTime now);

bool is_in_scope(const TaskScope&, Right, const AccessObject&);
// Explains why a task may not do this.
reasons::Statement denial_of_task(const ClusterState&, const Caller&, Right, const AccessObject&);

// A command in a task can read its token. Returns a refusal if the caller would gain a right by
// that, otherwise "".
std::string refusal_of_token_access(const ClusterState&, const Caller&, const TaskKey&);

}  // namespace cluster::registry
