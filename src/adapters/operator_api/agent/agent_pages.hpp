// Makes an agent's responses: the bodies of its older endpoints and the messages of its API.
// Pure.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "adapters/operator_api/agent/agent_index.hpp"
#include "adapters/operator_api/named_values.hpp"
#include "agentlib/access/sandbox_files.hpp"
#include "api/model/records.hpp"
#include "cluster/usage.hpp"
#include "schema/mesos/agent.pb.h"

namespace cluster::gateway {

struct AgentFacts {
  AgentRecord record{};     // `endpoint`, `total`, `attributes` and others as masters know them.
  std::string directory{};  // The agent's directory contains the sandboxes.
  std::map<std::string, std::string> flags{};
  WallTime started{};
};

// The agent's state for one answer.
struct AgentView {
  const AgentFacts& agent;
  std::map<FrameworkId, AgentFramework> frameworks{};
  std::vector<TaskUsage> usage{};
};

std::string agent_state_page(const AgentView&);
std::string statistics_page(const AgentView&);
std::string containers_page(const AgentView&);
NamedValues agent_metrics(const AgentView&, bool is_registered, const Metrics& own, WallTime now);

using AgentResponse = mesos::agent::Response;
void write(const AgentView&, AgentResponse::GetFrameworks&);
void write(const AgentView&, AgentResponse::GetExecutors&);
void write(const AgentView&, AgentResponse::GetTasks&);
void write(const AgentView&, AgentResponse::GetState&);
void write(const AgentView&, AgentResponse::GetContainers&);

// /files/browse and LIST_FILES.
std::string files_page(const std::vector<agentlib::SandboxFile>&);
void write(const agentlib::SandboxFile&, mesos::FileInfo&);

}  // namespace cluster::gateway
