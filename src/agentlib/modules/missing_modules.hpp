// Decides what an agent refuses and reports when it lacks a module.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "agentlib/agent_modules.hpp"
#include "api/model/feature_set.hpp"
#include "cluster/agent.hpp"
#include "cluster/client/agent_parts.hpp"
#include "cluster/logger.hpp"

namespace cluster::agentlib {

class VolumeRequests;

Error missing_module_error(FeatureId);

// These fail if an option or a setting needs a missing module.
Result<void> check_option_modules(const AgentOptions&, const AgentModules&);
Result<void> check_task_modules(const TaskSettings&, const AgentModules&);

// Marks the features of missing modules as missing.
void mark_missing_modules(std::vector<AgentFeature>&, const AgentModules&);

bool needs_network_module(const Bytes& task_spec);

// Logs one warning for each missing module whose data is in the agent's directory.
void warn_of_unmanaged_data(const std::string& directory, const AgentModules&, const Logger&);

std::unique_ptr<VolumeRequests> refuse_volume_requests(const AgentId& self);

}  // namespace cluster::agentlib
