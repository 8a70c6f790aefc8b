// A new leader reads each task a fixed number of times, however slowly the agents return.
#include <cstdint>
#include <string>

#include "master/operator/changes/instance_table.hpp"
#include "tests/unit/services/world.hpp"

namespace cluster::services {
namespace {

// Each agent has one instance of "web", and none has found the new leader yet.
struct SlowFailover : ServiceWorld {
  static constexpr std::uint32_t instances = 60;

  SlowFailover() {
    for (std::uint32_t i = 4; i < instances; ++i) add_agent("a" + std::to_string(i));
    JobSpec web = job("web", "serve", instances);
    web.stages.front().settings.network.ports = {{.name = "http", .service_port = 80}};
    REQUIRE(deploy(web) == "");
    run(20);
    for (const auto& [task, process] : running) silent.insert(process.agent);
    REQUIRE(silent.size() == instances);
    lead();
  }

  TaskStatus read_status(const TaskRecord& task) {
    ++reads;
    return silent.contains(task.agent) ? task.status : status_of(task);
  }
  bool read_connection(const AgentId& agent) {
    ++reads;
    return !silent.contains(agent);
  }

  std::uint32_t reads = 0;
};

}  // namespace

TEST_CASE("counting instances reads only those of the agent that has returned", "[costs]") {
  SlowFailover world;
  const auto is_connected = [&](const AgentId& agent) { return world.read_connection(agent); };
  const auto status_of = [&](const TaskRecord& task) {
    return is_connected(task.agent) ? std::optional(world.read_status(task)) : std::nullopt;
  };
  const auto count_ready = [&] {
    ServiceEffects effects;
    world.reads = 0;
    world.report_connections();
    world.core->reconcile("service/web", {world.now, world.wall}, status_of, is_connected, effects);
    return world.core->counts("web").front().ready;
  };
  REQUIRE(count_ready() == 0);

  for (std::uint32_t back = 1; back <= SlowFailover::instances; ++back) {
    world.silent.erase(world.silent.begin());
    REQUIRE(count_ready() == back);
    REQUIRE(world.reads <= 2);
  }
  world.silent.emplace("a0");
  CHECK(count_ready() == SlowFailover::instances - 1);
}

TEST_CASE("discovery reads only the tasks that have changed", "[costs]") {
  SlowFailover world;
  const operators::InstanceSources sources{
      .state = world.state,
      .status_of = [&](const TaskRecord& task) { return world.read_status(task); },
      .has_reported = [&](const AgentId& agent) { return world.read_connection(agent); },
      .address_of = [](const AgentRecord& agent) { return agent.id.value(); }};
  operators::InstanceTable table(world.state, 1);
  table.refresh(sources);
  const std::string cursor = table.cursor();
  world.reads = 0;

  for (const auto& [task, process] : world.running) {
    REQUIRE(table.awaits_agents());
    world.silent.erase(process.agent);
    table.mark(process.agent);
    table.refresh(sources);
  }
  CHECK(table.is_complete());
  CHECK(table.cursor() == cursor);

  const TaskId ended = world.running.begin()->first;
  world.end(ended, TaskState::failed);
  table.mark(JobId("web.1"));
  table.refresh(sources);
  CHECK(table.since(cursor).rows.size() == SlowFailover::instances - 1);
  CHECK(world.reads == SlowFailover::instances);
}

}  // namespace cluster::services
