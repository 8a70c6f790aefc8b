// The agent's own part in `allow_from`: it finds out whether the machine can carry it out, and
// describes each task to guard.hpp.
#pragma once

#include <string>

#include "agentlib/process/run_files.hpp"
#include "api/model/task_key.hpp"
#include "cluster/result.hpp"
#include "cluster/task.hpp"

namespace cluster::agentlib {

// Says whether somebody will tell the next agent of this directory about services
// (src/agentlib/network/proxy). Without that, no client on another machine would reach its
// instances.
void expect_guard_news(const std::string& agent_directory, bool is_expected);
bool expects_guard_news(const std::string& agent_directory);

// Returns why the agent cannot carry out `allow_from`; empty: it can. Call it when the agent has
// its cgroups, whose common one is the directory `slice` under systemd, and otherwise has the name
// `cgroup_root`.
std::string open_guard(const std::string& agent_directory, const std::string& cgroup_root,
                       const std::string& slice, bool has_cgroups, const std::string& bridge_range);

// Describes a task whose order has its cgroups, and may add one to them.
Result<void> describe_to_guard(const std::string& agent_directory, const TaskKey&, const TaskSpec&,
                               LaunchOrder&);
// Does that for a task of an earlier agent, if that one has not.
void describe_earlier_task(const std::string& agent_directory, const TaskKey&, const TaskSpec&,
                           LaunchOrder);

}  // namespace cluster::agentlib
