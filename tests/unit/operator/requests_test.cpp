// Tests the requests about tasks and jobs, and how their results are found.
#include "tests/unit/operator/tool_world.hpp"

#include "api/wire/access_messages.hpp"
#include "api/wire/monitor_messages.hpp"
#include "api/wire/resource_messages.hpp"

namespace cluster::operators::test {
namespace {

JobSpec job_spec(std::string id) {
  JobSpec spec;
  spec.id = JobId(std::move(id));
  spec.name = "count";
  StageSpec stage;
  stage.name = "map";
  stage.command.argv = {"/bin/true"};
  stage.resources = resources("cpus:1;mem:10");
  spec.stages = {stage};
  return spec;
}

}  // namespace

TEST_CASE("tables show who is connected, what is held, and what agents say of tasks",
          "[operator][queries]") {
  ToolWorld world;
  auto [agent, framework] = world.running();
  world.update(agent, TaskState::running, 1);

  world.ask(wire::GetAgents{});
  const auto agents = world.response<wire::AgentRows>().rows;
  REQUIRE(agents.size() == 1);
  CHECK(agents[0].connected);
  CHECK(agents[0].tasks == 1);
  CHECK(agents[0].used == resources("cpus:1;mem:100"));

  world.ask(wire::GetFrameworks{});
  const auto frameworks = world.response<wire::FrameworkRows>().rows;
  REQUIRE(frameworks.size() == 1);
  CHECK(frameworks[0].connected);
  CHECK(frameworks[0].tasks == 1);

  wire::TaskRow waiting;
  waiting.why = "no agent has cpus:64";
  world.waiting = {waiting};
  world.ask(wire::GetTasks{});
  const auto tasks = world.response<wire::TaskRows>().rows;
  REQUIRE(tasks.size() == 2);
  CHECK(tasks[0].why == waiting.why);
  CHECK(tasks[1].status.state == TaskState::running);
  CHECK(tasks[1].hostname == "host");
}

TEST_CASE("tasks that are being launched hold resources, and equal ones are summed",
          "[operator][queries]") {
  ToolWorld world;
  world.agent("a", "cpus:8;mem:1000;ports:[1000-2000]");
  const SessionId framework = world.framework();
  world.accept(framework, world.offers(framework).at(0).id,
               {task_spec("t"), task_spec("u"), task_spec("v", "cpus:0.5;ports:[1000-1001]")});
  for (const bool is_committed : {false, true}) {
    if (is_committed) world.apply_all();
    world.ask(wire::GetAgents{});
    const auto rows = world.response<wire::AgentRows>().rows;
    CHECK(rows.at(0).tasks == 3);
    CHECK(rows.at(0).used == resources("cpus:2.5;mem:200;ports:[1000-1001]"));
  }
}

TEST_CASE("a view shows the state at its time, whatever changes later", "[operator][queries]") {
  ToolWorld world;
  auto [agent, framework] = world.running();
  world.update(agent, TaskState::running, 1);
  const View view{.state = world.state.view(), .live = world.core->view(world.at)};
  world.update(agent, TaskState::finished, 2);
  world.apply_all();

  const auto rows = answer(wire::GetTasks{}, view).get<wire::TaskRows>().rows;
  REQUIRE(rows.size() == 1);
  CHECK(rows[0].status.state == TaskState::running);
  world.ask(wire::GetTasks{});
  CHECK(world.response<wire::TaskRows>().rows.at(0).status.state == TaskState::finished);
}

TEST_CASE("a job is submitted once it is committed, and again without harm", "[operator][jobs]") {
  ToolWorld world;
  world.ask(wire::SubmitJobRequest{job_spec("j")});
  // A tool that lost its connection sends the request again before the first is committed.
  world.ask(wire::SubmitJobRequest{job_spec("j")});
  CHECK(world.responses.empty());
  world.apply_requests();
  CHECK(std::exchange(world.responses, {}) ==
        std::vector<wire::AdminBody>{wire::Done{}, wire::Done{}});

  world.ask(wire::SubmitJobRequest{job_spec("j")});
  CHECK_FALSE(world.outcome());
  CHECK(world.proposed.empty());

  JobSpec other = job_spec("j");
  other.name = "other";
  world.ask(wire::SubmitJobRequest{other});
  CHECK(world.outcome()->code == Errc::already_exists);
  world.ask(wire::SubmitJobRequest{job_spec("")});
  CHECK(world.outcome()->code == Errc::invalid_argument);
}

TEST_CASE("of two different jobs with one id, the first is stored and the second is refused",
          "[operator][jobs]") {
  ToolWorld world;
  JobSpec other = job_spec("j");
  other.name = "other";
  world.ask(wire::SubmitJobRequest{job_spec("j")});
  world.ask(wire::SubmitJobRequest{other});
  world.apply_requests();
  REQUIRE(world.responses.size() == 2);
  CHECK(world.responses[0] == wire::AdminBody(wire::Done{}));
  REQUIRE(world.responses[1].is<wire::Failure>());
  CHECK(world.responses[1].get<wire::Failure>().error.code == Errc::already_exists);
}

TEST_CASE("a list of the largest jobs that are accepted fits into one response",
          "[operator][jobs]") {
  ToolWorld world;
  for (int i = 0; i < 50; ++i) {
    JobSpec spec = job_spec("large-" + std::to_string(i));
    spec.stages[0].command.argv.emplace_back(900'000, 'x');
    world.ask(wire::SubmitJobRequest{spec});
    world.apply_requests();
    REQUIRE_FALSE(world.outcome());
  }
  world.ask(wire::GetJobs{});
  const auto rows = world.response<wire::JobRows>();
  REQUIRE(rows.jobs.size() == 50);
  CHECK(rows.jobs[0].spec.name == "count");
  CHECK(rows.jobs[0].tasks.at(0).size() == 1);
  CHECK(wire::encode(wire::AdminMessage{1, rows}).size() < 100'000);
}

TEST_CASE("a request for the end of a job waits through other changes", "[operator][jobs]") {
  ToolWorld world;
  world.apply(SubmitJob{.job = job_spec("j")});
  world.ask(wire::GetJob{.job = JobId("j"), .wait = 10s, .until_end = true});

  world.apply(PaceJob{JobId("j"), PaceJob::Action::hold});
  world.answer_queries();
  CHECK(world.responses.empty());

  world.ask(wire::StopJobRequest{JobId("j")});
  world.apply_requests();
  REQUIRE(world.responses.size() == 2);
  CHECK(world.responses[1].get<wire::JobAnswer>().job.state == JobState::stopped);
}

TEST_CASE("a request for a job waits for its change, or its time", "[operator][jobs]") {
  ToolWorld world;
  world.ask(wire::GetJob{.job = JobId("j")});
  CHECK(world.outcome()->code == Errc::not_found);
  world.apply(SubmitJob{.job = job_spec("j")});
  world.ask(wire::GetJob{.job = JobId("j")});
  const std::uint64_t revision = world.response<wire::JobAnswer>().job.revision;
  world.ask(wire::GetJob{JobId("j"), revision, 10s});
  CHECK(world.responses.empty());
  CHECK(world.requests->deadline() == world.at.now + 10s);
  SECTION("its time") {
    world.requests->on_time(world.at.now + 10s);
    world.answer_queries();
    CHECK(world.response<wire::JobAnswer>().job.revision == revision);
  }
  SECTION("its change") {
    world.ask(wire::StopJobRequest{JobId("j")});
    world.apply_requests();
    REQUIRE(world.responses.size() == 2);
    CHECK(world.responses[0].is<wire::Done>());
    CHECK(world.responses[1].get<wire::JobAnswer>().job.revision > revision);
  }
  SECTION("the end of this leader") {
    world.lead_again();
    CHECK(world.response<wire::AdminRedirect>().leader == Endpoint{"127.0.0.1", 5002});
  }
}

TEST_CASE("a change that is being committed when the leader changes may have been applied",
          "[operator]") {
  ToolWorld world;
  world.ask(wire::SubmitJobRequest{job_spec("j")});
  CHECK(world.requests->pending() == 1);
  world.lead_again();
  const auto error = world.outcome();
  REQUIRE(error);
  CHECK(error->code == Errc::no_leader);
  CHECK(error->outcome == Outcome::maybe);
}

TEST_CASE("a task is killed by its id alone if that is unique", "[operator][kill]") {
  ToolWorld world;
  auto [agent, framework] = world.running();
  world.ask(wire::KillTaskRequest{.task = TaskId("t")});
  CHECK(world.responses.empty());
  world.apply_requests();
  CHECK_FALSE(world.outcome());
  CHECK(world.heard<wire::KillAgentTask>(agent).size() == 1);
  // The agent may have missed the first kill.
  world.ask(wire::KillTaskRequest{.task = TaskId("t")});
  CHECK_FALSE(world.outcome());
  CHECK(world.heard<wire::KillAgentTask>(agent).size() == 1);

  world.ask(wire::KillTaskRequest{.task = TaskId("none")});
  CHECK(world.outcome()->code == Errc::not_found);
  const SessionId other = world.framework("g");
  world.agent("b");
  world.accept(other, world.offers(other).at(0).id, {task_spec("t")});
  world.ask(wire::KillTaskRequest{.task = TaskId("t")});
  CHECK(world.outcome()->code == Errc::invalid_argument);
}

TEST_CASE("a task that is being launched is killed right after, or is never launched",
          "[operator][kill]") {
  ToolWorld world;
  const SessionId agent = world.agent("a");
  const SessionId framework = world.framework();
  world.accept(framework, world.offers(framework).at(0).id, {task_spec("t")});
  world.ask(wire::KillTaskRequest{.task = TaskId("t")});
  SECTION("it is launched") {
    world.apply_requests();
    CHECK(world.heard<wire::RunTask>(agent).size() == 1);
    CHECK(world.heard<wire::KillAgentTask>(agent).size() == 1);
  }
  SECTION("the launch is refused") {
    world.apply(LoseAgent{.agent = AgentId("a"), .reason = "test"});
    world.apply_requests();
    CHECK(world.heard<wire::RunTask>(agent).empty());
  }
  CHECK_FALSE(world.outcome());
}

TEST_CASE("a task of before a failover is killed by its id, and counted", "[operator][kill]") {
  ToolWorld world;
  world.running();
  world.lead_again();
  world.ask(wire::GetAgents{});
  const auto rows = world.response<wire::AgentRows>().rows;
  REQUIRE(rows.size() == 1);
  CHECK_FALSE(rows[0].connected);
  CHECK(rows[0].tasks == 1);
  CHECK(rows[0].used == resources("cpus:1;mem:100"));
  world.ask(wire::KillTaskRequest{.task = TaskId("t")});
  world.apply_requests();
  CHECK_FALSE(world.outcome());
  const SessionId back = world.agent("a");
  CHECK(world.heard<wire::KillAgentTask>(back).size() == 1);
}

TEST_CASE("a master refuses agents' requests, and responses", "[operator]") {
  ToolWorld world;
  world.ask(wire::StopAgent{});
  CHECK(world.outcome()->code == Errc::invalid_argument);
  world.ask(wire::JobRows{});
  CHECK(world.outcome()->code == Errc::protocol);
}

TEST_CASE("a volume is forgotten only if it is certain that no instance needs it", "[operator]") {
  ToolWorld world;
  JobSpec version = job_spec("db.1");
  version.name = version.service = "db";
  version.version = 1;
  version.kind = JobKind::service;
  TaskSettings& settings = version.stages.front().settings;
  settings.ordered = true;
  settings.volumes = {{.kind = VolumeKind::persistent, .source = "data", .target = "/data"}};
  const ServiceRecord service{
      .name = "db", .instances = 1, .current = 1, .versions = {{.number = 1, .job = "db.1"}}};
  const VolumeHome needed{.instance = 0, .volume = "db.0.data", .agent = "a"};
  const VolumeHome left{.instance = 1, .volume = "db.1.data", .agent = "a"};
  const ServiceVolumes volumes{.service = "db", .homes = {needed, left}};
  const auto store = [&](const std::string& name, std::string text, std::vector<JobSpec> jobs) {
    const DocumentRecord* known = world.state.documents().get(name);
    world.apply(SetDocument{.name = name,
                            .value = Bytes(std::move(text)),
                            .replaces = known == nullptr ? 0 : known->revision,
                            .jobs = std::move(jobs)});
  };
  const auto forget = [&](const VolumeHome& home) {
    world.ask(wire::ChangeServiceRequest{
        .name = "db", .action = wire::ServiceAction::forget_volume, .volume = home});
    world.apply_requests();
    return world.outcome();
  };
  store(document_of_service("db"), to_json(service), {version});
  store(document_of_volumes("db"), to_json(volumes), {});
  CHECK(forget(needed)->code == Errc::invalid_argument);
  CHECK_FALSE(forget(left));

  std::string newer = to_json(service);
  newer.insert(1, R"("of_a_newer_version": 1, )");
  store(document_of_service("db"), newer, {});
  CHECK(forget(needed)->code == Errc::unsupported);
}

TEST_CASE("requests that wait are limited, and those of closed sessions make room",
          "[operator][limits]") {
  ToolWorld world;
  world.limits.pending_max = 1;
  world.lead_again();
  world.apply(SubmitJob{.job = job_spec("j")});
  const wire::GetJob wait{JobId("j"), ~std::uint64_t{0}, 10s};
  std::stop_source first;
  world.ask(wait, first.get_token());
  world.ask(wait);
  CHECK(world.outcome()->code == Errc::overloaded);
  first.request_stop();
  world.ask(wait);
  CHECK(world.responses.empty());
}

}  // namespace cluster::operators::test
