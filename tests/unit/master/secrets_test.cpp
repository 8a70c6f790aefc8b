// Tests how tasks get secrets, and what masters store of agents and frameworks.
#include "tests/unit/master/world.hpp"

namespace cluster::master::test {
namespace {

using Catch::Contains;

// Stores values in plain text.
class OpenBox final : public SecretBox {
 public:
  Result<SealedValue> seal(std::string_view, ByteView value) override {
    return SealedValue{.key = "k", .data = Bytes(value)};
  }
  Result<Bytes> open(std::string_view, const SealedValue& sealed) override { return sealed.data; }
};

class SecretWorld : public World {
 public:
  SecretWorld() {
    options.secrets = std::make_shared<OpenBox>();
    lead();
    store("token", "hunter2");
  }
  void store(const char* name, const char* value) {
    apply(SetSecret{.secret = {.name = name, .value = {.key = "k", .data = Bytes(value)}}});
  }
  SessionId secret_agent(std::vector<wire::AgentTask> tasks = {}, bool is_private = true) {
    const SessionId session(++last_session);
    open_sessions.insert(session);
    core->opened(at, session, Lane::agent, {.is_private = is_private});
    auto request = description("a", "cpus:4;mem:1000");
    request.features = {{.name = "secrets"}, {.name = "secrets.file"}};
    request.tasks = std::move(tasks);
    agent_says(session, request);
    apply_all();
    return session;
  }
  static TaskSpec user_of(const char* secret) {
    TaskSpec spec = task_spec("t");
    spec.settings.secrets = {{.name = secret, .variable = "A"}, {.name = secret, .file = "/a"}};
    return spec;
  }
  // Launches a task and returns the update that refuses it, or none.
  std::optional<TaskStatus> launch(const char* secret) {
    const SessionId session = framework();
    accept(session, offers(session).at(0).id, {user_of(secret)});
    apply_all();
    const auto updates = heard<wire::Update>(session);
    if (updates.empty()) return std::nullopt;
    return updates[0].status;
  }
};

const std::vector<wire::TaskSecret> token = {{.name = "token", .value = Bytes("hunter2")}};

}  // namespace

TEST_CASE("a task gets the values of its secrets, again after each registration of its agent",
          "[master][secrets]") {
  SecretWorld world;
  SessionId agent = world.secret_agent();
  CHECK_FALSE(world.launch("token"));
  CHECK(world.heard<wire::RunTask>(agent).at(0).secrets == token);

  world.hang_up(agent);
  const wire::AgentTask running{FrameworkId("f"), World::status("t", TaskState::running, 2)};
  agent = world.secret_agent({running});
  CHECK(world.heard<wire::RunTask>(agent).at(0).secrets == token);
  // A running task keeps the value that was removed since.
  world.apply(RemoveSecret{"token"});
  world.hang_up(agent);
  agent = world.secret_agent({running});
  CHECK(world.heard<wire::RunTask>(agent).empty());
  CHECK(world.proposed.empty());
}

TEST_CASE("a task is refused if its secret is unknown, or could be read on its way",
          "[master][secrets]") {
  SecretWorld world;
  SECTION("unknown") {
    world.secret_agent();
    const auto refused = world.launch("other");
    REQUIRE(refused);
    CHECK(refused->state == TaskState::error);
    CHECK_THAT(refused->message, Contains("cluster secrets set other"));
  }
  SECTION("plain text between two machines") {
    world.secret_agent({}, false);
    const auto refused = world.launch("token");
    REQUIRE(refused);
    CHECK_THAT(refused->message, Contains("need TLS"));
  }
  SECTION("no key") {
    world.options.secrets = nullptr;
    world.lead();
    world.secret_agent();
    const auto refused = world.launch("token");
    REQUIRE(refused);
    CHECK_THAT(refused->message, Contains("--secrets-key"));
  }
}

TEST_CASE("a task whose secret is removed before its agent knows it is dropped",
          "[master][secrets]") {
  SecretWorld world;
  const SessionId agent = world.secret_agent();
  const SessionId framework = world.framework();
  world.accept(framework, world.offers(framework).at(0).id, {SecretWorld::user_of("token")});
  world.apply(RemoveSecret{"token"});
  world.apply_all();
  CHECK(world.heard<wire::RunTask>(agent).empty());
  const auto updates = world.heard<wire::Update>(framework);
  REQUIRE(updates.size() == 1);
  CHECK(updates[0].status.state == TaskState::dropped);
  CHECK(updates[0].status.reason == "no_secret");
}

TEST_CASE("what agents and frameworks say of themselves is stored", "[master][format]") {
  World world;
  const SessionId agent = world.open(Lane::agent);
  auto request = world.description("a", "cpus:4;mem:1000");
  request.attributes = {{"rack", "a7"}};
  world.agent_says(agent, request);
  const SessionId framework = world.open(Lane::scheduler);
  world.scheduler_says(framework, wire::Subscribe{.framework = FrameworkId("f"),
                                                  .name = "test",
                                                  .failover_timeout = 1min,
                                                  .info = Bytes("info")});
  world.apply_all();
  CHECK(world.heard<wire::AgentRegistered>(agent).size() == 1);
  CHECK(world.heard<wire::Subscribed>(framework).size() == 1);
  CHECK(world.state.find(AgentId("a"))->attributes == request.attributes);
  CHECK(world.state.find(FrameworkId("f"))->info == Bytes("info"));
  CHECK(world.is_open(agent));
  CHECK(world.offers(framework).at(0).attributes == request.attributes);
}

TEST_CASE("a framework gets the data of a last status", "[master][format]") {
  World world;
  world.lead();
  auto [agent, framework] = world.running();
  TaskStatus status = World::status("t", TaskState::finished, 2);
  status.data = Bytes("result");
  world.agent_says(agent, wire::AgentUpdate{FrameworkId("f"), status});
  world.apply_all();
  const auto updates = world.heard<wire::Update>(framework);
  REQUIRE(updates.size() == 1);
  CHECK(updates[0].status.data == Bytes("result"));
}

TEST_CASE("a task has not finished if the data of its last status cannot be delivered",
          "[master][limits]") {
  World world;
  world.options.limits.status_data_max = 4;
  world.lead();
  auto [agent, framework] = world.running();
  const std::string data = GENERATE("four", "fives");
  TaskStatus status = World::status("t", TaskState::finished, 2);
  status.data = Bytes(ByteView(data));
  world.agent_says(agent, wire::AgentUpdate{FrameworkId("f"), status});
  world.apply_all();
  const auto updates = world.heard<wire::Update>(framework);
  REQUIRE(updates.size() == 1);
  CHECK(updates[0].status.data == Bytes(data == "four" ? "four" : ""));
  CHECK(updates[0].status.message.empty() == (data == "four"));
  CHECK(updates[0].status.state == (data == "four" ? TaskState::finished : TaskState::failed));
}

TEST_CASE("the largest data that an executor may report reaches the framework",
          "[master][limits]") {
  World world;
  world.lead();
  auto [agent, framework] = world.running();
  TaskStatus status = World::status("t", TaskState::finished, 2);
  status.data = Bytes(std::string(960 << 10, 'r'));
  world.agent_says(agent, wire::AgentUpdate{FrameworkId("f"), status});
  world.apply_all();
  const auto updates = world.heard<wire::Update>(framework);
  REQUIRE(updates.size() == 1);
  CHECK(updates[0].status.state == TaskState::finished);
  CHECK(updates[0].status.data.size() == status.data.size());
}

}  // namespace cluster::master::test
