#include "client/agents/agent_finder.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <vector>

#include "base/reasons/reasons.hpp"
#include "cluster/text.hpp"

namespace cluster::calls {

Result<wire::AgentRow> find_agent(const wire::AgentRows& agents, const std::string& name) {
  std::vector<std::string> known;
  std::vector<const wire::AgentRow*> matches;
  for (const wire::AgentRow& row : agents.rows) {
    if (row.record.id.value() == name) return row;
    known.push_back(row.record.id.value());
    if (row.record.hostname == name || to_string(row.record.endpoint) == name) {
      matches.push_back(&row);
    }
  }
  const auto is_gone = [](const wire::AgentRow* row) {
    return row->record.state == AgentRecord::State::gone;
  };
  if (!std::ranges::all_of(matches, is_gone)) std::erase_if(matches, is_gone);
  if (matches.size() == 1) return *matches.front();
  if (matches.size() > 1) {
    return Error{Errc::invalid_argument,
                 fmt::format("{} agents are on {}; name one by its id, from `cluster agents`",
                             matches.size(), name)};
  }
  const std::string meant = nearest(name, known);
  return reasons::not_found(
      "agent", name,
      "no agent is called '" + name + "'" +
          (meant.empty() ? "; `cluster agents` lists them" : "; did you mean '" + meant + "'?"));
}

}  // namespace cluster::calls
