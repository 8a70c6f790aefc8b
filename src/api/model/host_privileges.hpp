// Decides which settings give a task privileges on its machine, and confines the other tasks
// (docs/operations/security.md). Pure.
#pragma once

#include <string>
#include <vector>

#include "cluster/job_spec.hpp"
#include "cluster/resources.hpp"
#include "cluster/task_settings.hpp"

namespace cluster {

inline constexpr const char* unconfined_privilege = "confined = false";

// Names the settings that need the right `host`: "network.mode = host". A task without any of them
// has `unconfined_privilege` unless it is confined. The tasks of an executor have none of their
// own.
std::vector<std::string> host_privileges_of(const TaskSettings&);
std::vector<std::string> host_privileges_of(const JobSpec&);

// Returns the text that precedes a denial of the right `host`.
std::string host_privileges_text(const std::vector<std::string>& privileges);

// These set `confined`, and replace the network mode `host` where it is only the default.
void confine_framework_task(TaskSettings&, const Resources&);
void confine_stage(StageSpec&, bool asks_for_host_network);

// Confines all stages that ask for no host privilege.
void confine_job(JobSpec&);

bool asks_for_host_network(const JobSpec&, const StageSpec&);
bool has_confined_stage(const JobSpec&);

}  // namespace cluster
