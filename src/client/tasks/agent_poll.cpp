#include "client/tasks/agent_poll.hpp"

#include <fmt/format.h>

#include "api/wire/resource_messages.hpp"
#include "base/reasons/statement.hpp"

namespace cluster::calls {

bool is_wanted_agent(const AgentRecord& agent, const std::string& wanted) {
  return wanted.empty() || agent.id.value() == wanted || agent.hostname == wanted;
}

Op<AgentPoll> poll_agents(Call call, wire::AdminBody request, Duration timeout,
                          std::string wanted) {
  const wire::GetAgents get;
  auto agents = co_await call.ask<wire::AgentRows>(get);
  if (!agents) co_return agents.error();
  AgentPoll poll;
  for (const wire::AgentRow& row : agents->rows) {
    const AgentRecord& agent = row.record;
    if (!row.connected && agent.state != AgentRecord::State::gone && is_wanted_agent(agent, wanted))
      poll.absent.push_back({agent.id.value(), agent.hostname, "it is not connected"});
  }
  std::erase_if(agents->rows, [&](const wire::AgentRow& row) {
    return !row.connected || !is_wanted_agent(row.record, wanted);
  });
  std::vector<Response<wire::AdminBody>> responses;
  for (const wire::AgentRow& row : agents->rows) {
    responses.push_back(
        call.ask_agent<wire::AdminBody>({row.record.id, row.record.endpoint}, request, timeout));
  }
  for (std::size_t i = 0; i < responses.size(); ++i) {
    Response<wire::AdminBody> pending = std::move(responses[i]);
    auto response = co_await pending;
    AgentRecord& agent = agents->rows[i].record;
    if (response) {
      poll.entries.push_back({std::move(agent), *std::move(response)});
      continue;
    }
    const Error& error = response.error();
    poll.skipped.push_back({agent.id.value(), agent.hostname, error.message()});
    if (poll.skipped.size() < responses.size()) continue;
    poll.failure =
        reasons::reworded(error, fmt::format("the request failed at every agent; {} ({}): {}",
                                             agent.id.value(), agent.hostname, error.context));
  }
  if (auto ended = call.ended()) co_return *std::move(ended);
  co_return poll;
}

}  // namespace cluster::calls
