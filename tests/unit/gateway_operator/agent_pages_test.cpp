// Tests what agents tell tools about their tasks.
#include "adapters/operator_api/agent/agent_pages.hpp"

#include "api/wire/spec_codec.hpp"
#include "tests/unit/gateway_operator/json_tree.hpp"

namespace cluster::gateway::test {
namespace {

using agentlib::TaskRow;

TaskRow row_of(const TaskSpec& spec, TaskState state = TaskState::running) {
  return {.key = {FrameworkId("f"), spec.id},
          .spec = wire::encode(spec),
          .status = {.task = spec.id, .state = state}};
}

// A command "t", and an executor "e" with the task "in".
std::vector<TaskRow> some_rows() {
  const Resources cpu = *Resources::parse("cpus:1");
  TaskSpec command{.id = TaskId("t"), .name = "web", .resources = cpu};
  TaskSpec executor{.id = TaskId("e"), .name = "runner", .resources = cpu};
  executor.settings.is_executor = true;
  TaskSpec inner{.id = TaskId("in"), .name = "job", .resources = cpu};
  inner.settings.executor = "e";
  return {row_of(command), row_of(executor), row_of(inner, TaskState::finished)};
}

const AgentFacts this_agent{.record = {.id = AgentId("a"),
                                       .hostname = "host",
                                       .endpoint = {"10.0.0.7", 6000},
                                       .total = *Resources::parse("cpus:4"),
                                       .attributes = {{"http", "10.0.0.7:5051"}}},
                            .directory = "/var/agent"};

}  // namespace

TEST_CASE("an agent's tasks belong to executors with a sandbox", "[gateway][operator]") {
  const std::vector<TaskKey> sandboxes = {{FrameworkId("f"), TaskId("old")},
                                          {FrameworkId("f"), TaskId("t")}};
  const AgentView view{.agent = this_agent, .frameworks = index_tasks(some_rows(), sandboxes)};
  const JsonTree state(agent_state_page(view));
  CHECK(state["id"].text() == "a");
  CHECK(state["pid"].text() == "slave(1)@10.0.0.7:5051");
  const JsonTree framework = state["frameworks"][0];
  REQUIRE(framework["executors"].size() == 2);
  const JsonTree command = framework["executors"][0];
  CHECK(command["id"].text() == "t");
  CHECK(command["directory"].text() == "/var/agent/tasks/f/t/sandbox");
  CHECK(command["tasks"][0]["id"].text() == "t");
  const JsonTree executor = framework["executors"][1];
  CHECK(executor["id"].text() == "e");
  CHECK(executor["tasks"].size() == 0);
  CHECK(executor["completed_tasks"][0]["id"].text() == "in");
  // Its task is forgotten, and its files are still there.
  REQUIRE(framework["completed_executors"].size() == 1);
  CHECK(framework["completed_executors"][0]["directory"].text() ==
        "/var/agent/tasks/f/old/sandbox");
}

TEST_CASE("usage is told by executor", "[gateway][operator]") {
  TaskUsage usage{.framework = FrameworkId("f"),
                  .task = TaskId("t"),
                  .resources = *Resources::parse("cpus:1"),
                  .cpu_user = std::chrono::milliseconds(1500),
                  .memory_limit_bytes = 1 << 20};
  const AgentView view{
      .agent = this_agent, .frameworks = index_tasks(some_rows(), {}), .usage = {usage}};
  const JsonTree page(statistics_page(view));
  REQUIRE(page.size() == 1);
  CHECK(page[0]["framework_id"].text() == "f");
  CHECK(page[0]["executor_id"].text() == "t");
  CHECK(page[0]["statistics"]["cpus_limit"].number() == 1);
  CHECK(page[0]["statistics"]["cpus_user_time_secs"].number() == 1.5);
  CHECK(page[0]["statistics"]["mem_limit_bytes"].number() == 1 << 20);
  CHECK(JsonTree(containers_page(view))[0].has("container_id"));

  AgentResponse::GetContainers containers;
  write(view, containers);
  REQUIRE(containers.containers_size() == 2);
  CHECK(containers.IsInitialized());
  CHECK(containers.containers(0).resource_statistics().mem_limit_bytes() == 1 << 20);
}

TEST_CASE("a container's id leads back to its task", "[gateway][operator]") {
  for (const char* task : {"t", "job-1.0.2.1", "web_x3A1", "a_x2Fb", "_x"}) {
    const TaskKey key{FrameworkId("framework-000001"), TaskId(task)};
    const std::string id = container_id(key);
    CHECK(id.find_first_of("./ ") == std::string::npos);
    CHECK(task_of_container(id) == key);
  }
}

TEST_CASE("an agent's metrics count its tasks", "[gateway][operator]") {
  const AgentView view{.agent = this_agent, .frameworks = index_tasks(some_rows(), {})};
  const NamedValues values = agent_metrics(view, true, {}, {});
  CHECK(values.at("slave/registered") == 1);
  CHECK(values.at("slave/executors_running") == 2);
  CHECK(values.at("slave/tasks_running") == 1);
  CHECK(values.at("slave/cpus_used") == 2);
}

}  // namespace cluster::gateway::test
