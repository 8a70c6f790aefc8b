// Sends the same request to all connected agents.
#pragma once

#include <string>
#include <vector>

#include "api/model/records.hpp"
#include "client/call.hpp"
#include "cluster/client/tasks.hpp"

namespace cluster::calls {

struct AgentPoll {
  struct Entry {
    AgentRecord agent;
    wire::AdminBody response;
  };
  std::vector<Entry> entries{};
  std::vector<SkippedAgent> skipped{};
  std::vector<SkippedAgent> absent{};  // These were not asked, because they are not connected.
  std::optional<Error> failure{};      // Is set if agents were asked, and none has responded.
};

// `wanted` is an id or a host name; empty: any agent.
bool is_wanted_agent(const AgentRecord&, const std::string& wanted);

// Asks the wanted agents at the same time.
Op<AgentPoll> poll_agents(Call, wire::AdminBody request, Duration timeout, std::string wanted);

}  // namespace cluster::calls
