// Converts between the messages of Mesos' executor API and those of the agent's executors. Pure.
#pragma once

#include <optional>
#include <string>

#include "agentlib/executor/executor_link.hpp"
#include "api/wire/executor_messages.hpp"
#include "schema/mesos/executor.pb.h"

namespace cluster::gateway {

// Returns nothing for a task without a TaskInfo, which no Mesos framework has launched.
std::optional<mesos::executor::Event> event_of(const agentlib::ExecutorEvent&,
                                               const TaskKey& executor, const mesos::AgentInfo&);

// Returns what is wrong with an update; empty: it is valid.
std::string problem_of_update(const mesos::executor::Call& call, const mesos::TaskStatus&);
// The status keeps the whole message in its data, so that everything reaches the framework.
wire::ExecutorUpdate update_of(const mesos::executor::Call& call, const mesos::TaskStatus&,
                               const mesos::AgentInfo&);
wire::SubscribeExecutor subscription_of(const TaskKey& executor, const mesos::executor::Call&,
                                        const mesos::AgentInfo&);

}  // namespace cluster::gateway
