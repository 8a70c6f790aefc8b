#include "master/history/agent_events.hpp"
#include "master/history/task_reports.hpp"
#include "master/operator/queries/event_query.hpp"
#include "master/state/digest.hpp"
#include "tests/catch.hpp"
#include "tests/unit/registry/commands.hpp"

namespace cluster::operators::test {
namespace {

namespace make = cluster::test;

struct EventWorld {
  explicit EventWorld(std::uint32_t format = registry::format_oldest_served) {
    apply(RaiseFormat{.format = format});
    apply(RegisterFramework{make::framework_record("jobs")});
    for (int i = 0; i < 20; ++i) apply(RegisterAgent{make::agent_record("a" + std::to_string(i))});
  }
  ~EventWorld() { CHECK(state.digest() == registry::recompute_digest(state)); }

  bool apply(const ClusterCommand& command) {
    const auto decoded = decode_registry_command(encode(command).view());
    return master::result_of(state.apply(state.applied().next(), decoded.value())).has_value();
  }
  void commit(master::Effects& effects) {
    for (const auto& action : std::exchange(effects.actions, {})) {
      apply(std::get<master::Propose>(action).command);
    }
  }
  TaskKey launch(std::uint32_t index) {
    if (index == 0)
      apply(SubmitJob{make::job_spec("array", {make::stage("s", 1000, 2)}), make::wall(2)});
    TaskKey task = make::key("jobs", "t" + std::to_string(index));
    REQUIRE(apply(
        make::launch(task, "a" + std::to_string(index % 20), JobRef{JobId("array"), 0, index, 1})));
    return task;
  }
  void record(const char* kind, const char* role, const std::string& service, std::int64_t at = 5) {
    apply(RecordEvents{{{.at = make::wall(at), .kind = kind, .role = role, .service = service}}});
  }
  wire::AdminBody ask(const wire::GetEventHistory& request, const std::string& who = "root") {
    return answer(request, {.state = state.view()},
                  registry::AccessControl(state).rights_of({.name = who}));
  }
  std::vector<RecordedEvent> events(EventHistoryOptions filter, const std::string& who = "root") {
    return ask({.filter = std::move(filter)}, who).get<EventHistory>().events;
  }

  ClusterState state{{.events_kept = 200}};
};

}  // namespace

TEST_CASE("the failures of a large array are counted in a few events", "[events]") {
  EventWorld world;
  for (std::uint32_t i = 0; i < 1000; ++i) {
    world.apply(make::end_of(world.launch(i), TaskState::failed, 10 + i));
  }

  const auto all = world.events({.job = "array"});
  REQUIRE(all.size() == 9);
  CHECK(all.front().task == "t0");
  CHECK(all.front().last_task == "t980");
  CHECK(all.front().message == "exited with code 7");
  CHECK(all.back().agent.empty());
  CHECK(all.back().count == 600);
  CHECK(world.events({.agent = "a3", .kind = "task"}).at(0).count == 50);
}

TEST_CASE("a repeat after a long pause is a new event", "[events]") {
  EventWorld world;
  for (const int minute : {1, 11, 21, 40}) world.record("task_failed", "*", "web", minute * 60'000);

  CHECK(world.events({.service = "web"}).at(0).count == 3);
  CHECK(world.events({.since = make::wall(15 * 60'000)}).size() == 2);
  CHECK(world.events({.since = make::wall(22 * 60'000)}).size() == 1);
  CHECK(world.events({.until = make::wall(2 * 60'000), .service = "web"}).size() == 1);
  CHECK(world.events({.after = world.state.applied().value() - 1}).size() == 1);
  CHECK(world.ask({.filter = {.limit = 2}}).get<EventHistory>().omitted == 20);
  CHECK(world.ask({.filter = {.kind = "deploy"}}).is<wire::Failure>());
}

TEST_CASE("a full history evicts the events of the noisiest team and source", "[events]") {
  EventWorld world;
  world.record("deployment_started", "quiet", "db");
  world.record("deployment_started", "loud", "web");
  for (std::int64_t hour = 1; hour <= 600; ++hour) {
    world.record("task_failed", "loud/a", "web", hour * 3'600'000);
    world.record("task_failed", "quiet", "lab~s" + std::to_string(hour), hour * 3'600'000);
    REQUIRE(world.state.events().size() <= 200);
  }

  CHECK(world.events({.kind = "deployment"}).size() == 2);
  CHECK(world.events({.kind = "agent_joined"}).size() == 20);
  CHECK(world.events({.since = make::wall(551 * std::int64_t{3'600'000})}).size() == 100);
}

TEST_CASE("callers see the events of their roles, and projects have their own", "[events]") {
  EventWorld world;
  world.apply(SetGrant{{.principal = "root", .rights = {"admin"}}});
  world.apply(SetGrant{{.principal = "ann", .role = "shop", .rights = {"viewer"}}});
  world.record("task_failed", "shop", "shop~web");
  world.record("task_failed", "bank", "web");
  world.apply(audited("root", "drain", make::wall(7),
                      SetService{AgentId("a1"), AgentRecord::Service::draining, make::wall(7)}));

  const auto own = world.events({.kind = "task"}, "ann");
  REQUIRE(own.size() == 1);
  CHECK(own[0].project == "shop");
  CHECK(world.ask({.filter = {.kind = "task", .limit = 0}}, "ann").get<EventHistory>().omitted ==
        1);
  CHECK(world.events({.kind = "agent_draining"}).at(0).actor == "root");
  CHECK(world.events({.kind = "agent_draining"}, "ann").at(0).actor.empty());
  CHECK(world.ask({.project = "shop"}).get<EventHistory>().events == own);
  CHECK(world.ask({.project = "default"}).get<EventHistory>().events ==
        world.events({.service = "web"}));
}

TEST_CASE("a late report explains a lost task once", "[events]") {
  EventWorld world;
  const TaskKey task = world.launch(0);
  world.apply(LoseAgent{AgentId("a0"), "silent", make::wall(20)});
  if (GENERATE(false, true)) world.apply(AcknowledgeTask{task});
  ExplainLoss late{task,
                   {.task = task.task,
                    .state = TaskState::failed,
                    .reason = "memory_limit",
                    .agent = AgentId("a1"),
                    .at = make::wall(10)}};

  CHECK_FALSE(world.apply(late));
  late.report.agent = AgentId("a0");
  CHECK(world.apply(late));
  CHECK_FALSE(world.apply(late));

  CHECK(world.state.history().front().status.state == TaskState::lost);
  CHECK(world.state.history().front().status.reason == "memory_limit");
  CHECK(world.events({.severity = EventSeverity::error}).at(0).reason == "memory_limit");
}

TEST_CASE("preemptions and restarts in place are events, and successes are not", "[events]") {
  EventWorld world;
  world.apply(make::end_of(world.launch(0), TaskState::finished));
  EndTask preempted = make::end_of(world.launch(1), TaskState::failed);
  preempted.status.reason = "evicted";
  world.apply(preempted);
  const TaskKey task = world.launch(2);
  const TaskStatus restarting{.reason = "restarting", .at = make::wall(30)};
  master::Effects effects;
  master::record_restart(world.state, task, {}, restarting, effects);
  master::record_restart(world.state, task, restarting, restarting, effects);
  world.commit(effects);

  const auto all = world.events({.kind = "task"});
  REQUIRE(all.size() == 2);
  CHECK(all[0].kind == "task_preempted");
  CHECK(all[1].kind == "task_restarted");
  CHECK(all[1].count == 1);
}

TEST_CASE("a new leader continues the absences that the last one recorded", "[events]") {
  EventWorld world;
  master::Effects effects;
  for (const bool returns : {false, true}) {
    master::AgentEvents leader(world.state);
    leader.on_absent(AgentId("a0"), make::wall(10), "closed");
    leader.on_present(AgentId("a1"), make::wall(11));
    if (returns) leader.on_present(AgentId("a0"), make::wall(12));
    leader.flush(effects);
    world.commit(effects);
  }

  const auto all = world.events({.since = make::wall(10)});
  REQUIRE(all.size() == 2);
  CHECK(all[0].count == 1);
  CHECK(all[1].kind == "agent_returned");
}

TEST_CASE("formats before 10 get no events", "[events]") {
  EventWorld world(9);
  world.apply(make::end_of(world.launch(0), TaskState::failed));
  world.apply(BeginTerm{.term = 2, .leader = NodeId(1), .events = {{.kind = "leader_elected"}}});

  CHECK(world.state.events().empty());
}

}  // namespace cluster::operators::test
