// The rules for who needs which rows (docs/applications/discovery.md#what-an-agent-knows). Pure.
//
// They must cover every connection that the agents' packet filters permit
// (agentlib/network/proxy/network/filter_rules.cpp).
#pragma once

#include <set>
#include <string>
#include <vector>

#include "master/operator/changes/topic_table.hpp"

namespace cluster::operators {

Audience audience_of(const std::vector<wire::InstanceRow>& group);
Audience audience_of(const wire::NetworkTask&);

// Adds the projects as whose member a task connects, or `every_project`.
void add_client_projects(const TaskSettings&, const AgentNetwork& of_agent,
                         std::set<std::string>& projects);

}  // namespace cluster::operators
