// Tests the requests about schedules.
#include "api/lists/lists.hpp"
#include "tests/unit/operator/tool_world.hpp"

namespace cluster::operators::test {
namespace {

wire::DeployRequest nightly_job(const char* times) {
  StageSpec stage{.name = "main"};
  stage.command.argv = {"/bin/true"};
  stage.resources = resources("cpus:1;mem:10");
  return {
      .job = {.name = "report", .stages = {stage}}, .settings = {}, .schedule = {.times = times}};
}

}  // namespace

TEST_CASE("a schedule is created, listed, started and removed", "[operator][schedules]") {
  ToolWorld world;
  world.ask(nightly_job("0 25 * * *"));
  CHECK(world.outcome()->context == "schedule: the hour is 0 to 23, not 25");
  world.ask(nightly_job("0 2 * * *"));
  world.apply_requests();
  CHECK_FALSE(world.outcome());
  world.ask(nightly_job("0 2 * * *"));  // Nothing changes.
  CHECK(world.proposed.empty());
  CHECK_FALSE(world.outcome());

  world.ask(wire::ChangeScheduleRequest{.name = "report", .action = wire::ScheduleAction::run});
  world.apply_requests();
  CHECK_FALSE(world.outcome());
  world.ask(wire::GetSchedules{});
  const auto rows = world.response<wire::ScheduleRows>().rows;
  REQUIRE(rows.size() == 1);
  CHECK(rows[0].record.job.empty());
  CHECK(rows[0].record.changed_by == "cluster:client:alice");
  CHECK(rows[0].last_state == "active");
  CHECK(rows[0].next > rows[0].record.last);
  REQUIRE(rows[0].coming.size() == 50);
  CHECK(rows[0].coming.front() == rows[0].next);
  CHECK(rows[0].coming.back() - rows[0].next == std::chrono::hours(49 * 24));
  REQUIRE(rows[0].record.runs.size() == 1);
  CHECK(world.state.find(JobId(rows[0].record.runs[0])) != nullptr);

  world.ask(wire::ChangeScheduleRequest{.name = "report", .action = wire::ScheduleAction::remove});
  world.apply_requests();
  CHECK_FALSE(world.outcome());
  world.ask(wire::ChangeScheduleRequest{.name = "report"});
  CHECK(world.outcome()->code == Errc::not_found);
}

TEST_CASE("a schedule that others follow cannot be removed", "[operator][schedules]") {
  ToolWorld world;
  wire::DeployRequest load = nightly_job("after report");
  load.job.name = "load";
  world.ask(load);
  CHECK_THAT(world.outcome()->context, Catch::Contains("there is no schedule report"));
  for (const wire::DeployRequest& one : {nightly_job("0 2 * * *"), load}) {
    world.ask(one);
    world.apply_requests();
    CHECK_FALSE(world.outcome());
  }
  world.ask(wire::GetSchedules{.name = "load"});
  const std::string list = list_of(world.response<wire::ScheduleRows>(), {}).table();
  CHECK_THAT(list, Catch::Contains("after report"));

  const auto remove = [&](const char* name) {
    world.ask(wire::ChangeScheduleRequest{.name = name, .action = wire::ScheduleAction::remove});
  };
  remove("report");
  CHECK(world.outcome()->context ==
        "other schedules run after report: load; remove or change those first");
  for (const char* name : {"load", "report"}) {
    remove(name);
    world.apply_requests();
    CHECK_FALSE(world.outcome());
  }
}

TEST_CASE("another team's follower does not keep an owner from removing a schedule",
          "[operator][schedules]") {
  ToolWorld world;
  wire::DeployRequest own = nightly_job("@daily");
  own.job.stages.front().settings.role = "a";
  wire::DeployRequest other = nightly_job("after report");
  other.job.name = "load";
  other.job.stages.front().settings.role = "b";
  for (const wire::DeployRequest& one : {own, other}) {
    world.ask(one);
    world.apply_requests();
    REQUIRE_FALSE(world.outcome());
  }
  world.apply(SetGrant{{.principal = "root", .rights = {"admin"}}});
  world.apply(SetGrant{{.principal = "ann", .role = "a", .rights = {"run"}}});

  master::Effects effects;
  world.requests->on(
      world.at, *world.core,
      {.body =
           wire::ChangeScheduleRequest{.name = "report", .action = wire::ScheduleAction::remove},
       .who = "ann",
       .cancel = {},
       .caller = {.name = "ann"}},
      [](const wire::AdminBody&) {}, effects);
  world.perform(effects);
  world.apply_requests();
  CHECK_FALSE(world.state.documents().contains(document_of_schedule("report")));
}

}  // namespace cluster::operators::test
