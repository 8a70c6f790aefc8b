#include "api/lists/demand.hpp"

#include <algorithm>
#include <utility>

#include "api/lists/tables.hpp"
#include "api/lists/text.hpp"
#include "api/model/holdings.hpp"
#include "base/field_json.hpp"
#include "base/reasons/reasons.hpp"

namespace cluster::operators {
namespace {

// Tasks of later stages need nothing yet.

}  // namespace

void LatestEnds::add(const AgentId& agent, WallTime ended_at) {
  WallTime& latest = by_agent[agent];
  latest = std::max(latest, ended_at);
  oldest = std::min(oldest, ended_at);
}

Demand demand_of(const wire::AgentRows& agents, const std::vector<wire::TaskRow>& waiting,
                 const LatestEnds& ends, WallTime now) {
  Demand demand;
  std::vector<Resources> free;
  for (const wire::AgentRow& row : agents.rows) {
    const AgentRecord& agent = row.record;
    if (!row.connected || agent.state != AgentRecord::State::registered) continue;
    AgentUse use{.id = agent.id.value(),
                 .hostname = agent.hostname,
                 .service = registry::to_string(agent.service),
                 .tasks = row.tasks,
                 .total = agent.total};
    if (row.tasks == 0) {
      const auto end = ends.by_agent.find(agent.id);
      // A forgotten end was before all known ones.
      const WallTime last_use = end != ends.by_agent.end()      ? end->second
                                : ends.oldest < WallTime::max() ? ends.oldest
                                                                : agent.since;
      const WallTime since = std::max(last_use, agent.since);
      use.idle = std::chrono::duration_cast<Duration>(std::max(now, since) - since);
    }
    demand.agents.push_back(std::move(use));
    const bool takes_tasks =
        agent.service == AgentRecord::Service::active &&
        std::ranges::none_of(row.problems, &wire::AgentProblem::blocks_launches);
    if (takes_tasks) free.push_back(agent.total - row.used);
  }
  std::map<std::string, std::size_t> groups;  // The index of each group, by its resources.
  for (const wire::TaskRow& task : waiting) {
    if (wire::typed_reason_of(task) == reasons::stage_pending) continue;
    const auto [group, is_new] =
        groups.try_emplace(task.resources.to_string(), demand.waiting.size());
    if (is_new) demand.waiting.push_back({.resources = task.resources, .why = task.why});
    ++demand.waiting[group->second].count;
  }
  // Tasks that fit will be launched in a moment.
  std::erase_if(demand.waiting, [&](const WaitingTasks& tasks) {
    return std::ranges::any_of(
        free, [&](const Resources& room) { return room.contains(tasks.resources); });
  });
  return demand;
}

namespace {

double whole_seconds(Duration time) {
  return static_cast<double>(std::chrono::floor<std::chrono::seconds>(time).count());
}

const FieldTable<WaitingTasks>& waiting_table() {
  using Row = WaitingTasks;
  static const auto& table = *new FieldTable<Row>(
      "WaitingRow", "Tasks that each wait for these resources.",
      {{"tasks", &Row::count, "WAITING"},
       {"cpus", [](const Row& row) { return row.resources.cpus(); }, "CPUS EACH"},
       {"mem", [](const Row& row) { return row.resources.mem(); }, "MEM EACH"},
       {"resources", &Row::resources},
       {"why", &Row::why, "WHY"}});
  return table;
}

const FieldTable<AgentUse>& agent_load_table() {
  using Row = AgentUse;
  static const auto& table = *new FieldTable<Row>(
      "AgentLoadRow", "How long an agent has been idle.",
      {{"id", &Row::id, "AGENT"},
       {"hostname", &Row::hostname, "HOST"},
       {"service", &Row::service, "SERVICE"},
       {"tasks", &Row::tasks, "TASKS"},
       {"idle_seconds",
        [](const Row& row) {
          return null_unless(row.tasks == 0,
                             with_text(whole_seconds(row.idle), age_text(row.idle)));
        },
        "IDLE"},
       {"cpus", [](const Row& row) { return row.total.cpus(); }, "CPUS"},
       {"mem", [](const Row& row) { return row.total.mem(); }, "MEM"}});
  return table;
}

}  // namespace

const FieldTable<Demand>& demand_table() {
  using Row = Demand;
  static const auto& table = *new FieldTable<Row>(
      "DemandReport", "What a program needs to know to add or remove machines.",
      {{"waiting", &Row::waiting, waiting_table()}, {"agents", &Row::agents, agent_load_table()}});
  return table;
}

}  // namespace cluster::operators

namespace cluster {

Listing waiting_list(const Demand& demand) {
  return operators::waiting_table().list(demand.waiting);
}

Listing agent_list(const Demand& demand) {
  return operators::agent_load_table().list(demand.agents);
}

std::string to_json(const Demand& demand) {
  return printed(json_from<operators::Json>(operators::demand_table().json(demand)), 2);
}

}  // namespace cluster
