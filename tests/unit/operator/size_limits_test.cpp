// The limits for a cluster's size, and the totals from which limits, metrics and the status come.
#include "api/model/size_limits.hpp"
#include "api/wire/schedule_messages.hpp"
#include "api/wire/service_messages.hpp"
#include "master/operator/queries/state_metrics.hpp"
#include "master/operator/queries/visible_counts.hpp"
#include "master/state/totals.hpp"
#include "tests/unit/operator/tool_world.hpp"

namespace cluster::operators::test {
namespace {

JobSpec sized_job(const std::string& name, std::uint32_t instances = 1,
                  JobKind kind = JobKind::batch) {
  StageSpec stage{.name = "main", .instances = instances, .resources = resources("cpus:1;mem:1")};
  stage.command.argv = {"true"};
  stage.settings.project = project_of_name(name);
  return {.id = JobId(name), .name = name, .kind = kind, .stages = {stage}};
}

wire::DeployRequest sized_service(const std::string& name, std::uint32_t instances) {
  wire::DeployRequest request{.job = sized_job(name, instances, JobKind::service)};
  request.is_forced = true;
  return request;
}

wire::ChangeServiceRequest scaling_to(const std::string& name, std::uint32_t instances) {
  wire::ChangeServiceRequest request{
      .name = name, .action = wire::ServiceAction::scale, .number = instances};
  request.is_forced = true;
  return request;
}

struct SizedWorld : ToolWorld {
  explicit SizedWorld(const SizeLimitsRecord& sizes = {}) { limit(sizes); }
  void limit(const SizeLimitsRecord& sizes) {
    apply(documents::size_limits.write({}, sizes, documents::size_limits.find(state).revision()));
  }

  // Returns the option that the refusal names, or an empty text after a success.
  std::string exceeded_by(wire::AdminBody request) {
    ask(std::move(request));
    apply_requests();
    CHECK(state.problem_of_indexes().empty());
    const auto error = outcome();
    if (!error) return {};
    INFO(error->context);
    REQUIRE(error->code == Errc::too_large);
    return error->context.substr(error->context.rfind(' ') + 1);
  }
  double metric(const std::string& name) const {
    const Metrics all = state_metrics(state);
    const auto found = std::ranges::find(all, name, &Metric::name);
    REQUIRE(found != all.end());
    return found->value;
  }
  VisibleCounts visible_to(const char* name) const {
    return count_visible(state, registry::AccessControl(state).rights_of({.name = name}));
  }
};

TEST_CASE("jobs beyond the limit are refused until others end", "[operator][size]") {
  SizedWorld world({.jobs = 1});
  CHECK(world.exceeded_by(sized_service("web", 1)).empty());
  CHECK(world.exceeded_by(wire::SubmitJobRequest{sized_job("a")}).empty());

  CHECK(world.exceeded_by(wire::SubmitJobRequest{sized_job("b")}) == "--max-jobs");
  CHECK(world.exceeded_by(wire::PlanRequest{
            .deploy = wire::DeployRequest{.job = sized_job("b")}}) == "--max-jobs");
  CHECK(world.exceeded_by(wire::SubmitJobRequest{sized_job("a")}).empty());  // A repetition.

  CHECK(world.exceeded_by(wire::StopJobRequest{JobId("a")}).empty());
  CHECK(world.exceeded_by(wire::SubmitJobRequest{sized_job("b")}).empty());
  CHECK(world.exceeded_by(wire::RetryJobRequest{JobId("a")}) == "--max-jobs");

  CHECK(world
            .exceeded_by(
                wire::DeployRequest{.job = sized_job("daily"), .schedule = {.times = "@daily"}})
            .empty());
  CHECK(world.exceeded_by(wire::ChangeScheduleRequest{"daily", wire::ScheduleAction::run}) ==
        "--max-jobs");
}

TEST_CASE("services and their instances grow only up to their limits", "[operator][size]") {
  SizedWorld world({.services = 1, .instances = 5});
  CHECK(world.exceeded_by(sized_service("web", 6)) == "--max-instances");
  CHECK(world.exceeded_by(sized_service("web", 3)).empty());
  CHECK(world.exceeded_by(sized_service("db", 1)) == "--max-services");
  CHECK(world.exceeded_by(wire::PlanRequest{.deploy = sized_service("db", 1)}) == "--max-services");
  CHECK(world.exceeded_by(scaling_to("web", 4)).empty());
  CHECK(world.exceeded_by(wire::SubmitJobRequest{sized_job("plain", 1, JobKind::service)}).empty());
  CHECK(world.exceeded_by(scaling_to("web", 5)) == "--max-instances");
  CHECK(world.exceeded_by(scaling_to("plain", 2)) == "--max-instances");
}

TEST_CASE("a cluster above its limits can still update and shrink its services",
          "[operator][size]") {
  SizedWorld world;
  for (const char* name : {"web", "db"}) CHECK(world.exceeded_by(sized_service(name, 3)).empty());
  world.limit({.services = 1, .instances = 1, .tasks = 1});
  world.lead_again();

  wire::DeployRequest update = sized_service("web", 3);
  update.job.stages.front().command.argv = {"newer"};
  CHECK(world.exceeded_by(update).empty());
  CHECK(world.exceeded_by(scaling_to("db", 2)).empty());
  CHECK(world.exceeded_by(scaling_to("db", 3)) == "--max-instances");
}

TEST_CASE("the limit for tasks covers frameworks, but not what waits in arrays",
          "[operator][size]") {
  SizedWorld world({.tasks = 3});
  JobSpec array = sized_job("array", 100);
  array.stages.front().settings.array = "1-100";
  CHECK(world.exceeded_by(wire::SubmitJobRequest{array}).empty());
  CHECK(world.exceeded_by(wire::SubmitJobRequest{sized_job("a", 2)}).empty());
  CHECK(world.exceeded_by(wire::SubmitJobRequest{sized_job("b", 2)}) == "--max-tasks");

  world.agent("a1");
  const SessionId framework = world.framework();
  for (const char* task : {"t1", "t2"}) {
    world.accept(framework, world.offers(framework).at(0).id, {task_spec(task)});
    world.apply_all();
    CHECK(world.state.open_tasks() == 1);
  }
  CHECK(world.metric("cluster_master_cpus_reserved") == 1);
  CHECK(world.metric("cluster_master_role_share{role=\"*\"}") == 0.25);
}

TEST_CASE("a full cluster refuses new agents and takes former ones back", "[operator][size]") {
  SizedWorld world({.agents = 1});
  const auto refusals_of = [&](const char* id, ClusterUid joined) {
    const SessionId session = world.open(Lane::agent);
    auto request = world.description(id, "cpus:1");
    request.cluster = joined;
    world.agent_says(session, request);
    world.apply_all();
    return world.heard<wire::AgentRefused>(session);
  };
  CHECK(refusals_of("first", {}).empty());
  CHECK(refusals_of("second", {}).at(0).error.code == Errc::too_large);
  CHECK(refusals_of("former", world.options.cluster).empty());
  world.limit({.agents = 3});
  CHECK(refusals_of("second", {}).empty());
}

TEST_CASE("the memory of jobs refuses new work, but none that the cluster has",
          "[operator][size]") {
  SizedWorld world({.job_mib = 1});
  wire::DeployRequest service = sized_service("web", 1);
  const wire::DeployRequest schedule{.job = sized_job("daily"), .schedule = {.times = "@daily"}};
  REQUIRE(world.exceeded_by(service).empty());
  REQUIRE(world.exceeded_by(schedule).empty());
  for (const char* name : {"a", "b"})  // Each takes 1.2 MB.
    REQUIRE(world.exceeded_by(wire::SubmitJobRequest{sized_job(name, 6000)}).empty());
  world.apply(StopJob{.job = JobId("b")});
  world.apply(RaiseFormat{registry::format_of_safe_defaults, "test"});

  CHECK(world.metric("cluster_master_size{kind=\"job_mib\"}") == 2);
  CHECK(world.exceeded_by(wire::SubmitJobRequest{sized_job("c")}) == "--max-job-mib");
  CHECK(world.exceeded_by(sized_service("other", 1)) == "--max-job-mib");
  CHECK(world.exceeded_by(wire::RetryJobRequest{JobId("b")}).empty());
  CHECK(world
            .exceeded_by(
                wire::ChangeScheduleRequest{.name = "daily", .action = wire::ScheduleAction::run})
            .empty());
  service.job.stages.front().command.argv = {"a longer command"};
  CHECK(world.exceeded_by(service).empty());
  service.job.stages.front().command.argv.resize(8, std::string(30'000, 'x'));
  CHECK(world.exceeded_by(service) == "--max-job-mib");

  for (const char* name : {"a", "b"}) world.apply(StopJob{.job = JobId(name)});
  CHECK(world.exceeded_by(wire::SubmitJobRequest{sized_job("c")}).empty());
}

TEST_CASE("metrics and the status read no unchanged jobs of others", "[operator][size]") {
  SizedWorld world;
  world.apply(SetGrant{{.principal = "root", .rights = {"admin"}}});
  world.apply(SetGrant{{.principal = "alice", .job = "shop~*", .rights = {"viewer"}}});
  world.apply(SetGrant{{.principal = "bob", .job = "default~*", .rights = {"viewer"}}});
  for (const char* name : {"a", "shop~a", "z"}) world.apply(SubmitJob{.job = sized_job(name)});
  std::vector<std::uint64_t> reads;
  for (std::uint32_t i = 1; i <= 50; ++i) {
    world.apply(SubmitJob{.job = sized_job("other~job" + std::to_string(i), 2)});
    StateReadCounts::of_this_thread() = {};
    CHECK(world.metric("cluster_master_tasks_waiting") == 3 + 2 * i);
    CHECK(world.metric("cluster_master_size{kind=\"jobs\"}") == 3 + i);
    CHECK(world.visible_to("root").jobs == 3 + i);
    CHECK(world.visible_to("alice").jobs == 1);
    CHECK(world.visible_to("bob").jobs == 2);
    reads.push_back(StateReadCounts::of_this_thread().rows);
  }
  CHECK(reads.back() == reads[1]);
}

}  // namespace
}  // namespace cluster::operators::test
