// Tests the client's messages to and from its agent.
#include "agentlib/executor_client/core.hpp"

#include "api/wire/spec_codec.hpp"
#include "tests/catch.hpp"

using namespace cluster;
using namespace cluster::executor;
using namespace std::chrono_literals;

namespace {

// An executor with its clock, and its effects since the last check.
struct Client {
  Client() : core(FrameworkId("f"), TaskId("e"), now, Logger(), {.agent_timeout = 60s}) {}

  Effects done() { return std::exchange(effects, {}); }
  void hears(wire::ExecutorSocketMessage message) { core.on_message(now, message, effects); }
  void waits() {
    now = core.deadline();
    core.on_time(now, effects);
  }
  void subscribes() {
    waits();
    core.on_open(now, effects);
    hears(wire::ExecutorSubscribed{.agent = AgentId("a"), .hostname = "host", .spec = {}});
  }
  void launches(const std::string& id) {
    TaskSpec spec;
    spec.id = TaskId(id);
    hears(wire::LaunchInExecutor{spec.id, wire::encode(spec)});
  }
  void says(const std::string& id, TaskState state) {
    core.update({.task = TaskId(id), .state = state}, effects);
  }

  Time now = Time{} + 100s;
  Effects effects;
  Core core;
};

wire::ExecutorUpdate update(const std::string& id, const std::string& task, TaskState state) {
  return {.id = id, .status = {.task = TaskId(task), .state = state}};
}

}  // namespace

TEST_CASE("an executor that lost its agent names its tasks and what was not stored",
          "[executor][core]") {
  Client client;
  client.subscribes();
  client.launches("one");
  client.launches("two");
  client.says("one", TaskState::running);
  client.says("one", TaskState::finished);
  client.says("two", TaskState::running);
  client.hears(wire::ExecutorUpdateStored{TaskId("one"), "1"});
  client.done();

  client.core.on_close(client.now, Error{Errc::unreachable, "gone"}, client.effects);
  client.waits();
  client.core.on_open(client.now, client.effects);

  CHECK(client.done() ==
        Effects{Dial{}, Send{wire::SubscribeExecutor{
                            .framework = FrameworkId("f"),
                            .executor = TaskId("e"),
                            .tasks = {TaskId("two")},
                            .updates = {update("2", "one", TaskState::finished),
                                        update("3", "two", TaskState::running)}}}});
}

TEST_CASE("an update that is made while the executor subscribes is sent after the response",
          "[executor][core]") {
  Client client;
  client.subscribes();
  client.launches("one");
  client.says("one", TaskState::running);
  client.core.on_close(client.now, Error{Errc::unreachable, "gone"}, client.effects);
  client.waits();
  client.core.on_open(client.now, client.effects);
  client.done();

  client.says("one", TaskState::finished);
  CHECK(client.done().empty());
  client.hears(wire::ExecutorSubscribed{.agent = AgentId("a"), .hostname = "host", .spec = {}});

  CHECK(client.done() == Effects{Send{update("2", "one", TaskState::finished)}});
}

TEST_CASE("an executor that is told to end does so when its tasks' ends are stored",
          "[executor][core]") {
  Client client;
  client.subscribes();
  client.launches("one");
  client.done();

  client.hears(wire::ShutDownExecutor{3s});
  CHECK(client.done() == Effects{Tell{TellShutdown{3s}}, Tell{TellKill{TaskId("one"), 3s}}});

  client.says("one", TaskState::killed);
  CHECK(client.done() == Effects{Send{update("1", "one", TaskState::killed)}});

  client.hears(wire::ExecutorUpdateStored{TaskId("one"), "1"});
  CHECK(client.done() == Effects{Tell{TellEnded{}}});
}

TEST_CASE("an executor ends its tasks if its agent does not know it or stays away",
          "[executor][core]") {
  Client client;
  client.subscribes();
  client.launches("one");
  client.done();

  const Error gone{Errc::closed, "the executor has ended"};
  SECTION("the agent does not know it") { client.hears(wire::ExecutorRefused{gone}); }
  SECTION("there is no agent") {
    client.core.on_close(client.now, gone, client.effects);
    while (!client.core.is_over()) client.waits();
  }

  const Effects effects = client.done();
  CHECK(std::get<Tell>(effects.back()) == Tell{TellKill{TaskId("one"), 5s}});
  client.says("one", TaskState::killed);
  CHECK(std::holds_alternative<TellEnded>(std::get<Tell>(client.done().back())));
}
