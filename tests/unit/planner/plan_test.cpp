// Tests what plans say, and that they change nothing.
#include "tests/unit/planner/world.hpp"

namespace cluster::planner {
namespace {

using Catch::Contains;
using Catch::StartsWith;
using Lines = std::vector<std::string>;

wire::PlanRequest to_deploy(const JobSpec& job, const ServiceSettings& settings = {}) {
  return {.deploy = wire::DeployRequest{.job = job, .settings = settings}, .drain = {}};
}

}  // namespace

TEST_CASE("the plan of a drain shows what moves and what has to wait", "[planner]") {
  PlannerWorld world;
  world.add("a", "cpus:2", {{"rack", "1"}});
  world.add("b", "cpus:1", {{"rack", "2"}});
  world.submit(service_job("web", 2, "cpus:1"));
  world.submit(service_job("db", 1, "cpus:1"));
  world.add("c", "cpus:1", {{"rack", "2"}});
  const auto digest = world.state.digest();
  const Lines steps = world.steps({.deploy = {}, .drain = {"rack=1"}});
  CHECK(world.state.digest() == digest);
  CHECK(world.summary == "1 task stops, 1 task moves, 1 task waits");
  REQUIRE(steps.size() == 3);  // The task that waits was stopped.
  const auto begins = [&](const char* text) {
    return std::ranges::count_if(steps, [&](const auto& step) { return step.starts_with(text); });
  };
  CHECK(begins("move") == 1);
  CHECK(begins("wait") == 1);
  CHECK(world.steps({.deploy = {}, .drain = {"c"}}).empty());
  CHECK(world.summary == "nothing would change");
}

TEST_CASE("an update that stops instances first cannot count on reserved machines", "[planner]") {
  PlannerWorld world;
  world.add("a", "cpus:1");
  world.deploy(service_job("web", 1, "cpus:1"));
  world.add("b", "cpus:2");
  const std::string booked = GENERATE("a", "b");
  const std::string role = GENERATE("training", "shop");
  const BookingRecord booking{.name = role,
                              .role = role,
                              .from = world.now + std::chrono::hours(1),
                              .until = world.now + std::chrono::hours(2),
                              .count = 1,
                              .agents = {booked}};
  world.apply(documents::bookings.write(role, booking, 0, world.now));
  JobSpec larger = service_job("web", 1, "cpus:2");
  larger.stages.front().settings.role = "shop";
  ServiceSettings settings;
  settings.deployment.healthy_min = 0;

  const auto answer = world.plan(to_deploy(larger, settings));

  REQUIRE(answer);
  const bool is_in_the_way = booked == "b" && role != "shop";
  CHECK(answer->refusal.empty() == !is_in_the_way);
  CHECK(answer->summary.starts_with("version 2 of web would replace") == !is_in_the_way);
}

TEST_CASE("the plan of a deployment shows its steps and its end", "[planner]") {
  PlannerWorld world;
  world.add("a");
  CHECK(world.steps(to_deploy(service_job("web", 2))) ==
        Lines{"start web.1.main.0.1 ->a", "start web.1.main.1.1 ->a"});
  CHECK(world.summary == "version 1 of web would serve; 2 tasks start");
  CHECK(world.state.jobs().empty());

  world.deploy(service_job("web", 2));
  CHECK(world.steps(to_deploy(service_job("web", 2))).empty());
  JobSpec next = service_job("web", 2);
  next.stages[0].command.shell = "serve better";
  const Lines steps = world.steps(to_deploy(next));
  CHECK(steps.size() == 4);
  CHECK_THAT(world.summary, StartsWith("version 2 of web would replace version 1; 2 tasks start"));

  // Nobody has so much memory, so the old version goes on.
  next.stages[0].resources = some("cpus:1;mem:5000");
  world.steps(to_deploy(next));
  CHECK_THAT(world.summary, StartsWith("version 2 of web would fail and be rolled back"));
}

TEST_CASE("a plan says which services are interrupted because of their volumes", "[planner]") {
  PlannerWorld world;
  world.add("a");
  world.add("b");
  JobSpec job = service_job("db", 1);
  job.stages[0].settings.volumes = {
      {.kind = VolumeKind::persistent, .source = "data", .target = "/data"}};
  const std::string note =
      "; instances of db end before others replace them, because they write to a persistent volume";
  std::vector<AgentFeature> features;
  for (const std::string& need : all_needs()) features.push_back({need});
  for (const AgentId& agent : world.live.agents) world.live.features[agent] = features;
  world.steps(to_deploy(job));
  CHECK_THAT(world.summary, !Contains(note));

  world.deploy(job);
  job.stages[0].command.shell = "serve better";
  const Lines steps = world.steps(to_deploy(job));
  REQUIRE(steps.size() == 2);
  CHECK_THAT(steps[0], StartsWith("stop db.1.main.0.1"));
  CHECK_THAT(steps[1], StartsWith("start db.2.main.0.1"));
  CHECK_THAT(world.summary, Catch::EndsWith(note));
  world.steps({.deploy = {}, .drain = {"a", "b"}});
  CHECK_THAT(world.summary, !Contains(note));  // Nothing replaces it.
  world.steps({.deploy = {}, .drain = {world.state.tasks().begin()->second.agent.value()}});
  CHECK_THAT(world.summary, Contains("instances of db cannot run elsewhere"));
}

TEST_CASE("plans and explanations say which instances stay with their volumes", "[planner]") {
  PlannerWorld world;
  for (const char* agent : {"a", "b"}) {
    world.add(agent);
    world.live.features[AgentId(agent)] = std::vector<AgentFeature>{{"volumes"}};
  }
  JobSpec job = service_job("db", 1);
  job.stages[0].settings.ordered = true;
  job.stages[0].settings.volumes = {
      {.kind = VolumeKind::persistent, .source = "data", .target = "/data"}};
  world.deploy(job);
  const AgentId home = world.state.tasks().begin()->second.agent;
  const Lines steps = world.steps({.deploy = {}, .drain = {home.value()}});
  REQUIRE(steps.size() == 2);
  CHECK_THAT(steps[0], StartsWith("stop db.1.main.0.1"));
  CHECK(steps[1] == "wait db.1.main.0.2");
  CHECK_THAT(world.summary, Contains("instances of db cannot run elsewhere"));

  world.apply(LoseAgent{.agent = home, .reason = "agent_lost", .at = world.now});
  const wire::Explanation why = world.because("db");
  CHECK_THAT(why.reasons.at(0),
             Contains("waits for agent " + home.value() + ", which has its volume db.0.data"));
  CHECK(why.changes.at(0) == "start agent " + home.value() + " again");
}

TEST_CASE("a plan has only what its reader may see", "[planner][access]") {
  PlannerWorld world;
  world.add("a", "cpus:2");
  world.add("b", "cpus:2");
  world.submit(service_job("web", 1, "cpus:1"));
  world.submit(service_job("db", 1, "cpus:1"));
  const wire::PlanRequest drain{.deploy = {}, .drain = {"a", "b"}};
  CHECK(world.steps(drain).size() > 2);
  const auto seen = world.plan(drain, world.rights_for("web"));
  REQUIRE(seen);
  CHECK_FALSE(seen->steps.empty());
  for (const wire::PlannedStep& step : seen->steps) CHECK(step.job == "web");
  CHECK_THAT(seen->summary, Contains("1 task"));
}

TEST_CASE("a plan says for whom a deployment waits, and what comes after", "[planner]") {
  PlannerWorld world;
  world.add("a", "cpus:9;mem:9000");
  world.deploy(service_job("web", 2));
  JobSpec next = service_job("web", 2);
  next.stages[0].command.shell = "serve better";
  ServiceSettings settings;
  settings.deployment.batches = {"1"};
  settings.deployment.is_manual = true;
  const Lines steps = world.steps(to_deploy(next, settings));
  CHECK(std::ranges::count(steps, "wait web") == 1);
  CHECK_THAT(world.summary, StartsWith("version 2 of web would replace version 1"));
}

TEST_CASE("the plan of a batch shows which stages wait", "[planner]") {
  PlannerWorld world;
  world.add("a");
  JobSpec job = service_job("count", 2);
  job.kind = JobKind::batch;
  job.stages.push_back(job.stages[0]);
  job.stages[1].name = "sum";
  job.stages[1].after = {"main"};
  job.stages[1].instances = 1;
  CHECK(world.steps(to_deploy(job)) ==
        Lines{"start count.main.0.1 ->a", "start count.main.1.1 ->a", "wait count.sum.0.1"});
  CHECK(world.summary == "2 tasks start, 1 task waits");
}

TEST_CASE("many waiting tasks of other jobs do not hide those of a plan", "[planner]") {
  PlannerWorld world;
  world.add("a", "cpus:1");
  world.submit(service_job("many", 1500, "cpus:2"));
  JobSpec job = service_job("mine", 1, "cpus:2");
  job.kind = JobKind::batch;
  world.steps(to_deploy(job));
  CHECK_THAT(world.summary, Contains("1 task waits"));
}

TEST_CASE("a plan that makes no sense is refused", "[planner]") {
  PlannerWorld world;
  world.add("a");
  const auto refusal = [&](const wire::PlanRequest& request) {
    const auto answer = world.plan(request);
    REQUIRE_FALSE(answer);
    return answer.error().context;
  };
  CHECK_THAT(refusal({}), StartsWith("there is nothing to plan"));
  CHECK(refusal({.deploy = {}, .drain = {"rack=9"}}) == "no agent has rack=9");
  CHECK_THAT(refusal({.deploy = {}, .drain = {"b"}}), StartsWith("there is no agent b"));
  JobSpec job = service_job("web", 1);
  job.stages[0].settings.placement = {{.rule = PlacementOperator::like, .value = "("}};
  CHECK_THAT(refusal(to_deploy(job)), Contains("regular expression"));
}

}  // namespace cluster::planner
