// Tests real executors on a real agent. The tasks belong to the agent's own process, so that no
// master is needed.
#include <signal.h>

#include <map>
#include <mutex>

#include "cluster/agent.hpp"
#include "tests/unit/agentlib/support.hpp"

using namespace agent_test;

namespace {

TaskSpec executor_task(const std::string& id) {
  TaskSpec task = shell_task(id, "");
  task.command = {.argv = {CLUSTER_TEST_EXECUTOR}};
  task.settings.is_executor = true;
  return task;
}

TaskSpec task_of(const std::string& executor, const std::string& id, const std::string& order) {
  TaskSpec task = shell_task(id, "true");
  task.settings.executor = executor;
  task.data = Bytes(order);
  return task;
}

struct World {
  World() { start(); }

  void start() {
    AgentOptions options;
    options.directory = directory.path();
    options.supervisor = CLUSTER_TEST_SUPERVISOR;
    options.cgroups = false;
    auto started = Agent::start(runtime, options);
    REQUIRE(started);
    agent = *std::move(started);
    agent->on_task([this](const TaskStatus& status) {
      const std::lock_guard lock(mutex);
      latest[status.task.value()] = status;
    });
  }
  void launch(const TaskSpec& task) { REQUIRE(agent->launch(task).get()); }
  TaskStatus status(const std::string& task) {
    const std::lock_guard lock(mutex);
    return latest[task];
  }
  bool await(const std::string& task, TaskState state) {
    return eventually([&] { return status(task).state == state; });
  }
  pid_t pid_of(const std::string& task) { return std::stoi(std::string(status(task).data.view())); }

  TestDirectory directory;
  std::mutex mutex;
  std::map<std::string, TaskStatus> latest;
  Runtime runtime = Runtime::threads({.security = cluster::Insecure{}});
  std::optional<Agent> agent;
};

}  // namespace

TEST_CASE("an executor runs several tasks in its process, and ends after them", "[executor]") {
  World world;
  world.launch(task_of("e", "early", "hold"));  // It waits for its executor.
  world.launch(executor_task("e"));
  world.launch(task_of("e", "short", "end"));
  REQUIRE(world.await("early", TaskState::running));
  REQUIRE(world.await("short", TaskState::finished));
  CHECK(world.pid_of("early") == world.pid_of("short"));

  world.launch(task_of("e", "other", "hold"));
  REQUIRE(world.await("other", TaskState::running));
  world.agent->kill(TaskId("other"));
  REQUIRE(world.await("other", TaskState::killed));
  CHECK(world.status("early").state == TaskState::running);

  world.agent->kill(TaskId("e"));
  REQUIRE(world.await("e", TaskState::killed));
  CHECK(world.status("e").exit == TaskExit{});
  CHECK(world.await("early", TaskState::killed));
  CHECK(world.status("early").reason.empty());  // The executor itself has reported it.
}

TEST_CASE("the tasks of an executor that dies end with it", "[executor]") {
  World world;
  world.launch(executor_task("e"));
  world.launch(task_of("e", "a", "hold"));
  world.launch(task_of("e", "b", "hold"));
  REQUIRE(world.await("a", TaskState::running));
  REQUIRE(world.await("b", TaskState::running));

  REQUIRE(::kill(world.pid_of("a"), SIGKILL) == 0);

  CHECK(world.await("a", TaskState::failed));
  CHECK(world.await("b", TaskState::failed));
  CHECK(world.await("e", TaskState::failed));
  CHECK(world.status("a").reason == "executor_ended");
  CHECK(world.status("a").message == "its executor \"e\" has ended: died of signal 9");
}

TEST_CASE("an executor and its tasks outlive their agent, and the next one hears what happened",
          "[executor]") {
  World world;
  const std::string file = world.directory.path() + "/go";
  world.launch(executor_task("e"));
  world.launch(task_of("e", "ends", "wait " + file));
  world.launch(task_of("e", "stays", "hold"));
  REQUIRE(world.await("ends", TaskState::running));
  REQUIRE(world.await("stays", TaskState::running));
  const pid_t pid = world.pid_of("stays");

  world.agent.reset();
  std::ofstream(file) << "now";
  world.start();

  REQUIRE(world.await("ends", TaskState::finished));
  CHECK(world.status("stays").state == TaskState::running);
  world.launch(task_of("e", "new", "hold"));
  REQUIRE(world.await("new", TaskState::running));
  CHECK(world.pid_of("new") == pid);

  // Tasks that end while there is no agent are found too.
  world.agent.reset();
  REQUIRE(::kill(pid, SIGKILL) == 0);
  world.start();
  CHECK(world.await("stays", TaskState::failed));
  CHECK(world.await("new", TaskState::failed));
}

TEST_CASE("a program that no framework has launched is told so", "[executor]") {
  World world;
  world.launch([] {
    TaskSpec task = shell_task("e", "env -u CLUSTER_TASK " + std::string(CLUSTER_TEST_EXECUTOR));
    task.settings.is_executor = true;
    return task;
  }());

  REQUIRE(world.await("e", TaskState::failed));

  CHECK(contents_of(world.agent->sandbox_of(TaskId("e")) + "/stderr").find("as a task with") !=
        std::string::npos);
}
