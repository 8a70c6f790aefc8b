// Rounds skip waiting jobs until what they lack appears, and choose agents without a comparison.
#include "api/model/format.hpp"
#include "base/random.hpp"
#include "master/jobs/round_budget.hpp"
#include "tests/unit/jobs/world.hpp"

namespace cluster::jobs {
namespace {

struct BlockingWorld : JobWorld {
  BlockingWorld() { apply(RaiseFormat{.format = registry::format_newest()}); }

  void join(const std::string& agent, std::string_view total, const Ids& features = {}) {
    add_agent(agent, total);
    set_free(agent, amount(total), features);
  }
  void add_batch(const std::string& id, const StageSpec& stage) {
    submit(job_of(id, JobKind::batch, {stage}));
  }
  // Runs rounds until nothing more happens, and returns the launches.
  std::vector<JobLaunch> settle() {
    std::vector<JobLaunch> all;
    do {
      place();
      for (const FirstLaunches& first : std::exchange(effects.first_launches, {})) {
        apply(first.homes);
        std::ranges::copy(first.launches, std::back_inserter(effects.launches));
      }
      for (const JobLaunch& launch : std::exchange(effects.launches, {})) {
        REQUIRE(commit_launch(launch.task, launch.agent.value()));
        all.push_back(launch);
      }
    } while (core->wants_places());
    return all;
  }
  // Returns the visited jobs and rows.
  std::uint64_t cost_of_small_job(const std::string& id) {
    const auto count = [&] {
      return core->visited_jobs() + StateReadCounts::of_this_thread().rows;
    };
    const std::uint64_t before = count();
    add_batch(id, stage_of("main", 1, "cpus:0.1"));
    REQUIRE(settle().size() == 1);
    finish(id + ".main.0.1");
    settle();
    return count() - before;
  }
  std::uint64_t steady_cost() {
    cost_of_small_job("first");
    return cost_of_small_job("second");
  }
};

// Only the agent "late" can run this.
StageSpec stage_lacking(const std::string& kind, int number) {
  StageSpec stage = stage_of("main", 1, "cpus:5");
  TaskSettings& settings = stage.settings;
  if (kind == "sizes") stage.resources.set("mem", Scalar::whole(100 - number));
  if (kind == "roles") settings.role = "team" + std::to_string(number);
  if (kind == "preemption") settings.priority = 5;
  if (kind == "groups") settings.colocate = "g" + std::to_string(number);
  if (kind == "gangs") {
    stage.instances = 5;
    settings.gang = true;
  }
  if (kind == "rules") settings.placement = {{.value = "late"}};
  if (kind == "features")
    settings.volumes = {
        {.kind = VolumeKind::persistent, .source = "v", .target = "/v", .shared = true}};
  if (kind == "gangs" || kind == "rules" || kind == "features") stage.resources = amount("cpus:1");
  return stage;
}

JobSpec wide_job_of(std::size_t count) {
  std::vector<StageSpec> stages(count, stage_of("", 1, "cpus:1"));
  for (std::size_t i = 0; i < count; ++i) {
    stages[i].name = "s" + std::to_string(i);
    stages[i].settings.role = "eng";
  }
  return job_of("wide", JobKind::batch, stages);
}

}  // namespace

TEST_CASE("a round has time for launches however long its preparation took", "[jobs]") {
  const auto launches_after = [](int preparation_ms) {
    RoundBudget budget{Time()};
    Time now{std::chrono::milliseconds(preparation_ms)};
    std::size_t launches = 1;
    for (; budget.has_time(now, launches); ++launches) now += std::chrono::milliseconds(1);
    return launches;
  };

  CHECK(launches_after(1) == 25);
  CHECK(launches_after(20) == 21);
  CHECK(launches_after(200) == 26);
}

TEST_CASE("a job that needs a GPU reads only the agents that have some", "[jobs]") {
  const auto cost_among = [](int others) {
    BlockingWorld world;
    for (int i = 0; i < others; ++i) world.join("plain" + std::to_string(i), "cpus:4");
    const auto launches_of = [&](const std::string& id) {
      world.add_batch(id, stage_of("main", 1, "cpus:1;gpus:1"));
      return world.settle().size();
    };
    world.join("early", "cpus:4;gpus:1");
    REQUIRE(launches_of("first") == 1);
    world.join("late", "cpus:4;gpus:1");
    const std::uint64_t before = StateReadCounts::of_this_thread().rows;
    REQUIRE(launches_of("second") == 1);
    REQUIRE(launches_of("third") == 0);
    world.cost_of_small_job("small");  // Its end starts a search for room to gather.
    return StateReadCounts::of_this_thread().rows - before;
  };

  CHECK(cost_among(200) == cost_among(20));
}

TEST_CASE("waiting jobs cost nothing until an agent can run them", "[jobs][blocking]") {
  const std::string kind =
      GENERATE("sizes", "roles", "preemption", "groups", "gangs", "rules", "features");
  CAPTURE(kind);
  const auto cost_beside = [&](int jobs) {
    BlockingWorld world;
    world.join("a", all_of_agent);
    for (int i = 0; i < jobs; ++i) world.add_batch("w" + std::to_string(i), stage_lacking(kind, i));
    CHECK(world.settle().empty());
    const std::uint64_t cost = world.steady_cost();
    CHECK(world.core->pending(world.now).rows.back().why.substr(0, 12) ==
          world.why().substr(0, 12));

    const std::uint64_t visited = world.core->visited_jobs();
    world.join("late", "cpus:1000;mem:100000", {"volumes", "volumes.shared"});
    const std::vector<JobLaunch> launches = world.settle();
    CHECK_FALSE(world.core->instances().has_demand());
    CHECK(world.core->visited_jobs() - visited <= 8 * launches.size());
    if (kind != "roles") CHECK(launches.at(0).task.job->job == JobId("w0"));
    return cost;
  };

  CHECK(cost_beside(60) == cost_beside(6));
}

TEST_CASE("a round does not try all of many equal stages", "[jobs][blocking]") {
  const bool has_limit = GENERATE(false, true);
  CAPTURE(has_limit);
  const auto cost_with = [&](std::size_t count) {
    BlockingWorld world;
    world.join("a", has_limit ? "cpus:4;mem:4096" : "cpus:2;mem:4096");
    if (has_limit)
      world.allocator->set_quota("eng", {.guarantee = {}, .limit = {{"cpus", Scalar::whole(2)}}});
    world.submit(wide_job_of(count));
    REQUIRE(world.settle().size() == 2);
    const std::uint64_t cost = world.core->visited_jobs();
    CHECK(world.core->pending(world.now).rows.back().why == world.why());

    for (std::size_t i = 0; i + 2 < count; ++i) {
      world.finish("wide.s" + std::to_string(i) + ".0.1");
      REQUIRE(world.settle().size() == 1);
    }
    return cost;
  };

  CHECK(cost_with(140) == cost_with(70));
}

TEST_CASE_METHOD(BlockingWorld, "a small stage starts behind many that are too large",
                 "[jobs][blocking]") {
  join("a", "cpus:0.5;mem:4096");
  JobSpec job = wide_job_of(100);
  job.stages.back().resources = amount("cpus:0.5");

  submit(job);

  CHECK(settle().size() == 1);
}

TEST_CASE_METHOD(BlockingWorld, "the end of a task unblocks jobs under the same limit",
                 "[jobs][blocking]") {
  join("a", all_of_agent);
  allocator->set_quota("eng", {.guarantee = {}, .limit = {{"cpus", Scalar::whole(1)}}});
  StageSpec stage = stage_of("main", 1);
  for (const std::string team : {"web", "db"}) {
    stage.settings.role = "eng/" + team;
    add_batch(team, stage);
    CHECK(settle().size() == (team == "web" ? 1 : 0));
  }

  finish("web.main.0.1");

  CHECK(settle().size() == 1);
}

TEST_CASE_METHOD(BlockingWorld, "a gang is unblocked by the last of several ends",
                 "[jobs][blocking]") {
  join("a", all_of_agent);
  add_batch("busy", stage_of("main", 3));
  REQUIRE(settle().size() == 3);
  StageSpec gang = stage_of("main", 3);
  gang.settings.gang = true;
  add_batch("gang", gang);
  REQUIRE(settle().empty());
  const std::uint64_t visited = core->visited_jobs();

  finish("busy.main.0.1");
  CHECK(settle().empty());
  CHECK(core->visited_jobs() == visited);
  finish("busy.main.1.1");
  CHECK(settle().size() == 3);
}

TEST_CASE("jobs and volumes that wait for one agent cost nothing elsewhere", "[jobs][blocking]") {
  const auto cost_beside = [](int count) {
    BlockingWorld world;
    world.join("home", "cpus:" + std::to_string(count + 1), {"volumes"});
    StageSpec member = stage_of("main", 1);
    member.settings.colocate = "group";
    for (int i = 0; i < count; ++i) {
      JobSpec job =
          job_of("db" + std::to_string(i), JobKind::service, {stage_lacking("features", i)});
      job.service = job.id.value();
      job.version = 1;
      job.stages.front().settings.ordered = true;
      job.stages.front().settings.volumes.front().shared = false;
      world.submit(job);
    }
    world.settle();
    for (int i = 0; i < count; ++i) world.add_batch("m" + std::to_string(i), member);
    REQUIRE(world.settle().size() == 1);
    world.allocator->remove_agent(AgentId("home"));
    world.apply(LoseAgent{.agent = AgentId("home"), .reason = "agent_lost", .at = world.wall});
    for (int i = 0; i < count; ++i)
      world.end("db" + std::to_string(i) + ".main.0.1", TaskState::lost);
    world.join("other", all_of_agent, {"volumes"});
    world.pass(std::chrono::seconds(20));
    const std::uint64_t cost = world.steady_cost();

    world.add_agent("home", "cpus:1000");
    CHECK(world.settle().empty());
    world.set_free("home", amount("cpus:1000"), {"volumes"});
    CHECK(std::ssize(world.settle()) == 2 * count);
    return cost;
  };

  CHECK(cost_beside(30) == cost_beside(3));
}

TEST_CASE("a job without rules reads no more in a cluster with more agents", "[jobs][blocking]") {
  const auto cost_with = [](int agents) {
    BlockingWorld world;
    for (int i = 0; i < agents; ++i) world.join("a" + std::to_string(i), all_of_agent);
    return world.steady_cost();
  };

  CHECK(cost_with(300) == cost_with(30));
}

TEST_CASE("tasks without rules get the agents that a comparison of all chooses",
          "[jobs][blocking]") {
  const auto agents_with = [](const std::vector<PlacementRule>& rules) {
    BlockingWorld world;
    Random random(3);
    const auto number = [&](std::uint64_t most) { return std::to_string(1 + random.below(most)); };
    for (int i = 0; i < 40; ++i) {
      const std::string cpus = number(30);
      world.join("a" + std::to_string(i),
                 "cpus:" + cpus + ";mem:" + number(40) + (i % 7 == 0 ? ";gpus:1" : ""));
    }
    Ids agents;
    for (std::uint32_t i = 0; i < 45; ++i) {
      JobSpec job = job_of("j" + std::to_string(i), i % 3 == 0 ? JobKind::batch : JobKind::service,
                           {stage_of("main", 1 + i % 5, "cpus:1;mem:" + number(4))});
      if (job.kind == JobKind::service) {
        job.service = "s" + std::to_string(i % 4);
        job.version = i;
      }
      job.stages.front().settings.placement = rules;
      world.submit(job);
      if (i % 3 != 2) continue;
      for (const JobLaunch& launch : world.settle()) agents.push_back(launch.agent.value());
    }
    return agents;
  };

  CHECK(agents_with({}) == agents_with({{.rule = PlacementOperator::unlike, .value = "none"}}));
}

TEST_CASE_METHOD(BlockingWorld, "a new leader reads the jobs in parts, and keeps their order",
                 "[jobs][blocking]") {
  join("a", "cpus:1");
  for (const char* id : {"e", "d", "c", "b"}) add_batch(id, stage_of("main", 1));
  core.emplace(state, now, wall, Logger(), JobTuning{.loaded_at_once = 1});
  tell(TellSubscribed{jobs_framework(), true});
  CHECK(core->instances().jobs().size() == 1);
  CHECK(settle().empty());
  add_batch("a", stage_of("main", 1));
  add_batch("f", stage_of("main", 1));
  apply(StopJob{.job = JobId("e"), .reason = "test", .at = wall});

  while (core->deadline() <= now) core->on_time(now, effects);

  CHECK(core->broken_invariant().empty());
  CHECK(core->pending(now).total == 5);
  CHECK(settle().at(0).task.job->job == JobId("d"));
}

TEST_CASE_METHOD(BlockingWorld, "a round that places nothing also ends when its time is over",
                 "[jobs][blocking]") {
  join("a", all_of_agent);
  for (int i = 0; i < 50; ++i) add_batch("w" + std::to_string(i), stage_lacking("sizes", i));
  add_batch("small", stage_of("main", 1));
  has_time = false;

  place();
  CHECK(core->visited_jobs() < 10);
  for (int i = 0; i < 10 && core->deadline() <= now; ++i) pass({});

  CHECK(placed_ids() == Ids{"small.main.0.1"});
}

}  // namespace cluster::jobs
