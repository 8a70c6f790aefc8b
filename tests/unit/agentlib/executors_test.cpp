// The laws for tasks that executors run. Effects are compared as values.
#include "agentlib/core.hpp"
#include "tests/unit/agentlib/support.hpp"

using namespace agent_test;

namespace {

const TaskKey executor_key = key_of("e");

Timestamp second(int s) {
  return {.now = Time(std::chrono::seconds(s)), .wall = WallTime(1000000ms + 1000ms * s)};
}

TaskSpec executor_spec() {
  TaskSpec spec = shell_task("e", "run");
  spec.settings.is_executor = true;
  spec.command.environment = {{"PLACE", "${agent.sandbox}/x on ${agent.id}"}};
  return spec;
}

TaskSpec spec_in_executor(const std::string& id) {
  TaskSpec spec = shell_task(id, "true");
  spec.settings.executor = "e";
  return spec;
}

wire::ExecutorUpdate update_of(const std::string& id, const std::string& task, TaskState state) {
  return {.id = id, .status = {.task = TaskId(task), .state = state, .data = Bytes("d" + id)}};
}

// The tasks of an agent, with the effects of the last call.
struct TasksWorld {
  explicit TasksWorld(std::vector<TaskRow> recovered = {})
      : tasks(AgentId("agent-1"), features(), std::move(recovered), "/agent") {}

  static std::vector<AgentFeature> features() {
    return {{"executor"}, {"is_executor"}, {"restart"}};
  }

  void clear() {
    effects = {};
    told.clear();
  }
  void runs(int s, const TaskSpec& spec) {
    clear();
    tasks.on(second(s), run_task(spec), effects, told);
  }
  void starts(int s) {
    clear();
    tasks.on_started(second(s), executor_key, effects, told);
  }
  void subscribes(int s, std::vector<std::string> known = {},
                  std::vector<wire::ExecutorUpdate> updates = {}) {
    clear();
    wire::SubscribeExecutor request{
        .framework = framework, .executor = executor_key.task, .updates = std::move(updates)};
    for (const std::string& task : known) request.tasks.emplace_back(task);
    link = ExecutorLinkId(link.value() + 1);
    REQUIRE(tasks.subscribe(second(s), link, request, {.hostname = "host"}, effects, told));
  }
  void updates(int s, const wire::ExecutorUpdate& update) {
    clear();
    REQUIRE(tasks.update(second(s), executor_key, update, effects, told));
  }
  void waits(int s) {
    clear();
    tasks.on_time(second(s), effects, told);
  }
  void kills(int s, const std::string& task) {
    clear();
    tasks.on(second(s), wire::KillAgentTask{framework, TaskId(task)}, effects, told);
  }

  // The events that the executor gets because of the last call.
  std::vector<ExecutorEvent> events() const {
    std::vector<ExecutorEvent> events;
    for (const Action& action : effects.then) {
      const auto* event = std::get_if<ToExecutor>(&action);
      if (event == nullptr) continue;
      CHECK(event->link == link);
      events.push_back(event->event);
    }
    return events;
  }
  TaskStatus status(const std::string& task) const { return tasks.find(key_of(task))->status; }
  std::vector<TaskRow> rows() const {
    std::vector<TaskRow> rows;
    for (const wire::AgentTask& task : tasks.known()) {
      rows.push_back(*tasks.find({task.framework, task.status.task}));
    }
    return rows;
  }

  Tasks tasks;
  ExecutorLinkId link;
  Effects effects;
  Tasks::Told told;
};

ExecutorEvent launch_of(const std::string& task) {
  return wire::LaunchInExecutor{TaskId(task), wire::encode(spec_in_executor(task))};
}

}  // namespace

TEST_CASE("a task waits for its executor's subscription, and has no process",
          "[agentlib][executor]") {
  TasksWorld world;
  world.runs(1, executor_spec());
  world.runs(2, spec_in_executor("t"));
  CHECK(world.effects.then.empty());
  CHECK(world.status("t").state == TaskState::starting);
  world.starts(3);

  world.subscribes(4);

  const std::vector<ExecutorEvent> events = world.events();
  REQUIRE(events.size() == 2);
  CHECK(std::get<wire::ExecutorSubscribed>(events[0]).hostname == "host");
  CHECK(events[1] == launch_of("t"));
  world.runs(5, spec_in_executor("later"));
  CHECK(world.events() == std::vector{launch_of("later")});
}

TEST_CASE("an executor's environment gets what only the agent knows", "[agentlib][executor]") {
  TasksWorld world;
  world.runs(1, executor_spec());
  const auto spec = wire::decode_task_spec(world.tasks.find(executor_key)->spec.view());
  CHECK(spec->command.environment.at("PLACE") == "/agent/tasks/framework-1/e/sandbox/x on agent-1");

  TaskSpec other = executor_spec();
  other.id = TaskId("other");
  other.command.environment["ADDRESS"] = "${agent.http}";
  world.runs(2, other);
  CHECK(world.status("other").state == TaskState::dropped);
  CHECK(world.status("other").message ==
        "its variable ADDRESS refers to ${agent.http}, which this agent does not know");
}

TEST_CASE("an executor hears that an update is stored after it was written",
          "[agentlib][executor]") {
  TasksWorld world;
  world.runs(1, executor_spec());
  world.starts(1);
  world.subscribes(2);
  world.runs(3, spec_in_executor("t"));

  world.updates(4, update_of("u1", "t", TaskState::running));

  REQUIRE(world.effects.changes.size() == 1);
  const TaskRow& row = std::get<PutTask>(world.effects.changes[0]).row;
  CHECK(row.executor_update == "u1");
  CHECK(row.status.state == TaskState::running);
  CHECK(row.status.data == Bytes("du1"));
  CHECK(row.status.sequence == 2);
  CHECK(world.events() ==
        std::vector<ExecutorEvent>{wire::ExecutorUpdateStored{TaskId("t"), "u1"}});

  // A repeated one changes nothing.
  world.updates(5, update_of("u1", "t", TaskState::running));
  CHECK(world.effects.changes.empty());
  CHECK(world.told.empty());
  CHECK(world.events().size() == 1);
}

TEST_CASE("after a restart of the agent, both sides find out what the other has missed",
          "[agentlib][executor]") {
  TasksWorld before;
  before.runs(1, executor_spec());
  before.starts(1);
  before.subscribes(2);
  for (const char* task : {"reported", "named", "lost", "doomed"}) {
    before.runs(3, spec_in_executor(task));
  }
  before.updates(4, update_of("u1", "reported", TaskState::running));
  before.updates(4, update_of("u2", "reported", TaskState::running));
  before.kills(5, "doomed");

  TasksWorld after(before.rows());
  Effects ignored;
  after.tasks.resume_kills(second(10).now, ignored);
  after.starts(10);
  after.subscribes(11, {"named"},
                   {update_of("u1", "reported", TaskState::running),
                    update_of("u2", "reported", TaskState::running),
                    update_of("u3", "reported", TaskState::finished)});

  CHECK(after.status("reported").state == TaskState::finished);
  CHECK(after.status("reported").sequence == before.status("reported").sequence + 1);
  CHECK(after.status("doomed").state == TaskState::killed);
  const std::vector<ExecutorEvent> events = after.events();
  CHECK(std::count(events.begin(), events.end(), launch_of("lost")) == 1);
  CHECK(std::count(events.begin(), events.end(), launch_of("named")) == 0);
  CHECK(events.back() == ExecutorEvent{wire::ExecutorUpdateStored{TaskId("reported"), "u3"}});
}

TEST_CASE("an executor that does not subscribe in time is killed, and its tasks fail",
          "[agentlib][executor]") {
  TasksWorld world;
  world.runs(1, executor_spec());
  world.runs(1, spec_in_executor("t"));
  world.starts(2);

  world.waits(61);
  CHECK(world.effects.then.empty());
  world.waits(62);
  CHECK(world.effects.then == std::vector<Action>{Terminate{executor_key}});

  world.tasks.on_ended(second(63), executor_key, {.exit = TaskExit{.signal = 15}}, world.effects,
                       world.told);
  CHECK(world.status("e").state == TaskState::failed);
  CHECK(world.status("t").state == TaskState::failed);
  CHECK(world.status("t").reason == "executor_timeout");
}

TEST_CASE("a task whose executor never comes is dropped", "[agentlib][executor]") {
  TasksWorld world;
  world.runs(1, spec_in_executor("t"));
  world.waits(5);
  CHECK(world.status("t").state == TaskState::starting);
  world.waits(6);
  CHECK(world.status("t").state == TaskState::dropped);
  CHECK(world.status("t").reason == "no_executor");

  world.runs(7, shell_task("e", "true"));
  world.runs(8, spec_in_executor("other"));
  CHECK(world.status("other").message ==
        "the task \"e\" is not an executor; set is_executor in its settings");
}

TEST_CASE("the last updates of an ended executor still count", "[agentlib][executor]") {
  TasksWorld world;
  world.runs(1, executor_spec());
  world.starts(1);
  world.subscribes(1);
  world.runs(2, spec_in_executor("done"));
  world.runs(2, spec_in_executor("open"));

  world.tasks.on_ended(second(3), executor_key, {.exit = TaskExit{}}, world.effects, world.told);
  CHECK(world.status("done").state == TaskState::starting);
  world.updates(3, update_of("u", "done", TaskState::finished));
  world.tasks.unsubscribe(second(3), world.link, world.effects, world.told);

  CHECK(world.status("done").state == TaskState::finished);
  CHECK(world.status("open").state == TaskState::failed);
  CHECK(world.status("open").reason == "executor_ended");
}

TEST_CASE("an executor's limits include those of its tasks", "[agentlib][executor]") {
  TasksWorld world;
  world.runs(1, executor_spec());
  world.starts(1);
  world.subscribes(1);

  world.runs(2, spec_in_executor("t"));

  const auto* limits = std::get_if<LimitExecutor>(&world.effects.then.front());
  REQUIRE(limits != nullptr);
  CHECK(limits->for_tasks == spec_in_executor("t").resources);
  world.updates(3, update_of("u", "t", TaskState::finished));
  // Memory is not taken away: the executor may not have freed it yet.
  const auto is_limit = [](const Action& action) {
    return std::holds_alternative<LimitExecutor>(action);
  };
  const auto reduced = std::find_if(world.effects.then.begin(), world.effects.then.end(), is_limit);
  REQUIRE(reduced != world.effects.then.end());
  CHECK(std::get<LimitExecutor>(*reduced).for_tasks == Resources::parse("mem:64").value());
}

TEST_CASE("tasks end with an executor that restarts, and later ones wait for it",
          "[agentlib][executor]") {
  TaskSpec restarting = executor_spec();
  restarting.settings.restart = {.restarts_max = 1, .delay = 0s};
  TasksWorld world;
  world.runs(1, restarting);
  world.starts(1);
  world.subscribes(1);
  world.runs(2, spec_in_executor("had"));
  world.tasks.on_ended(second(3), executor_key, {.exit = TaskExit{.code = 1}}, world.effects,
                       world.told);

  world.waits(3);
  CHECK(world.status("e").state == TaskState::running);
  CHECK(world.status("had").state == TaskState::failed);
  CHECK(world.status("had").reason == "executor_ended");
  world.runs(4, spec_in_executor("later"));
  CHECK(world.events().empty());

  world.starts(5);
  world.subscribes(6);
  CHECK(world.events().back() == launch_of("later"));
}

TEST_CASE("the tasks of an executor are lost in a shutdown, whatever it reports",
          "[agentlib][executor][shutdown]") {
  TasksWorld world;
  world.runs(1, executor_spec());
  world.starts(1);
  world.subscribes(2);
  world.runs(3, spec_in_executor("reported"));
  world.runs(3, spec_in_executor("silent"));

  world.tasks.shut_down(second(4), world.effects, world.told);
  CHECK(world.status("silent").ready == false);
  world.updates(5, update_of("u1", "reported", TaskState::finished));
  world.tasks.on_ended(second(6), executor_key, {.exit = TaskExit{}}, world.effects, world.told);
  world.waits(600);

  for (const char* task : {"e", "reported", "silent"}) {
    CAPTURE(task);
    CHECK(world.status(task).state == TaskState::lost);
    CHECK(world.status(task).reason == "machine_restarted");
  }
}
