#include "agent_finder.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <vector>

#include "text.hpp"
#include "wire/resource_messages.hpp"

namespace cluster::app {

Result<AgentRecord> find_agent(CliClient& client, const std::string& name) {
  auto agents = client.ask<wire::AgentRows>(wire::GetAgents{});
  if (!agents) return std::move(agents).error();
  std::vector<std::string> known;
  std::vector<AgentRecord> on_host;
  for (const wire::AgentRow& row : agents->rows) {
    if (row.record.id.value() == name || to_string(row.record.endpoint) == name) return row.record;
    known.push_back(row.record.id.value());
    if (row.record.hostname == name) on_host.push_back(row.record);
  }
  const auto is_gone = [](const AgentRecord& agent) {
    return agent.state == AgentRecord::State::gone;
  };
  if (!std::ranges::all_of(on_host, is_gone)) std::erase_if(on_host, is_gone);
  if (on_host.size() == 1) return on_host.front();
  if (on_host.size() > 1) {
    return Error{Errc::invalid_argument,
                 fmt::format("{} agents are on {}; name one by its id, from `cluster agents`",
                             on_host.size(), name)};
  }
  const std::string meant = nearest(name, known);
  return Error{Errc::not_found, "no agent is called '" + name + "'" +
                                    (meant.empty() ? "; `cluster agents` lists them"
                                                   : "; did you mean '" + meant + "'?")};
}

}  // namespace cluster::app
