// The tables of waiting tasks and idle agents.
#include <chrono>
#include "api/lists/demand.hpp"
#include "api/lists/tables.hpp"
#include "api/lists/text.hpp"
#include "base/field_json.hpp"

namespace cluster::operators {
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
