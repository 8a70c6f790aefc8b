// Deployments, and operators' changes of them.
#include "master/controllers/services/core.hpp"

#include "tests/unit/services/world.hpp"

namespace cluster::services {
namespace {

using Action = wire::ServiceAction;
using Catch::Contains;
using std::chrono::seconds;

ServiceSettings canary() {
  ServiceSettings settings;
  settings.deployment.batches = {"1"};
  settings.deployment.is_manual = true;
  return settings;
}

// A service with one version that runs.
struct RunningService : ServiceWorld {
  explicit RunningService(std::uint32_t instances, const ServiceSettings& settings = {}) {
    REQUIRE(deploy(job("web", "one", instances), settings).empty());
    run(40);
    REQUIRE(service("web").current == 1);
    REQUIRE(ready("web") == instances);
  }
};

TEST_CASE("a new version replaces the old one without a gap") {
  RunningService world(5);
  REQUIRE(world.deploy(world.job("web", "slow", 5)).empty());
  for (int i = 0; i < 60; ++i) {
    world.step();
    CHECK(world.ready("web") >= 5);
  }
  CHECK(world.deployment("web") == DeploymentState::succeeded);
  CHECK(world.service("web").current == 2);
  CHECK(world.ready("web", 2) == 5);
  CHECK(world.ready("web", 1) == 0);

  REQUIRE(world.change("web", Action::rollback).empty());
  world.run(40);
  CHECK(world.service("web").current == 1);
  CHECK(world.ready("web", 1) == 5);
}

TEST_CASE("a version that fails is rolled back, and never lowers the number of ready instances") {
  const std::string bad = GENERATE("fail", "hang", "late");
  ServiceSettings settings;
  settings.deployment.deadline = seconds(3);
  settings.deployment.healthy_for = seconds(2);
  RunningService world(4, settings);
  REQUIRE(world.deploy(world.job("web", bad, 6), settings).empty());
  for (int i = 0; i < 150; ++i) {
    world.step();
    CHECK(world.ready("web") >= 4);
  }
  CHECK(world.deployment("web") == DeploymentState::rolled_back);
  CHECK_THAT(world.service("web").deployment->message,
             Contains(bad == "hang" ? "ready" : "failed"));
  CHECK(world.service("web").current == 1);
  CHECK(world.ready("web", 1) == 4);  // The old number, too.
  // The version that serves stays, although there may be an earlier one.
  CHECK_THAT(world.change("web", Action::rollback), Contains("rolled back already"));
}

TEST_CASE("an instance without health checks counts after some seconds, or one at first") {
  ServiceWorld world(1, {});
  world.deploy(world.job("web", "one", 1));
  world.run(8);
  CHECK(world.deployment("web") == DeploymentState::running);
  world.run(15);
  CHECK(world.deployment("web") == DeploymentState::succeeded);

  world.deploy(world.job("web", "two", 1));
  world.run(5);
  CHECK(world.core->counts("web").at(0).ready + world.core->counts("web").at(1).ready == 1);
  world.run(35);
  CHECK(world.deployment("web") == DeploymentState::running);
  world.run(30);
  CHECK(world.deployment("web") == DeploymentState::succeeded);
}

TEST_CASE("an instance that replaces one of the first version counts after some seconds") {
  ServiceWorld world(1, {});
  world.deploy(world.job("web", "one", 1));
  world.run(100);
  const JobRecord* job = world.state.find(JobId(world.service("web").versions.front().job));

  world.end(job->tasks.front().front().task, TaskState::killed);
  while (world.ready("web") == 0) world.step();

  world.run(30);
  CHECK(world.core->counts("web").at(0).ready == 0);
  world.run(30);
  CHECK(world.core->counts("web").at(0).ready == 1);
}

TEST_CASE("a new leader counts at once only the instances that have run for long enough") {
  ServiceWorld world(1, {});
  world.deploy(world.job("old", "one", 1));
  world.run(600);
  world.deploy(world.job("young", "one", 1));
  world.run(8);

  world.lead();
  world.step();

  CHECK(world.core->counts("old").at(0).ready == 1);
  CHECK(world.core->counts("young").at(0).ready == 0);
}

TEST_CASE("a canary waits for an operator") {
  RunningService world(4, canary());
  REQUIRE(world.deploy(world.job("web", "two", 4), canary()).empty());
  world.run(40);
  CHECK(world.deployment("web") == DeploymentState::waiting);
  CHECK(world.service("web").deployment->waits_for == DeploymentWait::promotion);
  CHECK(world.ready("web", 2) == 1);
  CHECK(world.ready("web", 1) == 3);
  world.lead();  // The next leader waits on.
  world.run(10);
  CHECK(world.ready("web", 2) == 1);

  const bool goes_on = GENERATE(true, false);
  REQUIRE(world.change("web", goes_on ? Action::promote : Action::cancel).empty());
  world.run(40);
  CHECK(world.service("web").current == (goes_on ? 2 : 1));
  CHECK(world.ready("web", goes_on ? 2 : 1) == 4);
  CHECK(world.ready("web") == 4);
}

TEST_CASE("a canary that fails while it waits is rolled back") {
  RunningService world(4, canary());
  ServiceSettings settings = canary();
  settings.deployment.failures_max = 2;
  REQUIRE(world.deploy(world.job("web", "late", 4), settings).empty());
  world.run(100);
  CHECK(world.deployment("web") == DeploymentState::rolled_back);
  CHECK(world.ready("web", 1) == 4);
}

TEST_CASE("a service is scaled at any time of a deployment") {
  RunningService world(4, canary());
  REQUIRE(world.deploy(world.job("web", "two", 4), canary()).empty());
  world.run(40);
  const bool is_paused = GENERATE(true, false);
  if (is_paused) REQUIRE(world.change("web", Action::pause).empty());

  REQUIRE(world.change("web", Action::scale, 9).empty());
  world.run(20);
  CHECK(world.ready("web", 1) == 8);
  CHECK(world.ready("web", 2) == 1);
  REQUIRE(world.change("web", Action::scale, 2).empty());
  world.run(20);
  CHECK(world.ready("web", 1) == 1);
  CHECK(world.ready("web", 2) == 1);

  if (is_paused) REQUIRE(world.change("web", Action::resume).empty());
  world.run(20);
  REQUIRE(world.change("web", Action::promote).empty());
  world.run(20);
  CHECK(world.deployment("web") == DeploymentState::succeeded);
  CHECK(world.ready("web", 2) == 2);
}

TEST_CASE("a paused deployment replaces no more instances") {
  RunningService world(6);
  ServiceSettings settings;
  settings.deployment.extra_max = 0;  // One after the other.
  REQUIRE(world.deploy(world.job("web", "slow", 6), settings).empty());
  world.run(15);
  REQUIRE(world.change("web", Action::pause).empty());
  world.run(40);
  const std::uint32_t replaced = world.ready("web", 2);
  CHECK(replaced > 0);
  CHECK(replaced < 6);
  CHECK(world.ready("web") == 6);
  world.run(40);
  CHECK(world.ready("web", 2) == replaced);
  REQUIRE(world.change("web", Action::resume).empty());
  world.run(200);
  CHECK(world.ready("web", 2) == 6);
}

TEST_CASE("blue and green exchange their places at once") {
  ServiceSettings settings;
  settings.deployment.kind = DeploymentKind::blue_green;
  settings.deployment.is_manual = true;
  RunningService world(3, settings);
  REQUIRE(world.deploy(world.job("web", "two", 3), settings).empty());
  world.run(40);
  CHECK(world.ready("web", 1) == 3);
  CHECK(world.ready("web", 2) == 3);
  CHECK(world.deployment("web") == DeploymentState::waiting);
  CHECK(hidden_version(world.service("web")) == 2);
  CHECK(world.service("web").current == 1);

  SECTION("the new version is promoted") {
    REQUIRE(world.change("web", Action::promote).empty());
    CHECK(hidden_version(world.service("web")) == 0);
    CHECK(world.service("web").current == 2);
    world.run(20);
    CHECK(world.deployment("web") == DeploymentState::succeeded);
    CHECK(world.ready("web", 1) == 0);
    CHECK(world.ready("web", 2) == 3);
  }
  SECTION("the new version is given up") {
    REQUIRE(world.change("web", Action::cancel).empty());
    world.run(20);
    CHECK(world.deployment("web") == DeploymentState::rolled_back);
    CHECK(world.ready("web", 1) == 3);
    CHECK(world.ready("web", 2) == 0);
  }
}

TEST_CASE("a new deployment keeps the instances that a restart has replaced already") {
  ServiceSettings settings;
  settings.deployment.kind = DeploymentKind::blue_green;
  settings.deployment.extra_max = 25;  // They are replaced one by one.
  ServiceWorld world;
  REQUIRE(world.deploy(world.job("web", "slow", 4), settings).empty());
  world.run(40);
  REQUIRE(world.ready("web", 1) == 4);
  REQUIRE(world.change("web", Action::restart).empty());
  while (world.ready("web", 2) < 2) world.step();
  if (GENERATE(false, true)) REQUIRE(world.change("web", Action::cancel).empty());
  REQUIRE(world.deploy(world.job("web", "two", 4), settings).empty());
  for (int i = 0; i < 100; ++i) {
    CHECK(world.ready("web") >= 4);
    world.step();
  }
  CHECK(world.ready("web", 3) == 4);
}

TEST_CASE("a new deployment replaces one that has not ended") {
  RunningService world(4, canary());
  REQUIRE(world.deploy(world.job("web", "two", 4), canary()).empty());
  world.run(40);
  REQUIRE(world.deploy(world.job("web", "three", 4)).empty());
  CHECK(world.service("web").versions[1].outcome == DeploymentState::cancelled);
  CHECK(world.service("web").deployment->from == 1);
  for (int i = 0; i < 40; ++i) {
    world.step();
    CHECK(world.ready("web") >= 4);
  }
  CHECK(world.ready("web", 3) == 4);
  // It goes back to a version that has served, not to the one that was given up.
  REQUIRE(world.change("web", Action::rollback).empty());
  world.run(40);
  CHECK(world.service("web").current == 1);
}

TEST_CASE("a failed deployment stays as it is if its settings say so") {
  ServiceSettings settings;
  settings.deployment.rollback = false;
  RunningService world(4, settings);
  settings.deployment.batches = {"50%"};
  REQUIRE(world.deploy(world.job("web", "fail", 4), settings).empty());
  world.run(40);
  CHECK(world.deployment("web") == DeploymentState::failed);
  CHECK(world.ready("web", 1) == 4);
  REQUIRE(world.change("web", Action::scale, 6).empty());
  world.run(20);
  CHECK(world.ready("web", 1) >= 4);
  REQUIRE(world.change("web", Action::rollback).empty());
  world.run(40);
  CHECK(world.deployment("web") == DeploymentState::succeeded);
  CHECK(world.ready("web", 1) == 6);
  CHECK(world.running.size() == 6);
}

TEST_CASE("a deployment can be ended without going back") {
  RunningService world(4, canary());
  REQUIRE(world.deploy(world.job("web", "two", 4), canary()).empty());
  world.run(40);
  CHECK_THAT(world.change("web", Action::cancel, 1), Contains("not being deployed"));
  REQUIRE(world.change("web", Action::cancel, 2).empty());
  world.run(40);
  CHECK(world.deployment("web") == DeploymentState::failed);
  CHECK(world.ready("web", 1) == 3);
  CHECK(world.ready("web", 2) == 1);
  REQUIRE(world.deploy(world.job("web", "three", 4)).empty());
  world.run(40);
  CHECK(world.ready("web", 3) == 4);
  CHECK(world.running.size() == 4);
}

TEST_CASE("services are scaled, restarted and removed") {
  RunningService world(2);
  world.change("web", Action::scale, 6);
  world.run(10);
  CHECK(world.ready("web") == 6);
  world.change("web", Action::scale, 0);
  world.run(10);
  CHECK(world.ready("web") == 0);
  world.change("web", Action::scale, 1);
  world.run(10);
  CHECK(world.ready("web") == 1);
  CHECK(world.service("web").decisions.size() == 3);
  REQUIRE(world.change("web", Action::restart).empty());
  world.run(40);
  CHECK(world.ready("web", 2) == 1);
  world.change("web", Action::remove);
  world.run(20);
  CHECK_FALSE(find_service(world.state, "web"));
  CHECK(world.running.empty());
  // A service with the same name gets other jobs.
  REQUIRE(world.deploy(world.job("web", "new", 0)).empty());
  world.run(20);
  CHECK(world.service("web").current == 3);
  CHECK(world.running.empty());
}

TEST_CASE("a deployment goes on or ends as its URL says") {
  ServiceSettings settings;
  settings.deployment.batches = {"50%"};
  settings.deployment.approval_url = "http://checks/web";
  RunningService world(4, settings);
  REQUIRE(world.deploy(world.job("web", "two", 4), settings).empty());
  world.run(40);
  REQUIRE(world.approvals.size() == 1);
  CHECK(
      world.approvals.front().body ==
      R"({"service": "web", "version": 2, "from": 1, "batch": 1, "instances": 4, "new_instances": 2})");
  CHECK(world.ready("web", 2) == 2);
  world.core->on_approval(world.now, world.approvals.front(), HttpAnswer{.status = 503});
  world.run(110);
  REQUIRE(world.approvals.size() == 2);
  CHECK_THAT(world.service("web").deployment->message, Contains("503"));
  const bool is_approved = GENERATE(true, false);
  world.core->on_approval(world.now, world.approvals.back(),
                          HttpAnswer{.status = is_approved ? 200 : 403});
  world.run(40);
  CHECK(world.ready("web", is_approved ? 2 : 1) == 4);
}

TEST_CASE("services do not restart each other without end") {
  ServiceWorld world;
  const auto restarts_with = [&](const std::string& name, const std::string& other) {
    JobSpec job = world.job(name, "one", 1);
    TaskSettings& settings = job.stages.front().settings;
    settings.checks = {{.command = {"true"}}};
    settings.templates = {
        {.path = "/etc/a",
         .text = "{{#services." + other + "}}{{address}}{{/services." + other + "}}",
         .on_change = "restart"}};
    return job;
  };
  REQUIRE(world.deploy(restarts_with("web", "db")).empty());
  CHECK_THAT(world.deploy(restarts_with("db", "web")), Contains("never end: db, web, db"));
  JobSpec quiet = restarts_with("db", "web");
  quiet.stages.front().settings.checks.clear();  // Its restarts change no list.
  CHECK(world.deploy(quiet).empty());
}

TEST_CASE("a service waits for those that it depends on") {
  ServiceWorld world;
  ServiceSettings settings;
  settings.depends_on = {"db"};
  settings.deployment.deadline = seconds(5);
  world.deploy(world.job("web", "one", 1), settings);
  world.run(20);
  CHECK(world.ready("web") == 0);
  CHECK_THAT(world.service("web").deployment->message, Contains("db"));
  CHECK_THAT(world.change("web", Action::promote), Contains("nobody can replace"));

  SECTION("until they are ready") {
    ServiceSettings back;
    back.depends_on = {"web"};
    CHECK_THAT(world.deploy(world.job("db", "one", 1), back), Contains("db, web, db"));
    world.deploy(world.job("db", "slow", 1));
    world.run(60);
    CHECK(world.ready("web") == 1);
  }
  SECTION("but not for ever") {
    world.run(60);
    CHECK(world.deployment("web") == DeploymentState::failed);
  }
}

TEST_CASE("changes that make no sense are refused with an advice") {
  RunningService world(2);
  CHECK_THAT(world.change("web", Action::promote), Contains("is not being deployed"));
  CHECK_THAT(world.change("web", Action::rollback), Contains("no earlier version"));
  CHECK_THAT(world.change("web", Action::rollback, 7), Contains("write one of 1"));
  CHECK_THAT(world.change("web", Action::rollback, 1), Contains("current one already"));
  CHECK_THAT(world.change("web", Action::scale, 1'000'000), Contains("at most 10000 instances"));
  REQUIRE(world.deploy(world.job("web", "hang", 2)).empty());
  CHECK_THAT(world.change("web", Action::resume), Contains("not paused"));
  CHECK_THAT(world.change("web", Action::restart), Contains("is being deployed"));
  const ServiceRecord known = world.service("web");
  const auto same =
      deploy(world.state, &known, {.job = world.job("web", "hang", 2), .settings = {}},
             {.by = "alice", .at = world.wall});
  REQUIRE(same);
  CHECK(same->is_same);
}

TEST_CASE("a service that is remembered is read again after each change") {
  RunningService world(2);
  CHECK(find_service(world.state, "web")->record == world.service("web"));

  REQUIRE(world.change("web", Action::scale, 3).empty());
  CHECK(find_service(world.state, "web")->record.instances == 3);

  world.apply(SetDocument{.name = document_of_service("web"),
                          .value = Bytes(ByteView(R"({"instances":3,"name":"web","orbit":"low"})")),
                          .replaces = find_service(world.state, "web")->revision,
                          .jobs = {},
                          .at = world.wall});
  CHECK(find_service(world.state, "web").error().code == Errc::unsupported);
  CHECK(find_service(world.state, "db").error().code == Errc::not_found);
}

TEST_CASE("a record of another version keeps what this version does not understand") {
  const std::string plain = R"({"instances":3,"name":"web"})";
  const std::string newer = R"({"instances":3.5,"name":"web","orbit":"low","stopping":true})";

  CHECK(parse_service_record(plain)->newer.empty());
  CHECK(to_json(*parse_service_record(plain)) == plain);
  const ServiceRecord record = *parse_service_record(newer);
  CHECK(record.newer ==
        std::map<std::string, std::string>{{"instances", "3.5"}, {"orbit", "\"low\""}});
  CHECK(record.is_stopping);
  CHECK(to_json(record) == newer);
}

TEST_CASE("surplus instances on silent agents stop before these are lost") {
  const std::uint32_t left = GENERATE(0U, 1U);
  RunningService world(4);
  world.silent = {AgentId("a0"), AgentId("a1"), AgentId("a2")};

  REQUIRE(world.change("web", Action::scale, left).empty());
  world.run(20);

  std::uint32_t wanted = 0;
  for (const auto& count : world.core->counts("web")) wanted += count.wanted;
  CHECK(wanted == left);
  CHECK(world.on("a3") == left);
}

TEST_CASE("an unreachable writer does not keep the others of a stopped service running") {
  RolloutCounts counts;
  counts.leaving = counts.running = counts.old = 2;
  counts.leaving_ready = counts.old_away = 1;

  CHECK(next_step_alone(counts, {}).stop == 2);
}

TEST_CASE("a scaling stores its cause") {
  RunningService world(1);

  const auto changed =
      change(world.state, world.service("web"), {.name = "web", .cause = ScalingCause::shutdown},
             {"alice", world.wall});

  REQUIRE(changed);
  CHECK(to_json(changed->record).find("\"cause\"") != std::string::npos);
}

}  // namespace
}  // namespace cluster::services
