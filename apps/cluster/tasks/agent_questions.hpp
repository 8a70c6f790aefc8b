// Asks every connected agent of a cluster the same question.
#pragma once

#include <cstddef>
#include <string>
#include <utility>
#include <vector>

#include "client.hpp"
#include "text.hpp"
#include "wire/resource_messages.hpp"

namespace cluster::app {

template <class Answer>
struct AnswerOfAgent {
  AgentRecord agent;
  Answer answer;
};

// Asks these agents at the same time.
template <class Answer>
std::vector<AnswerOfAgent<Result<Answer>>> ask_each(CliClient& client,
                                                    std::vector<AgentRecord> agents,
                                                    const wire::AdminBody& question,
                                                    Duration patience) {
  std::vector<Op<wire::AdminBody>> asked;
  for (const AgentRecord& agent : agents) {
    asked.push_back(client.admin().ask_at(agent.endpoint, question, patience));
  }
  std::vector<AnswerOfAgent<Result<Answer>>> answers;
  for (std::size_t i = 0; i < agents.size(); ++i) {
    answers.push_back({std::move(agents[i]), admin::expect<Answer>(asked[i].get())});
  }
  return answers;
}

// The agents are asked at the same time. Those that do not answer are named on standard error.
template <class Answer>
Result<std::vector<AnswerOfAgent<Answer>>> ask_agents(CliClient& client,
                                                      const wire::AdminBody& question,
                                                      Duration patience) {
  auto agents = client.ask<wire::AgentRows>(wire::GetAgents{});
  if (!agents) return std::move(agents).error();
  std::vector<AgentRecord> connected;
  for (const wire::AgentRow& row : agents->rows) {
    if (row.connected) connected.push_back(row.record);
  }
  std::vector<AnswerOfAgent<Answer>> answers;
  for (auto& [agent, answer] : ask_each<Answer>(client, std::move(connected), question, patience)) {
    if (answer) {
      answers.push_back({std::move(agent), *std::move(answer)});
    } else {
      complain("agent " + agent.id.value() + " (" + agent.hostname +
               ") is left out: " + answer.error().message());
    }
  }
  return answers;
}

}  // namespace cluster::app
