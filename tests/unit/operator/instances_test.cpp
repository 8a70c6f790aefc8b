// Tests which instances clients find, and when they hear of changes.
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "master/operator/changes/instance_waits.hpp"
#include "tests/unit/services/world.hpp"

namespace cluster::operators {
namespace {

using namespace std::chrono_literals;
using services::ServiceWorld;
using Names = std::map<std::string, int>;

// Services on a real state, and the clients that ask for their instances.
struct InstanceWorld : ServiceWorld {
  InstanceWorld() { waits.emplace(state, now - 1min); }

  InstanceSources sources() {
    return {.state = state,
            .status_of = [this](const TaskRecord& task) { return status_of(task); },
            .has_reported = [this](const AgentId& agent) { return !silent.contains(agent); },
            .address_of = [this](const AgentRecord& agent) { return net + agent.id.value(); }};
  }
  std::vector<wire::InstanceRow> list(
      const std::string& service = {},
      const registry::CallerRights& rights = registry::CallerRights::everything()) {
    return list_instances(sources(), {.service = service}, rights).rows.rows;
  }
  // Counts the instances by name.
  Names names() {
    Names count;
    for (const wire::InstanceRow& row : list()) ++count[row.service];
    return count;
  }

  void ask(std::string service, std::string cursor, Duration wait) {
    waits->on(now, {.body = wire::GetInstances{std::move(service), std::move(cursor), wait}},
              [this](wire::AdminBody body) { replies.push_back(std::move(body)); });
    answer();
  }
  void answer() {
    for (const InstanceAnswer& one : waits->answer_due(now, sources())) {
      for (const Reply& reply : one.replies) reply(one.rows);
    }
  }
  void pass(Duration time) {
    now += time;
    answer();
  }
  // Returns the answer since the last call, if there was one.
  std::optional<wire::InstanceRows> answered() {
    const auto all = std::exchange(replies, {});
    REQUIRE(all.size() <= 1);
    if (all.empty()) return std::nullopt;
    return all.front().get<wire::InstanceRows>();
  }

  JobSpec plain_job(const std::string& id, const std::string& name) {
    JobSpec spec = job(name, "run", 1);
    spec.id = JobId(id);
    return spec;
  }

  std::optional<InstanceWaits> waits;
  std::vector<wire::AdminBody> replies;
  std::string net = "10.0.0.";  // The addresses of agents begin with it.
};

TEST_CASE("an instance has the address of its machine and the ports that lead to it",
          "[operator][instances]") {
  InstanceWorld world;
  JobSpec spec = world.plain_job("db-1a2b", "db");
  StageSpec& stage = spec.stages.front();
  stage.settings.network.ports = {{.name = "sql"}, {.name = "sync", .protocol = "udp"}};
  stage.settings.checks = {{.kind = CheckKind::tcp}};
  world.apply(SubmitJob{.job = spec, .at = world.wall});
  world.apply(LaunchTask{{.key = {jobs_framework(), TaskId("t")},
                          .agent = AgentId("a1"),
                          .resources = Resources::parse("ports:[31000-31000,31005-31006]").value(),
                          .job = JobRef{spec.id, 0, 0, 1},
                          .launched_at = world.wall}});
  CHECK(world.list().empty());  // It has not started.

  world.running[TaskId("t")] = {};
  const auto rows = world.list("db");
  REQUIRE(rows.size() == 1);
  CHECK(rows[0].service == "db");
  CHECK(rows[0].address == "10.0.0.a1");
  CHECK(rows[0].ports == std::vector<wire::InstancePort>{{.name = "sql", .port = 31000},
                                                         {"sync", 31005, "udp"},
                                                         {.port = 31006}});
  CHECK_FALSE(rows[0].is_ready);  // Its check has not succeeded yet.

  world.apply(KillTask{{jobs_framework(), TaskId("t")}});
  CHECK(world.list().empty());
}

TEST_CASE("instances of an ordered service are listed with their numbers",
          "[operator][instances]") {
  InstanceWorld world;
  JobSpec spec = world.job("kafka", "run", 2);
  REQUIRE(world.deploy(spec).empty());
  spec = world.job("zookeeper", "run", 2);
  spec.stages.front().settings.ordered = true;
  REQUIRE(world.deploy(spec).empty());
  world.run(30);
  std::set<std::string> names;
  for (const wire::InstanceRow& row : world.list()) names.insert(row.own_name());
  CHECK(names == std::set<std::string>{"", "zookeeper-0.zookeeper", "zookeeper-1.zookeeper"});
}

TEST_CASE("the parts of a list have each instance once, and visit no waiting job",
          "[operator][instances][costs]") {
  InstanceWorld world;
  world.deploy(world.job("web", "run", 2));
  world.apply(SubmitJob{.job = world.plain_job("db-1a2b", "db"), .at = world.wall});
  world.run(20);
  for (int i = 0; i < 200; ++i) {
    JobSpec job = world.plain_job("queued" + std::to_string(i), "queued");
    job.kind = JobKind::batch;
    world.apply(SubmitJob{.job = job, .at = world.wall});
  }
  REQUIRE(world.state.jobs().size() == 202);
  world.list("web");  // This builds the index.
  const std::uint64_t before = StateReadCounts::of_this_thread().rows;

  Names names;
  for (wire::GetInstances get{.parts = 3}; get.part < get.parts; ++get.part) {
    const auto part = list_instances(world.sources(), get, registry::CallerRights::everything());
    for (const wire::InstanceRow& row : part.rows.rows) ++names[row.service];
  }

  CHECK(names == Names{{"web", 2}, {"db", 1}});
  CHECK(StateReadCounts::of_this_thread().rows - before < 100);
}

TEST_CASE("nobody can add instances to the service of somebody else", "[operator][instances]") {
  InstanceWorld world;
  world.deploy(world.job("web", "run", 2));
  world.apply(SubmitJob{.job = world.plain_job("web-1a2b", "web"), .at = world.wall});
  world.apply(SubmitJob{.job = world.plain_job("mine-1a2b", "db"), .at = world.wall});
  world.apply(SubmitJob{.job = world.plain_job("db-1a2b", "db"), .at = world.wall});
  world.run(20);
  CHECK(world.names() == Names{{"web", 2}, {"web-1a2b", 1}, {"mine-1a2b", 1}, {"db", 1}});
}

TEST_CASE("an instance that is not wanted any more is missing while it still runs",
          "[operator][instances]") {
  InstanceWorld world;
  world.deploy(world.job("web", "run", 3));
  world.run(20);
  const JobId job("web.1");
  world.apply(SetInstances{
      .job = job, .ranges = {{.first = 0, .count = 1, .is_wanted = false}}, .at = world.wall});
  CHECK(world.state.find(job)->tasks[0][0].state == JobTask::State::launched);
  CHECK(world.names() == Names{{"web", 2}});
}

TEST_CASE("a new version of a blue/green deployment has a name of its own until it serves",
          "[operator][instances]") {
  InstanceWorld world;
  ServiceSettings settings;
  settings.deployment = {.kind = DeploymentKind::blue_green, .is_manual = true};
  world.deploy(world.job("web", "one", 2), settings);
  world.run(30);
  CHECK(world.names() == Names{{"web", 2}});
  world.deploy(world.job("web", "two", 2), settings);
  world.run(30);
  CHECK(world.names() == Names{{"web", 2}, {"web-next", 2}});
  for (const wire::InstanceRow& row : world.list("web")) CHECK(row.version == 1);
  for (const wire::InstanceRow& row : world.list("web-next")) CHECK(row.version == 2);

  const bool is_promoted = GENERATE(true, false);
  const auto action = is_promoted ? wire::ServiceAction::promote : wire::ServiceAction::cancel;
  REQUIRE(world.change("web", action).empty());
  std::set<std::uint32_t> versions;
  for (int i = 0; i < 30; ++i) {
    world.step();
    CHECK(world.names()["web"] >= 2);
    for (const wire::InstanceRow& row : world.list("web")) versions.insert(row.version);
  }
  CHECK(world.names() == Names{{"web", 2}});
  CHECK(versions.contains(2) == is_promoted);
}

TEST_CASE("a client hears of a change once it has happened", "[operator][instances]") {
  InstanceWorld world;
  world.deploy(world.job("web", "run", 2));
  world.deploy(world.job("other", "run", 1));
  world.run(20);
  world.ask("web", "", 30s);
  const auto first = world.answered();
  REQUIRE(first);
  CHECK(first->rows.size() == 2);

  world.ask("web", first->cursor, 30s);
  CHECK_FALSE(world.answered());
  CHECK(world.waits->deadline() == world.now + 30s);
  world.waits->on(world.apply(StopJob{.job = JobId("other.1"), .at = world.wall}));
  CHECK(world.waits->deadline() == world.now + 30s);  // It concerns another service.

  world.waits->on(world.apply(SetInstances{.job = JobId("web.1"),
                                           .ranges = {{.first = 0, .count = 1, .is_wanted = false}},
                                           .at = world.wall}));
  world.pass(50ms);
  const auto second = world.answered();
  REQUIRE(second);
  CHECK(second->rows.size() == 1);

  // Without a change, the answer comes when the time is over.
  world.ask("web", second->cursor, 1s);
  world.pass(999ms);
  CHECK_FALSE(world.answered());
  world.pass(1ms);
  CHECK(world.answered() == second);
}

TEST_CASE("frequent requests do not delay a client that waits for a change",
          "[operator][instances]") {
  InstanceWorld world;
  world.deploy(world.job("web", "run", 2));
  world.run(20);
  world.ask("web", "", 0s);
  world.ask("web", world.answered()->cursor, 30s);
  world.waits->on(world.apply(StopJob{.job = JobId("web.1"), .at = world.wall}));

  for (int i = 0; i < 5; ++i) {
    world.waits->on(world.now, {.body = wire::GetInstances{}}, [](const wire::AdminBody&) {});
    world.pass(10ms);
  }

  CHECK(world.answered());
}

TEST_CASE("a new leader answers when agents have reported their tasks, or after a while",
          "[operator][instances]") {
  InstanceWorld world;
  world.deploy(world.job("web", "run", 2));
  world.run(20);
  world.ask("web", "", 0s);
  const std::string cursor = world.answered()->cursor;

  const auto reported = std::exchange(world.running, {});
  for (const auto& [task, process] : reported) world.silent.insert(process.agent);
  world.waits.emplace(world.state, world.now);
  world.ask("web", cursor, 30s);
  world.pass(5s);
  CHECK_FALSE(world.answered());
  const auto report = [&](const TaskId& task) {
    world.running[task] = reported.at(task);
    world.silent.erase(reported.at(task).agent);
    world.waits->on_report({jobs_framework(), task});
  };
  SECTION("all agents return") {
    for (const auto& [task, process] : reported) report(task);
    world.pass(1s);
    CHECK_FALSE(world.answered());  // Nothing has changed for this client.
    CHECK(world.waits->waiting() == 1);
  }
  SECTION("an agent stays away, and a task of the other one has ended") {
    const TaskId ended = reported.begin()->first;
    report(ended);
    world.end(ended, TaskState::failed);
    world.pass(2s);
    CHECK_FALSE(world.answered());
    world.pass(1s);
    const auto rows = world.answered()->rows;
    REQUIRE(rows.size() == 1);
    CHECK(rows[0].task == reported.rbegin()->first.value());
  }
}

TEST_CASE("nobody hears that a service has no instances while its agents have not reported",
          "[operator][instances]") {
  InstanceWorld world;
  world.deploy(world.job("web", "run", 3));
  world.run(20);
  const auto before = world.list();
  for (const auto& [task, process] : std::exchange(world.running, {})) {
    world.silent.insert(process.agent);
  }
  world.waits.emplace(world.state, world.now);
  world.ask("", "", 0s);
  world.pass(1900ms);
  CHECK_FALSE(world.answered());
  world.pass(100ms);
  CHECK(world.answered()->rows == before);

  // The masters give up the agents, and with them their tasks.
  for (const AgentId& agent : world.silent) world.lose(agent.value());
  world.ask("", "", 0s);
  CHECK(world.answered()->rows.empty());
}

TEST_CASE("a new leader lists an instance that goes on while its agent is unreachable",
          "[operator][instances]") {
  InstanceWorld world;
  const JobSpec spec = world.plain_job("db-1a2b", "db");
  world.apply(SubmitJob{.job = spec, .at = world.wall});
  TaskRecord task{.key = {jobs_framework(), TaskId("t")},
                  .agent = AgentId("a1"),
                  .resources = Resources::parse("ports:[31000-31000]").value(),
                  .job = JobRef{spec.id, 0, 0, 1},
                  .launched_at = world.wall};
  task.details = TaskDetails{.unreachable_max = 1h};
  world.apply(LaunchTask{task});
  world.silent.insert(task.agent);
  world.lose("a1");

  const auto rows = world.list("db");
  REQUIRE(rows.size() == 1);
  CHECK(rows[0].is_ready);
  world.waits.emplace(world.state, world.now);
  world.ask("db", "", 0s);
  CHECK(world.answered()->rows == rows);  // At once, because the agent is not expected.
}

TEST_CASE("an agent that asks for changes gets only those", "[operator][instances]") {
  InstanceWorld world;
  const auto with_port = [&](const std::string& name, std::uint32_t count) {
    JobSpec spec = world.job(name, "run", count);
    spec.stages.front().settings.network.ports = {{.name = "http", .service_port = 80}};
    return spec;
  };
  world.deploy(with_port("web", 2));
  world.deploy(with_port("db", 1));
  world.deploy(world.job("hidden", "run", 1));  // It has no port at the address of a service.
  world.run(30);
  const auto ask = [&](const std::string& cursor) {
    world.waits->on(
        world.now,
        {.body =
             wire::GetInstances{.cursor = cursor, .wait = 30s, .addressed = true, .changes = true},
         .caller = {.name = "agent:a1"}},
        [&](wire::AdminBody body) { world.replies.push_back(std::move(body)); });
    world.answer();
  };
  ask("");
  const auto first = world.answered();
  REQUIRE(first);
  CHECK_FALSE(first->is_change);
  CHECK(first->rows.size() == 3);
  CHECK(first->rows.front().network == "host");

  ask(first->cursor);
  CHECK_FALSE(world.answered());
  world.waits->on(world.apply(SetInstances{.job = JobId("web.1"),
                                           .ranges = {{.first = 0, .count = 1, .is_wanted = false}},
                                           .at = world.wall}));
  world.pass(50ms);
  const auto second = world.answered();
  REQUIRE(second);
  CHECK(second->is_change);
  CHECK(second->changed == std::vector<std::string>{"web"});
  CHECK(second->rows.size() == 1);

  // One that missed both changes gets them together.
  world.waits->on(world.apply(StopJob{.job = JobId("db.1"), .at = world.wall}));
  world.pass(50ms);
  ask(first->cursor);
  const auto both = world.answered();
  REQUIRE(both);
  CHECK(both->changed == std::vector<std::string>{"web", "db"});
  CHECK(both->rows == second->rows);

  // The machines have got other addresses, and the agents connect again.
  world.net = "10.0.1.";
  const auto connect = [&] {
    for (const char* agent : {"a0", "a1", "a2", "a3"}) world.waits->on_connection(AgentId(agent));
  };
  connect();
  ask(both->cursor);
  const auto moved = world.answered();
  REQUIRE(moved);
  REQUIRE(moved->rows.size() == 1);
  CHECK(moved->rows[0].address.starts_with("10.0.1."));

  // Another leader has the same list, and tells only what changes then.
  world.waits.emplace(world.state, world.now - 1min, InstanceLimits(), 2);
  ask(moved->cursor);
  CHECK_FALSE(world.answered());
  world.net = "10.0.2.";
  connect();
  world.pass(30s);
  const auto later = world.answered();
  REQUIRE(later);
  CHECK(later->is_change);
  CHECK(later->changed == std::vector<std::string>{"web"});

  // The next one has another list than the client.
  world.waits.emplace(world.state, world.now - 1min, InstanceLimits(), 3);
  ask(moved->cursor);
  const auto again = world.answered();
  REQUIRE(again);
  CHECK_FALSE(again->is_change);
  CHECK(again->rows == later->rows);
}

TEST_CASE("callers find the services that they may see", "[operator][instances]") {
  InstanceWorld world;
  world.deploy(world.job("web", "run", 1));
  world.deploy(world.job("db", "run", 1));
  world.run(20);
  world.apply(SetGrant{{.principal = "admin", .rights = {"admin"}}});  // Somebody must have all.
  world.apply(SetGrant{{.principal = "zoe", .job = "web*", .rights = {"viewer"}}});
  const Caller zoe{.name = "zoe"};
  const auto rows = world.list("", registry::AccessControl(world.state).rights_of(zoe));
  REQUIRE(rows.size() == 1);
  CHECK(rows[0].service == "web");
}

TEST_CASE("routes are listed again only after changes of routed services",
          "[operator][instances]") {
  InstanceWorld world;
  JobSpec web = world.job("web", "run", 1);
  web.stages.front().resources = Resources::parse("cpus:1;ports:[31000-31000]").value();
  ServiceSettings settings;
  settings.expose = ExposeSettings{.path = "/shop"};
  REQUIRE(world.deploy(web, settings).empty());
  REQUIRE(world.deploy(world.job("db", "run", 1)).empty());
  world.run(20);
  const auto ask = [&](const std::string& cursor) {
    const wire::GetInstances get{.cursor = cursor, .wait = 30s, .exposed = true, .routes = true};
    world.waits->on(world.now, {.body = get},
                    [&](wire::AdminBody body) { world.replies.push_back(std::move(body)); });
    world.answer();
  };
  ask("");
  ask(world.answered().value().cursor);

  world.waits->on(world.apply(StopJob{.job = JobId("db.1"), .at = world.wall}));
  CHECK(world.waits->deadline() == world.now + 30s);

  const std::string name = document_of_service("web");
  world.waits->on(world.apply(RemoveDocument{name, world.state.documents().at(name).revision}));
  world.pass(50ms);
  CHECK(world.answered().value().exposed.empty());
}

TEST_CASE("an entrance hears which services are published, and how", "[operator][instances]") {
  InstanceWorld world;
  JobSpec web = world.job("web", "run", 1);
  web.stages.front().resources = Resources::parse("cpus:1;ports:[31000-31000]").value();
  ServiceSettings settings;
  settings.expose = ExposeSettings{.path = "/shop"};
  REQUIRE(world.deploy(web, settings).empty());
  REQUIRE(world.deploy(world.job("db", "run", 1)).empty());
  const auto list = [&] {
    return list_instances(world.sources(), {.exposed = true, .routes = true},
                          registry::CallerRights::everything())
        .rows;
  };
  REQUIRE(list().exposed.size() == 1);
  CHECK(list().exposed[0].service == "web");
  CHECK(list().exposed[0].expose == *settings.expose);
  CHECK(list().exposed[0].targets.empty());
  world.run(20);
  const auto before = list();
  REQUIRE(before.exposed.at(0).targets.size() == 1);
  CHECK(before.exposed[0].targets[0].port == 31000);

  // The instances go on when only these settings change.
  settings.expose->path = "/other";
  REQUIRE(world.deploy(web, settings).empty());
  CHECK(list().exposed.at(0).targets == before.exposed[0].targets);
  CHECK(list().exposed.front().expose.path == "/other");
  CHECK(list().cursor != before.cursor);

  settings.expose->port = "http";
  CHECK(world.deploy(web, settings).starts_with("expose needs a port of the service"));
  settings.expose.reset();
  REQUIRE(world.deploy(web, settings).empty());
  CHECK(list().exposed.empty());
  CHECK(list().rows.empty());
}

}  // namespace
}  // namespace cluster::operators
