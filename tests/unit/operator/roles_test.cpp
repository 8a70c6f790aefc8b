// Tests what roles use, and the texts of amounts.
#include "api/lists/amounts.hpp"
#include "api/wire/resource_messages.hpp"
#include "master/operator/queries/queries.hpp"
#include "tests/catch.hpp"
#include "tests/unit/registry/commands.hpp"

namespace cluster::operators::test {
namespace {

using Catch::Contains;

Resources resources_in(const char* text) { return Resources::parse(text).value(); }

// Two agents, and the framework of the cluster's own jobs.
class RoleWorld {
 public:
  RoleWorld() {
    apply(state.raise_to_served());
    for (const char* id : {"a", "b"}) {
      AgentRecord agent = cluster::test::agent_record(id);
      agent.total = resources_in("cpus:5;mem:500;ports:[1-9]");
      apply(RegisterAgent{agent});
    }
    apply(RegisterFramework{cluster::test::framework_record(jobs_framework().value())});
  }
  void apply(const ClusterCommand& command) { state.apply(state.applied().next(), command); }

  // Runs the only task of a job.
  void run(const char* id, const char* role, const char* needs) {
    JobSpec job = cluster::test::job_spec(id, {cluster::test::stage("s", 1)});
    job.stages.front().settings.role = role;
    job.stages.front().settings.task_class = TaskClass::batch;
    apply(SubmitJob{.job = job});
    LaunchTask launch = cluster::test::launch({jobs_framework(), TaskId(id)}, "a",
                                              JobRef{.job = JobId(id), .attempt = 1});
    launch.task.resources = resources_in(needs);
    apply(launch);
  }

  std::map<std::string, wire::RoleRow> roles() {
    std::map<std::string, wire::RoleRow> rows;
    const wire::AdminBody all = answer(wire::GetRoles{}, {.state = state.view()});
    for (const wire::RoleRow& row : all.get<wire::RoleRows>().rows) rows[row.record.name] = row;
    return rows;
  }

  ClusterState state;
};

}  // namespace

TEST_CASE("a role uses what its jobs and the roles within it use", "[operator][roles]") {
  RoleWorld world;
  world.run("plain", "", "cpus:1;mem:10");
  world.run("search", "eng/search", "cpus:2;mem:500");
  world.run("ads", "eng/ads", "cpus:3;mem:10");
  auto roles = world.roles();
  REQUIRE(roles.size() == 4);
  CHECK(roles["*"].used == resources_in("cpus:1;mem:10"));
  CHECK(roles["eng"].used == resources_in("cpus:5;mem:510"));
  CHECK(roles["eng"].tasks == 2);
  CHECK(roles["eng"].share == Approx(0.51));
  CHECK(roles["eng/ads"].share == Approx(0.3));

  world.apply(cluster::test::end_of({jobs_framework(), TaskId("ads")}, TaskState::finished));
  CHECK_FALSE(world.roles().contains("eng/ads"));
  // A quota is shown whether anything is used or not.
  world.apply(SetQuota{.role = "ops", .guarantee = {}, .limit = {{"cpus", Scalar()}}});
  roles = world.roles();
  CHECK(roles["ops"].share == 0);
  CHECK(roles["ops"].record.limit == Amounts{{"cpus", Scalar()}});
}

TEST_CASE("a task has the role and the class of its job", "[operator][roles]") {
  RoleWorld world;
  world.run("search", "eng/search", "cpus:2");
  const wire::AdminBody all = answer(wire::GetTasks{}, {.state = world.state.view()});
  const auto& rows = all.get<wire::TaskRows>().rows;
  REQUIRE(rows.size() == 1);
  CHECK(rows[0].standing == wire::TaskStanding{.role = "eng/search", .task_class = "batch"});
}

TEST_CASE("amounts are read like resources, and can be 0", "[operator][roles]") {
  const auto parsed = [](const char* text) { return parse_amounts(text).value(); };
  CHECK(amounts_text(parsed(" cpus : 1.5 ; gpus:0;mem:64GiB")) == "cpus:1.5;gpus:0;mem:65536");
  CHECK(parsed("").empty());
  CHECK(parsed("none").empty());
  CHECK_THAT(parse_amounts("ports:[1-2]").error().context, Contains("'ports' is no amount"));
  CHECK_THAT(parse_amounts("cpus:-1").error().context, Contains("column 6"));
  CHECK_THAT(parse_amounts("cpus:1;cpus:0").error().context, Contains("given twice"));
}

}  // namespace cluster::operators::test
