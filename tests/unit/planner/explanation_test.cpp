// Tests what people hear about tasks that do not run.
#include "tests/unit/planner/world.hpp"

namespace cluster::planner {
namespace {

using Catch::Contains;
using Lines = std::vector<std::string>;
using Catch::VectorContains;

}  // namespace

TEST_CASE("a task that lacks memory hears how much, and what else would help", "[planner]") {
  PlannerWorld world;
  world.add("a", "cpus:4;mem:1000");
  world.add("b", "cpus:4;mem:1000");
  world.add("c", "cpus:4;mem:100");
  world.apply(SetService{AgentId("b"), AgentRecord::Service::deactivated, world.now});
  world.submit(service_job("big", 1, "cpus:1;mem:900"));
  world.submit(service_job("web", 1, "cpus:1;mem:300"));

  const wire::Explanation answer = world.because("web");
  CHECK(answer.summary == "0 of 1 instance of web run");
  CHECK_THAT(answer.reasons, VectorContains(std::string("agent b: it is deactivated")));
  CHECK_THAT(answer.reasons, VectorContains(std::string("agent c: it is too small")));
  CHECK(answer.changes == Lines{"let it ask for 200 MB less memory",
                                "reactivate agent b: `cluster agents reactivate b`",
                                "add an agent like a, with cpus:4;mem:1000"});
  // No agent is large enough for this one, and the largest has other tasks.
  world.submit(service_job("huge", 1, "cpus:1;mem:1200"));
  CHECK_THAT(world.because("huge").changes,
             VectorContains(std::string("let it ask for 1100 MB less memory")));
  // It is true.
  world.submit(service_job("smaller", 1, "cpus:1;mem:100"));
  CHECK(world.because("smaller").summary == "1 of 1 instance of smaller run");
  CHECK(world.because("web.main.0.1").changes == answer.changes);
}

TEST_CASE("a service hears which agents offer no ports", "[planner]") {
  PlannerWorld world;
  world.add("a", "cpus:4;mem:1000");
  JobSpec job = service_job("web", 1);
  job.stages[0].settings.network.ports = {{.name = "http"}};
  world.submit(job);
  CHECK_THAT(world.because("web").reasons,
             VectorContains(std::string(
                 "agent a: it offers no ports: add ports:[31000-32000] to its --resources")));
}

TEST_CASE("a task that a placement rule keeps waiting hears which one", "[planner]") {
  PlannerWorld world;
  world.add("a");
  world.add("b");
  JobSpec job = service_job("web", 3);
  job.stages[0].settings.placement = {{.rule = PlacementOperator::unique}};
  world.submit(job);
  const wire::Explanation answer = world.because("web");
  CHECK(answer.summary == "2 of 3 instances of web run");
  CHECK_THAT(answer.reasons,
             VectorContains(std::string(
                 "agents a and b: another task of it runs on an agent with the same hostname")));
  CHECK(answer.changes ==
        Lines{"make the placement rule \"unique\" for hostname a preference: weight = 1",
              "add an agent like a, with cpus:4;mem:1000"});
}

TEST_CASE("a service that keeps others away is named only to those who may see it",
          "[planner][access]") {
  PlannerWorld world;
  world.add("a");
  JobSpec vault = service_job("vault", 1);
  vault.stages[0].settings.placement = {{.rule = PlacementOperator::apart, .value = "web"}};
  // The second one keeps away by a rule of its own.
  JobSpec shop = service_job("shop", 1);
  shop.stages[0].settings.placement = {{.rule = PlacementOperator::apart, .value = "vault"}};
  world.submit(vault);
  for (const JobSpec& job : {service_job("web", 1), shop}) {
    world.submit(job);
    const std::string& name = job.name;
    const auto text_of = [](const Result<wire::Explanation>& answer) {
      REQUIRE(answer);
      std::string text = answer->summary;
      for (const std::string& reason : answer->reasons) text += "\n" + reason;
      for (const std::string& change : answer->changes) text += "\n" + change;
      return text;
    };
    CHECK_THAT(text_of(world.why(name)), Contains("a task of vault, which must run apart from it"));
    const std::string shown = text_of(world.why(name, world.rights_for(name)));
    CHECK_THAT(shown, Contains("a task of another service, which must run apart from it"));
    CHECK_THAT(shown, !Contains("vault"));
  }
}

TEST_CASE("a job with the name of a hidden service shows nothing of that", "[planner]") {
  PlannerWorld world;
  world.add("a");
  JobSpec service = service_job("shop", 2);
  service.stages[0].settings.role = "ops";
  world.deploy(service);
  JobSpec job = service_job("shop", 1);
  job.stages[0].settings.role = "web";
  world.submit(job);
  world.apply(SetGrant{{.principal = "root", .rights = {"admin"}}});
  world.apply(SetGrant{{.principal = "bob", .role = "web", .rights = {"view"}}});
  const auto answer =
      world.why("shop", registry::AccessControl(world.state).rights_of({.name = "bob"}));
  REQUIRE(answer);
  CHECK_THAT(answer->summary, !Contains("2"));
}

TEST_CASE("a change that would not help is not proposed", "[planner]") {
  PlannerWorld world;
  world.add("a", "cpus:1;mem:1000");
  world.add("b", "cpus:1;mem:1000");
  world.apply(SetService{AgentId("b"), AgentRecord::Service::deactivated, world.now});
  JobSpec job = service_job("web", 1, "cpus:2;mem:100");
  job.stages[0].settings.placement = {{.rule = PlacementOperator::is, .value = "elsewhere"}};
  world.submit(job);
  CHECK(world.because("web").changes.empty());
}

TEST_CASE("a failed deployment says how its instances ended", "[planner]") {
  PlannerWorld world;
  world.add("a");
  world.deploy(service_job("web", 2));
  auto service = services::find_service(world.state, "web");
  REQUIRE(service);
  const std::string job = service->record.versions.back().job;
  const TaskId task(job + ".main.0.1");
  world.apply(
      EndTask{.key = {jobs_framework(), task},
              .status = {.state = TaskState::failed, .sequence = 1, .exit = TaskExit{1, 0}}});
  world.apply(AcknowledgeTask{{jobs_framework(), task}});
  service->record.deployment->state = DeploymentState::failed;
  service->record.deployment->message = "3 instances of version 1 failed";
  world.apply(SetDocument{.name = document_of_service("web"),
                          .value = Bytes(to_json(service->record)),
                          .replaces = service->revision});
  const wire::Explanation answer = world.because("web");
  CHECK_THAT(answer.reasons,
             VectorContains(std::string("version 1 failed: 3 instances of version 1 failed")));
  CHECK_THAT(answer.reasons,
             VectorContains(std::string("version 1: 1 instance ended with exit code 1")));
  CHECK(world.because(task.value()).summary == task.value() + " has ended on agent a: failed");
}

TEST_CASE("unknown names get the nearest known one", "[planner]") {
  PlannerWorld world;
  world.add("a");
  world.submit(service_job("website", 1));
  const auto answer = world.why("webiste");
  REQUIRE_FALSE(answer);
  CHECK(answer.error().code == Errc::not_found);
  CHECK_THAT(answer.error().context, Contains("did you mean website?"));
}

TEST_CASE("a waiting task hears which class would give it room", "[planner][reclaim]") {
  PlannerWorld world;
  world.add("a");
  world.submit(service_job("web", 1, "cpus:3"));
  world.live.utilization[AgentId("a")].report =
      wire::LoadReport{.reserved = some("cpus:3"), .idle = some("cpus:2")};
  const auto submit = [&](const std::string& name, std::string_view need, TaskClass its) {
    JobSpec job = service_job(name, 1, need);
    job.kind = JobKind::batch;
    job.stages[0].settings.task_class = its;
    world.submit(job);
    return world.because(name);
  };
  CHECK_THAT(submit("plain", "cpus:3", TaskClass::standard).changes,
             VectorContains(
                 std::string(R"(let it use reserved but idle capacity: class = "best-effort")")));
  CHECK_THAT(submit("large", "cpus:4", TaskClass::best_effort).changes,
             VectorContains(std::string("let it ask for 1 cpus less")));
  CHECK_THAT(submit("filler", "cpus:3", TaskClass::best_effort).summary, Contains("1 run"));
  world.live.utilization[AgentId("a")].reclaimed = some("cpus:2");
  CHECK_THAT(submit("small", "cpus:1", TaskClass::standard).changes,
             VectorContains(std::string(R"(let it preempt best-effort tasks: class = "batch")")));
}

}  // namespace cluster::planner
