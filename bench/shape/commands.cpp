#include "bench/shape/commands.hpp"

#include <ranges>

#include "bench/shape/workload.hpp"
#include "cluster/client.hpp"

namespace bench {

std::vector<ReadingCommand> reading_commands(ServedCluster& cluster, std::size_t projects,
                                             std::size_t instances) {
  const auto connected =
      cluster::Client::connect(cluster.threads(), {.masters = cluster.endpoints()});
  if (!connected) give_up(connected.error().message());
  std::vector<ReadingCommand> commands;
  const auto add = [&](const std::string& name, auto call, std::size_t rows_min = 0) {
    const auto run = [name, call, rows_min, client = *connected] {
      const auto result = call(client).get();
      if (!result) give_up(name + ": " + result.error().message());
      std::size_t rows = 0;
      if constexpr (std::ranges::range<decltype(*result)>) rows = result->size();
      if (rows < rows_min) give_up(name + " has only " + std::to_string(rows) + " rows");
    };
    commands.push_back({"cluster " + name, run});
  };
  using With = const cluster::Client&;
  add("status", [](With client) { return client.status(); });
  add(
      "tasks", [](With client) { return client.tasks({.allow_missing = true}); }, instances);
  add(
      "tasks --project", [](With client) { return client.with_project("team0").tasks(); },
      instances / projects);
  add(
      "tasks NAME", [](With client) { return client.tasks({.job = "team0~app2"}); }, 1);
  add("task NAME", [](With client) { return client.task("team0~app2"); });
  add("task INSTANCE", [](With client) { return client.task("team0~db0.2"); });
  // For a service, it would also dial the addresses that simulated agents only claim to have.
  add("why JOB", [](With client) { return client.why("team0~train0"); });
  add(
      "jobs", [](With client) { return client.jobs(); }, projects * waiting_jobs_per_project);
  add("job NAME", [](With client) { return client.job("team0~train0"); });
  add(
      "services", [](With client) { return client.services(); }, projects * service_sizes.size());
  add("services NAME", [](With client) { return client.service("team0~app2"); });
  add(
      "instances", [](With client) { return client.instances(); }, instances);
  add(
      "agents", [](With client) { return client.agents(); }, projects * agents_per_project);
  add("demand", [](With client) { return client.demand(); });
  add(
      "projects", [](With client) { return client.projects(); }, projects);
  add("teams", [](With client) { return client.teams(); });
  add(
      "roles", [](With client) { return client.roles(); }, projects);
  add("frameworks", [](With client) { return client.frameworks(); });
  add("schedules", [](With client) { return client.schedules(); });
  add("routes", [](With client) { return client.routes(); });
  add("reservations", [](With client) { return client.reservations(); });
  add("pools", [](With client) { return client.pools(); });
  add("secrets", [](With client) { return client.secrets(); });
  add("rights", [](With client) { return client.grants(); });
  add("limits", [](With client) { return client.limits(); });
  add("events", [](With client) { return client.event_history(); });
  add("audit", [](With client) { return client.audit(); });
  return commands;
}

}  // namespace bench
