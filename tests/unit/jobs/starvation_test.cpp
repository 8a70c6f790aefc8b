// Instances keep their room, and room is gathered for work that smaller tasks would overtake.
#include "api/model/format.hpp"
#include "tests/unit/jobs/world.hpp"

namespace cluster::jobs {
namespace {

using namespace std::chrono_literals;

// One agent has eight CPUs. The tasks of the job "sweep" take 6 to 12 seconds, and others never
// end.
struct SweptWorld : JobWorld {
  SweptWorld() {
    apply(RaiseFormat{.format = registry::format_newest()});
    join("a");
  }

  void join(const std::string& agent) {
    add_agent(agent, "cpus:8");
    set_free(agent, amount("cpus:8"), all_needs());
  }
  void add(const std::string& id, JobKind kind, int cpus, const TaskSettings& settings = {},
           std::uint32_t tasks = 1) {
    StageSpec stage = stage_of("main", tasks, "cpus:" + std::to_string(cpus));
    stage.settings = settings;
    submit(job_of(id, kind, {stage}));
    settle();
  }
  void sweep(const TaskSettings& settings = {}) { add("sweep", JobKind::batch, 1, settings, 500); }
  void limit(const std::string& role, int cpus) {
    const std::map<std::string, Scalar> most{{"cpus", Scalar::whole(cpus)}};
    apply(SetQuota{.role = role, .guarantee = {}, .limit = most});
    allocator->set_quota(role, {.limit = most});
  }
  void settle() {
    do {
      place();
      for (const JobLaunch& one : std::exchange(effects.launches, {})) {
        REQUIRE(commit_launch(one.task, one.agent.value()));
        if (one.task.job->job == JobId("sweep"))
          ends.emplace(now + 6s + 1s * (one.task.job->index % 7), one.task.id.value());
      }
      core->on_time(now, effects);
    } while (core->wants_places());
  }
  // Returns the least number of the sweep's tasks that ran meanwhile.
  std::uint64_t run(Duration time) {
    std::uint64_t least = UINT64_MAX;
    for (const Time until = now + time; now < until;) {
      pass(1s);
      while (!ends.empty() && ends.begin()->first <= now)
        finish(ends.extract(ends.begin()).mapped());
      settle();
      least = std::min(least, running("sweep"));
    }
    return least;
  }
  std::uint64_t running(const std::string& job) const { return state.launched_tasks(JobId(job)); }
  std::string reason(const std::string& job) {
    return core->pending(now, JobId(job), 1).rows.at(0).why;
  }
  bool is_offered() {
    allocator->add_framework(FrameworkId("f"), "other");
    return !allocator->allocate(now).empty();
  }

  std::multimap<Time, std::string> ends;
};

TaskSettings settings_in_role(const std::string& role) {
  TaskSettings settings;
  settings.role = role;
  return settings;
}

}  // namespace

TEST_CASE_METHOD(SweptWorld, "an instance keeps its room and quota while it restarts",
                 "[jobs][starvation]") {
  const bool is_limited = GENERATE(false, true);
  if (is_limited) limit("team", 6);
  add("web", JobKind::service, 5, settings_in_role("team"));
  sweep(settings_in_role("team"));

  for (const std::string attempt : {"1", "2", "3"}) {
    fail("web.main.0." + attempt);
    settle();
    CHECK(running("sweep") == (is_limited ? 1 : 3));
    if (!is_limited) {
      CHECK_FALSE(is_offered());
      CHECK_THAT(reason("sweep"), Catch::Contains("cpus:5 on agent a is kept for an instance"));
    }
    run(1s);
    REQUIRE(running("web") == 1);
  }
}

TEST_CASE_METHOD(SweptWorld, "a new leader keeps an instance's room", "[jobs][starvation]") {
  add("web", JobKind::service, 8);
  sweep();
  fail("web.main.0.1");

  lead();
  settle();
  set_free("a", amount("cpus:8"), all_needs());
  settle();

  CHECK(running("sweep") == 0);
  run(1s);
  CHECK(running("web") == 1);
}

TEST_CASE_METHOD(SweptWorld, "kept room is given up", "[jobs][starvation]") {
  add("web", JobKind::service, 8, {.task_class = TaskClass::batch});
  fail("web.main.0.1");
  settle();
  REQUIRE(allocator->available(AgentId("a")).empty());

  SECTION("when the service is stopped") {
    apply(StopJob{JobId("web"), "", wall});
    pass({});
    CHECK(is_offered());
  }
  SECTION("after a limited time") {
    allocator->set_agent_active(AgentId("a"), false);
    run(KeptRooms::time_max - 1s);
    CHECK(allocator->available(AgentId("a")).empty());
    run(1s);
    CHECK(allocator->available(AgentId("a")) == amount("cpus:8"));
  }
  SECTION("for a task that could preempt the instance") {
    add("urgent", JobKind::batch, 8, {.task_class = TaskClass::production});
    CHECK(running("urgent") == 1);
  }
}

TEST_CASE_METHOD(SweptWorld, "a waiting service has room held", "[jobs][starvation]") {
  sweep({.priority = GENERATE(0U, 5U)});
  add("web", JobKind::service, 8);

  run(7s);
  CHECK_THAT(reason("web"), Catch::Contains("where no others start"));
  CHECK_THAT(reason("sweep"), Catch::Contains("held for a service"));
  CHECK_FALSE(is_offered());
  run(5s);
  CHECK(running("web") == 1);
}

TEST_CASE_METHOD(SweptWorld, "a waiting service has its role's limit held", "[jobs][starvation]") {
  limit("team", 4);
  sweep(settings_in_role("team/batch"));
  add("web", JobKind::service, 3, settings_in_role("team/web"));

  run(12s);

  CHECK(running("web") == 1);
  CHECK(running("sweep") == 1);
}

TEST_CASE_METHOD(SweptWorld, "the role with the smaller share has room held",
                 "[jobs][starvation]") {
  sweep(settings_in_role("a"));
  add("large", JobKind::batch, 5, settings_in_role("b"));

  run(12s);
  CHECK(running("large") == 1);

  add("more", JobKind::batch, 3, settings_in_role("b"));
  CHECK(run(30s) == 3);
}

TEST_CASE_METHOD(SweptWorld, "a large job has room held against its own role in the end",
                 "[jobs][starvation]") {
  sweep();
  add("large", JobKind::batch, 8);

  CHECK(run(JobTuning().starving_after - 1s) == 8);
  run(20s);
  CHECK(running("large") == 1);
}

TEST_CASE_METHOD(SweptWorld, "work that cannot start holds nothing", "[jobs][starvation]") {
  const JobKind kind = GENERATE(JobKind::service, JobKind::batch);
  add("endless", kind, 3);
  run(30s);
  sweep();
  limit("small", 3);
  TaskSettings elsewhere = settings_in_role("b");
  elsewhere.placement = {{.value = "elsewhere"}};
  add("huge", kind, 9, settings_in_role("b"));
  add("blocked", kind, 6, settings_in_role("b"));
  add("limited", kind, 4, settings_in_role("small"));
  add("forbidden", kind, 5, elsewhere);

  CHECK(run(30s) == 5);

  add("possible", kind, 5, settings_in_role("b"));
  run(24s);
  CHECK(running("possible") == 1);
}

TEST_CASE_METHOD(SweptWorld, "a hold ends when the awaited task does not", "[jobs][starvation]") {
  add("endless", JobKind::batch, 3);
  sweep();
  add("web", JobKind::service, 6);

  CHECK(run(35s) == 0);
  CHECK(run(30s) == 5);
}

TEST_CASE_METHOD(SweptWorld, "a service does not wait for long tasks while short ones overtake it",
                 "[jobs][starvation]") {
  add("long", JobKind::batch, 4, {}, 2);
  pass(1h);
  join("b");
  sweep();
  add("web", JobKind::service, 8);
  finish("long.main.0.1");

  run(36s);

  CHECK(running("web") == 1);
}

}  // namespace cluster::jobs
