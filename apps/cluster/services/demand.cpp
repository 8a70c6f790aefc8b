// `cluster demand`: shows whether the cluster needs more agents, or fewer.
#include <cstdio>
#include <memory>

#include "cli.hpp"
#include "client.hpp"
#include "listing.hpp"
#include "operator/queries/demand.hpp"
#include "text.hpp"

namespace cluster::app {
namespace {

constexpr std::uint32_t ended_tasks_max = 20'000;  // The masters keep as many.

int cmd_demand(const ListOptions& options) {
  auto client = CliClient::open(options.client);
  if (!client) return fail(client.error());
  const auto agents = (*client)->ask<wire::AgentRows>(wire::GetAgents{});
  if (!agents) return fail(agents.error());
  const auto tasks = (*client)->ask<wire::TaskRows>(wire::GetTasks{.limit = ended_tasks_max});
  if (!tasks) return fail(tasks.error());
  std::vector<wire::TaskRow> waiting;
  operators::LatestEnds ends;
  for (const wire::TaskRow& task : tasks->rows) {
    if (is_terminal(task.status.state)) {
      ends.add(task.agent, task.status.at);
    } else if (task.agent.empty()) {
      waiting.push_back(task);
    }
  }
  const operators::Demand demand = operators::demand_of(*agents, waiting, ends, wall_now());
  if (options.json) {
    std::printf("%s\n", operators::to_json(demand).c_str());
    return 0;
  }
  if (demand.waiting.empty()) {
    std::printf("no task waits for an agent with more room\n");
  } else {
    Listing(operators::waiting_list(demand)).print(false);
  }
  std::printf("\n");
  Listing(operators::agent_list(demand)).print(false);
  return 0;
}

}  // namespace

void add_demand(CliCommand program) {
  const auto options = std::make_shared<ListOptions>();
  const CliCommand command =
      program.add("demand", "Show which tasks lack room on the agents, and which agents are idle",
                  [options] { return cmd_demand(*options); });
  command.flag("--json", options->json, "An object instead of tables");
  add_client(command, options->client);
  command.footer(
      "Examples:\n"
      "  cluster demand\n"
      "  cluster demand --json\n\n"
      "Programs that start and stop machines use this, or GET /cluster/v1/demand.");
}

}  // namespace cluster::app
