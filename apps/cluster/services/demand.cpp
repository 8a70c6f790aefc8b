// `cluster demand`: shows whether the cluster needs more agents, or fewer.
#include <cstdio>
#include <memory>

#include "cli.hpp"
#include "client.hpp"
#include "cluster/client/listings.hpp"
#include "listing.hpp"
#include "text.hpp"

namespace cluster::app {
namespace {

int cmd_demand(const ListOptions& options) {
  auto client = CliClient::open(options.client);
  if (!client) return fail(client.error());
  const auto found = (*client)->monitoring_api().demand().get();
  if (!found) return fail(found.error());
  const Demand& demand = *found;
  if (options.json) {
    std::printf("%s\n", to_json(demand).c_str());
    return 0;
  }
  if (demand.waiting.empty()) {
    std::printf("no task waits for an agent with more room\n");
  } else {
    print(waiting_list(demand), false);
  }
  std::printf("\n");
  print(agent_list(demand), false);
  return 0;
}

}  // namespace

void add_demand(CliCommand program) {
  const auto options = std::make_shared<ListOptions>();
  const CliCommand command =
      program.add("demand", "Show missing capacity and idle agents, for cluster autoscaling",
                  [options] { return cmd_demand(*options); });
  command.json(options->json);
  add_client(command, options->client);
  command.footer(
      "Examples:\n"
      "  cluster demand\n"
      "  cluster demand --json\n\n"
      "Programs that start and stop machines use this, or GET /cluster/v1/demand.");
}

}  // namespace cluster::app
