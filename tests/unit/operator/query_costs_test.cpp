// A query sends and visits about what it shows, however many other tasks there are.
#include <set>

#include "api/wire/admin_messages.hpp"
#include "base/task/task_needs.hpp"
#include "master/operator/queries/waiting_list.hpp"
#include "runtime/transport.hpp"
#include "tests/catch.hpp"
#include "tests/unit/operator/tool_world.hpp"
#include "tests/unit/registry/commands.hpp"

namespace cluster::operators::test {
namespace {

using SummaryCounts = std::map<std::string, std::uint64_t>;

// The job "web" has one running task, and "bulk0", "bulk1" and so on have 10,000 each.
class CrowdedState {
 public:
  explicit CrowdedState(int bulks) {
    apply(state.raise_to_served());
    apply(RegisterAgent{cluster::test::agent_record("a")});
    apply(RegisterFramework{cluster::test::framework_record(jobs_framework().value())});
    for (int i = 0; i < bulks; ++i) add_job("bulk" + std::to_string(i), 10'000, 10'000);
    add_job("web", 1, 1);
  }

  static TaskKey key_of(const std::string& job, std::uint32_t index) {
    return {jobs_framework(), TaskId(job + ".main." + std::to_string(index) + ".1")};
  }
  void add_job(const std::string& id, std::uint32_t tasks, std::uint32_t running) {
    JobSpec job = cluster::test::job_spec(id, {cluster::test::stage("main", tasks)});
    job.stages.front().settings.project = project_of_name(id);
    apply(SubmitJob{.job = job});
    for (std::uint32_t i = 0; i < running; ++i) {
      apply(cluster::test::launch(key_of(id, i), "a", JobRef{job.id, 0, i, 1}));
      living.insert({.key = key_of(id, i),
                     .committed = true,
                     .latest = TaskStatus{.state = TaskState::running}});
    }
    REQUIRE(state.find(job.id) != nullptr);
    REQUIRE(state.launched_tasks(job.id) == running);
  }
  void finish(const TaskKey& task) {
    apply(cluster::test::end_of(task, TaskState::finished));
    living.erase(task);
  }
  void apply(const ClusterCommand& command) { state.apply(state.applied().next(), command); }

  // Passes the response through the codec, and sets `visits` and `bytes`.
  template <class Response>
  Response ask(const wire::AdminBody& query,
               const registry::CallerRights& rights = registry::CallerRights::everything()) {
    const std::uint64_t before = StateReadCounts::of_this_thread().rows;
    const View view{.state = state.view(), .live = {.tasks = living.view()}};
    const Bytes sent = wire::encode(wire::AdminMessage{.body = answer(query, view, rights)});
    visits = StateReadCounts::of_this_thread().rows - before;
    bytes = sent.size();
    const wire::AdminBody response = wire::decode_admin_message(sent.view()).value().body;
    REQUIRE(response.is<Response>());
    return response.get<Response>();
  }

  ClusterState state;
  master::LivingTasks living;
  std::uint64_t visits = 0;
  std::size_t bytes = 0;
};

}  // namespace

TEST_CASE("a query about one name costs nothing for other tasks", "[operator][costs]") {
  CrowdedState world(1);
  world.add_job("shop~cart", 1, 1);
  const auto check_cost = [&](std::uint64_t visits_max) {
    CHECK(world.visits < visits_max);
    CHECK(world.bytes < 1000);
  };

  for (const char* name : {"web", "web.main.0.1", "web-main-0-1"}) {
    CHECK(world.ask<wire::TaskRows>(wire::ResolveTask{name}).rows.at(0).key ==
          CrowdedState::key_of("web", 0));
    check_cost(50);
  }
  CHECK(world.ask<wire::TaskPage>(wire::SearchTasks{.job = JobId("web")}).rows.size() == 1);
  check_cost(50);
  CHECK(world.ask<wire::TaskPage>(wire::SearchTasks{.project = "shop"}).rows.size() == 1);
  check_cost(50);
  world.ask<wire::Failure>(wire::GetTask{{{}, TaskId("web")}});
  check_cost(50);
  CHECK_THAT(world.ask<wire::Failure>(wire::ResolveTask{"web.main.0.2"}).error.context,
             Catch::Contains("did you mean 'web.main.0.1'"));
  check_cost(3000);
  CHECK_THAT(world.ask<wire::Failure>(wire::ResolveTask{"cart"}).error.context,
             Catch::Contains("did you mean 'shop~cart'"));
  check_cost(3000);
}

TEST_CASE("a summary counts every visible task, and visits those that changed",
          "[operator][costs]") {
  CrowdedState world(1);
  for (const char* job : {"queue", "shop~queue"}) world.add_job(job, 10'000, 0);
  CHECK(world.ask<wire::SummaryAnswer>(wire::GetSummary{}).tasks ==
        SummaryCounts{{"running", 10'001}, {"waiting", 20'000}});

  world.finish(CrowdedState::key_of("bulk0", 1000));
  world.apply(KillTask{CrowdedState::key_of("bulk0", 1001)});
  world.living.erase(CrowdedState::key_of("bulk0", 1002));

  SummaryCounts expected{
      {"running", 9998}, {"finished", 1}, {"killing", 1}, {"staging", 1}, {"waiting", 20'000}};
  CHECK(world.ask<wire::SummaryAnswer>(wire::GetSummary{}).tasks == expected);
  CHECK(world.visits < 1500);
  CHECK(world.bytes < 1000);
  expected["waiting"] = 10'000;
  CHECK(world.ask<wire::SummaryAnswer>(wire::GetSummary{"default"}).tasks == expected);

  world.apply(SetGrant{{.id = "1", .principal = "boss", .rights = {"admin"}}});
  world.apply(SetGrant{{.id = "2", .principal = "ann", .job = "web", .rights = {"viewer"}}});
  const auto rights = registry::AccessControl(world.state).rights_of({.name = "ann"});
  const auto own = world.ask<wire::SummaryAnswer>(wire::GetSummary{}, rights);
  CHECK(own.tasks == SummaryCounts{{"running", 1}});
  CHECK(own.jobs == SummaryCounts{{"active", 1}});
  CHECK(world.ask<wire::SummaryAnswer>(wire::GetSummary{"shop"}, rights).tasks.empty());
}

TEST_CASE("an explanation visits no running tasks of other jobs", "[operator][costs]") {
  CrowdedState world(1);
  world.add_job("web.more", 2, 2);

  const auto job = world.ask<wire::Explanation>(wire::GetExplanation{.name = "web"});
  CHECK(world.visits < 100);
  REQUIRE(job.reasons.size() == 1);
  CHECK_THAT(job.reasons.front(), Catch::StartsWith("web.main.0.1 may still run"));
  CHECK_THAT(world.ask<wire::Explanation>(wire::GetExplanation{.name = "web.main.0.1"}).summary,
             Catch::StartsWith("web.main.0.1 is running"));
  CHECK(world.visits < 100);
  world.ask<wire::Failure>(wire::GetExplanation{.name = "none"});
  CHECK(world.visits < 100);
}

TEST_CASE("the list of roles visits the tasks that changed", "[operator][costs]") {
  CrowdedState world(1);
  AgentRecord agent = cluster::test::agent_record("b");
  agent.total.set("cpus", Scalar::whole(2));
  agent.reservations = {
      {.holders = {{.role = "zoo", .is_static = true}}, .resources = agent.total}};
  world.apply(RegisterAgent{agent});
  CHECK(world.ask<wire::RoleRows>(wire::GetRoles{}).rows.at(0).tasks == 10'001);

  world.finish(CrowdedState::key_of("bulk0", 1000));

  const auto roles = world.ask<wire::RoleRows>(wire::GetRoles{});
  CHECK(world.visits < 1500);
  CHECK(roles.rows.at(0).tasks == 10'000);
  CHECK(roles.rows.at(1).used == agent.total);
}

TEST_CASE("a member's counts and lists skip the tasks of others", "[operator][costs]") {
  CrowdedState world(1);
  world.apply(SetGrant{{.id = "1", .principal = "boss", .rights = {"admin"}}});
  world.apply(SetGrant{{.id = "2", .principal = "ann", .job = "web", .rights = {"viewer"}}});
  const auto rights = registry::AccessControl(world.state).rights_of({.name = "ann"});
  world.ask<wire::SummaryAnswer>(wire::GetSummary{}, rights);

  world.finish(CrowdedState::key_of("bulk0", 1000));

  CHECK(world.ask<wire::SummaryAnswer>(wire::GetSummary{}, rights).tasks ==
        SummaryCounts{{"running", 1}});
  CHECK(world.visits < 1500);
  CHECK(world.ask<wire::TaskPage>(wire::SearchTasks{}, rights).rows.size() == 1);
  CHECK(world.visits < 200);
}

TEST_CASE("pages list each of 80,000 tasks once, while some of them end", "[operator][costs]") {
  CrowdedState world(8);
  std::set<TaskKey> listed;
  std::size_t rows = 0;

  wire::SearchTasks request;
  for (std::uint32_t i = 0; i == 0 || request.after; ++i) {
    const auto page = world.ask<wire::TaskPage>(request);
    CHECK(world.bytes < 2 * wire::list_page_size);
    CHECK(world.visits < 5 * page.rows.size() + 100);
    for (const wire::TaskRow& row : page.rows) listed.insert(row.key);
    rows += page.rows.size();
    request.after = page.last;
    for (const char* job : {"bulk0", "bulk7"}) {
      world.finish(CrowdedState::key_of(job, i));
      world.apply(AcknowledgeTask{CrowdedState::key_of(job, i)});
    }
  }

  CHECK(listed.size() == 80'001);
  CHECK(rows == 80'001);
}

TEST_CASE("pages list each job once", "[operator][costs]") {
  CrowdedState world(0);
  for (int i = 0; i < 6000; ++i) world.add_job("j" + std::to_string(i), 1, 0);

  const auto first = world.ask<wire::FoundJobs>(wire::SearchJobs{});
  CHECK(world.bytes < 2 * wire::list_page_size);
  const auto second = world.ask<wire::FoundJobs>(wire::SearchJobs{.first = first.next});

  CHECK(first.jobs.size() + second.jobs.size() == 6001);
  CHECK(first.jobs.back().spec.id < second.jobs.at(0).spec.id);
  CHECK(second.next.empty());
  CHECK(world.visits < second.jobs.size() + 100);

  world.finish(CrowdedState::key_of("web", 0));
  const wire::AdminMessage open{
      .body = wire::SearchJobs{.filter = {.since = WallTime::max()}, .first = first.next}};
  const auto received = wire::decode_admin_message(wire::encode(open).view()).value();
  CHECK(received.body.get<wire::SearchJobs>().filter.since > WallTime(std::chrono::years(200)));
  CHECK(world.ask<wire::FoundJobs>(received.body).jobs.size() == second.jobs.size() - 1);
}

TEST_CASE("an earlier list of waiting tasks loses those that wait no longer", "[operator]") {
  CrowdedState world(0);
  world.add_job("half", 2, 1);
  world.add_job("stopped", 1, 0);
  world.apply(StopJob{.job = JobId("stopped")});
  View view{.state = world.state.view()};
  for (const char* job : {"half", "stopped", "removed", "reused"}) {
    for (std::uint32_t i = 0; i < 3; ++i)
      view.waiting.push_back(
          {.key = CrowdedState::key_of(job, i), .job = JobRef{JobId(job), 0, i, 1}});
  }
  const JobSubmissions submissions = submissions_of_waiting(view);
  world.add_job("reused", 3, 0);
  view.state = world.state.view();

  drop_outdated_waiting(view, submissions);

  REQUIRE(view.waiting.size() == 1);
  CHECK(view.waiting.front().key == CrowdedState::key_of("half", 1));
}

TEST_CASE("tasks with the same ports on different agents share their resources",
          "[operator][costs]") {
  CrowdedState world(0);
  world.apply(RegisterAgent{cluster::test::agent_record("b")});
  world.add_job("app", 4, 0);
  std::set<const Resources*> copies;

  for (std::uint32_t i = 0; i < 4; ++i) {
    const TaskKey key = CrowdedState::key_of("app", i);
    const char* ports = i % 2 == 0 ? "ports:[31000-31000]" : "ports:[31001-31001]";
    world.apply(LaunchTask{{.key = key,
                            .agent = AgentId(i < 2 ? "a" : "b"),
                            .resources = Resources::parse(ports).value(),
                            .job = JobRef{JobId("app"), 0, i, 1}}});
    REQUIRE(world.state.find(key) != nullptr);
    copies.insert(&world.state.find(key)->resources.get());
  }

  CHECK(copies.size() == 2);
}

TEST_CASE("one response has room for 5,000 agents with all features", "[operator][costs]") {
  CrowdedState world(0);
  std::vector<AgentFeature> features;
  for (const std::string& need : all_needs()) features.push_back({need});
  View view{.state = world.state.view()};
  view.live.features.emplace(AgentId("a"), features);

  const Bytes one = wire::encode(wire::AdminMessage{.body = answer(wire::GetAgents{}, view)});

  constexpr std::size_t room_for_reports = 1000;
  CHECK(one.size() + room_for_reports < runtime::message_size_max / 5000);
}

TEST_CASE("pages list each service once", "[operator][costs]") {
  CrowdedState world(0);
  for (int i = 0; i < 9000; ++i) {
    const std::string name = "s" + std::to_string(i);
    world.apply(documents::services.write(name, {.name = name}, 0));
  }

  const auto first = world.ask<wire::ServiceRows>(wire::GetServices{.paged = true});
  CHECK(world.bytes < 2 * wire::list_page_size);
  const auto rest = world.ask<wire::ServiceRows>(wire::GetServices{.first = first.next});

  CHECK(first.rows.size() + rest.rows.size() == 9000);
  CHECK(first.rows.back().record.name < rest.rows.at(0).record.name);
}

TEST_CASE("only a list of all tasks has the whole queue explained", "[operator][costs]") {
  CrowdedState world(0);
  for (const char* job : {"queue", "shop~queue"}) world.add_job(job, 1, 0);
  const auto rights = registry::CallerRights::everything();
  WaitingScope scope;

  scope.add(wire::GetSummary{}, rights, world.state);
  CHECK(scope.empty());
  scope.add(wire::ResolveTask{"web"}, rights, world.state);
  scope.add(wire::SearchTasks{.project = "shop"}, rights, world.state);
  CHECK(scope.names == std::set<std::string>{"shop~queue", "web"});
  CHECK_FALSE(scope.has_others);
  scope.add(wire::SearchTasks{}, rights, world.state);
  CHECK(scope.has_others);
}

TEST_CASE("a query whose sender has left is not computed", "[operator][costs]") {
  ToolWorld world;
  std::stop_source sender;
  master::Effects effects;
  world.requests->on(
      world.at, *world.core, {.body = wire::GetTasks{}, .cancel = sender.get_token()},
      [&](wire::AdminBody response) { world.responses.push_back(std::move(response)); }, effects);

  sender.request_stop();
  respond_to_query(world.requests->take_queries().at(0), View(), complete_requests());

  CHECK(world.response<wire::Failure>().error.code == Errc::cancelled);
}

}  // namespace cluster::operators::test
