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
  add("status", [](With client) { return client.monitoring_api().status(); });
  add(
      "tasks", [](With client) { return client.task_api().list({.allow_missing = true}); },
      instances);
  add(
      "tasks --project", [](With client) { return client.with_project("team0").task_api().list(); },
      instances / projects);
  add(
      "tasks NAME", [](With client) { return client.task_api().list({.job = "team0~app2"}); }, 1);
  add("task NAME", [](With client) { return client.task_api().get("team0~app2"); });
  add("task INSTANCE", [](With client) { return client.task_api().get("team0~db0.2"); });
  // For a service, it would also dial the addresses that simulated agents only claim to have.
  add("why JOB", [](With client) { return client.job_api().why("team0~train0"); });
  add(
      "jobs", [](With client) { return client.job_api().list(); },
      projects * waiting_jobs_per_project);
  add("job NAME", [](With client) { return client.job_api().get("team0~train0"); });
  add(
      "services", [](With client) { return client.service_api().list(); },
      projects * service_sizes.size());
  add("services NAME", [](With client) { return client.service_api().get("team0~app2"); });
  add(
      "instances", [](With client) { return client.service_api().list_instances(); }, instances);
  add(
      "agents", [](With client) { return client.agent_api().list(); },
      projects * agents_per_project);
  add("demand", [](With client) { return client.monitoring_api().demand(); });
  add(
      "projects", [](With client) { return client.project_api().list(); }, projects);
  add("teams", [](With client) { return client.project_api().list_teams(); });
  add(
      "roles", [](With client) { return client.role_api().list(); }, projects);
  add("frameworks", [](With client) { return client.framework_api().list(); });
  add("schedules", [](With client) { return client.schedule_api().list(); });
  add("routes", [](With client) { return client.network_api().list_routes(); });
  add("reservations", [](With client) { return client.role_api().list_reservations(); });
  add("pools", [](With client) { return client.pool_api().list(); });
  add("secrets", [](With client) { return client.secret_api().list(); });
  add("rights", [](With client) { return client.access_api().list_grants(); });
  add("limits", [](With client) { return client.project_api().limits(); });
  add("events", [](With client) { return client.monitoring_api().event_history(); });
  add("audit", [](With client) { return client.access_api().audit(); });
  return commands;
}

}  // namespace bench
