// Schedules that follow others, with their engine on a real state.
#include "master/controllers/schedules/followers.hpp"

#include <algorithm>
#include <chrono>
#include <map>
#include <optional>
#include <set>

#include "base/random.hpp"
#include "master/controllers/schedules/changes.hpp"
#include "master/controllers/schedules/core.hpp"
#include "tests/catch.hpp"
#include "tests/unit/job_ends.hpp"

namespace cluster::schedules {
namespace {

using Catch::Contains;
using std::chrono::hours;
using std::chrono::minutes;
using std::chrono::seconds;
using Texts = std::vector<std::string>;

struct FollowersWorld {
  auto applier() {
    return [this](const ClusterCommand& command) { REQUIRE(apply(command)); };
  }
  FollowersWorld() {
    REQUIRE(apply(state.raise_to_served()));
    test::add_machine(applier());
    lead();
  }

  // A new leader has a new engine on the same state.
  void lead() {
    keys = {};
    core.emplace(state, keys, Logger());
  }

  Result<void> apply(const ClusterCommand& command) {
    const auto events = state.apply(state.applied().next(), command);
    if (core) core->on(events);
    return master::result_of(events);
  }

  std::optional<ScheduleRecord> find(const std::string& name) const {
    const DocumentRecord* document = state.documents().get(document_of_schedule(name));
    if (document == nullptr) return std::nullopt;
    return parse_schedule_record(document->value.view()).value();
  }
  void save(const ChangedSchedule& changed) {
    const std::string name = document_of_schedule(changed.record.name);
    const DocumentRecord* known = state.documents().get(name);
    REQUIRE(apply(SetDocument{.name = name,
                              .value = Bytes(to_json(changed.record)),
                              .replaces = known == nullptr ? 0 : known->revision,
                              .jobs = changed.jobs,
                              .at = wall}));
  }
  // Returns why the schedule was refused.
  std::string create(const std::string& name, const ScheduleSettings& settings,
                     const std::string& deadline = "") {
    StageSpec stage{.name = "main"};
    stage.command.argv = {"make"};
    stage.resources.set("cpus", Scalar::whole(1));
    const auto known = find(name);
    auto changed = schedules::create(
        known ? &*known : nullptr,
        {.job = {.name = name, .stages = {stage}, .settings = {.deadline = deadline}},
         .settings = {},
         .schedule = settings},
        "alice", wall);
    if (!changed) return changed.error().context;
    if (auto followed = follow(state, changed->record); !followed) return followed.error().context;
    save(*changed);
    return "";
  }
  void change(const std::string& name, wire::ScheduleAction action) {
    const auto changed = schedules::change(state, *find(name), action, wall);
    REQUIRE(changed);
    save(*changed);
  }

  // Lets the engine act until it waits for a later time.
  void settle() {
    for (int i = 0; keys.deadline() <= now; ++i) {
      REQUIRE(i < 1000);
      ScheduleEffects effects;
      keys.run_due({.now = now, .wall = wall}, [&](const std::string& key) {
        core->reconcile(key, {.now = now, .wall = wall}, effects);
      });
      for (const auto& [schedule, command] : effects.proposals) {
        core->on_result({.now = now, .wall = wall}, schedule, apply(command));
      }
    }
  }
  void pass(Duration time) {
    now += time;
    wall += std::chrono::duration_cast<WallTime::duration>(time);
    settle();
  }

  // The runs of a schedule as "0101T0200", perhaps only those that have succeeded or go on.
  Texts runs(const std::string& schedule, std::optional<JobState> only = {}) const {
    Texts found;
    for (const auto& [id, job] : state.jobs()) {
      if (!time_of_run(schedule, id.value()) || job.state != only.value_or(job.state)) continue;
      found.push_back(id.value().substr(schedule.size() + 5, 9));
    }
    return found;
  }
  static JobId run_at(const std::string& schedule, const std::string& time) {
    return JobId(schedule + ".2026" + time + "00Z");
  }
  void end(const std::string& schedule, const std::string& time,
           TaskState how = TaskState::finished) {
    test::run_job(state, run_at(schedule, time), how, wall, applier());
    settle();
  }

  ClusterState state;
  Time now{};
  WallTime wall{std::chrono::sys_days(std::chrono::year(2026) / 1 / 1)};
  master::KeyQueue keys;
  std::optional<ScheduleCore> core;
};

TEST_CASE("a schedule follows when all others have succeeded", "[schedules]") {
  FollowersWorld world;
  REQUIRE(world.create("extract", {.times = "0 1 * * *"}).empty());
  REQUIRE(world.create("load", {.times = "0 2 * * *"}).empty());
  REQUIRE(world.create("report", {.times = "after extract, load"}).empty());
  world.pass(hours(2) + minutes(10));
  world.end("extract", "0101T0100");
  CHECK(world.runs("report").empty());
  CHECK(world.find("report")->followed[0].ready != WallTime());
  CHECK(world.find("report")->followed[1].ready == WallTime());
  world.lead();
  world.end("load", "0101T0200");
  REQUIRE(world.runs("report") == Texts{"0101T0200"});
  CHECK(world.state.find(JobId("report.20260101T020000Z"))
            ->spec.stages.front()
            .command.environment.at("CLUSTER_SCHEDULED_AT") == "2026-01-01T02:00:00Z");

  world.end("report", "0101T0200");
  world.pass(hours(24));
  world.end("extract", "0102T0100", TaskState::failed);
  world.end("load", "0102T0200");
  CHECK(world.runs("report").size() == 1);
  world.pass(hours(24));
  world.end("extract", "0103T0100");  // The success of `load` still counts.
  CHECK(world.runs("report") == Texts{"0101T0200", "0103T0100"});
}

TEST_CASE("a run that succeeds again is not followed again", "[schedules]") {
  FollowersWorld world;
  REQUIRE(world.create("extract", {.times = "0 1 * * *"}).empty());
  REQUIRE(world.create("load", {.times = "after extract", .overlap = RunOverlap::allow}).empty());
  world.pass(hours(1));
  world.end("extract", "0101T0100", TaskState::failed);
  CHECK(world.runs("load").empty());
  const JobId run = FollowersWorld::run_at("extract", "0101T0100");
  REQUIRE(world.apply(RetryJob{.job = run, .stage = "", .at = world.wall}));
  world.end("extract", "0101T0100");
  CHECK(world.runs("load") == Texts{"0101T0100"});
  REQUIRE(world.apply(RetryJob{.job = run, .stage = "main", .at = world.wall}));
  world.end("extract", "0101T0100");
  CHECK(world.runs("load") == Texts{"0101T0100"});
}

TEST_CASE("a run is due although another one has its nominal time", "[schedules]") {
  FollowersWorld world;
  REQUIRE(world.create("extract", {.times = "0 2 * * *"}).empty());
  REQUIRE(world.create("load", {.times = "0 2 * * *"}).empty());
  SECTION("because an earlier run was retried") {
    REQUIRE(world.create("report", {.times = "after extract, load"}).empty());
    world.pass(hours(2));
    world.end("extract", "0101T0200", TaskState::failed);
    world.end("load", "0101T0200");
    world.pass(hours(24));
    world.end("extract", "0102T0200");
    REQUIRE(world.runs("report").empty());  // Today's `load` still runs.
    world.end("load", "0102T0200");
    REQUIRE(world.runs("report") == Texts{"0102T0200"});
    world.end("report", "0102T0200");
    REQUIRE(world.apply(RetryJob{
        .job = FollowersWorld::run_at("extract", "0101T0200"), .stage = "", .at = world.wall}));
    world.end("extract", "0101T0200");
    CHECK(world.runs("report").size() == 2);
  }
  SECTION("because it had times of its own") {
    REQUIRE(world.create("report", {.times = "0 2 * * *"}).empty());
    world.pass(hours(2));
    world.end("report", "0101T0200");
    REQUIRE(world.create("report", {.times = "after load"}).empty());
    world.end("load", "0101T0200");
    CHECK(world.runs("report").size() == 2);
  }
}

TEST_CASE("successes from before a schedule follows do not count", "[schedules]") {
  FollowersWorld world;
  REQUIRE(world.create("extract", {.times = "0 * * * *"}).empty());
  world.pass(hours(1));
  world.end("extract", "0101T0100");
  REQUIRE(world.create("load", {.times = "after extract"}).empty());
  world.settle();
  CHECK(world.runs("load").empty());

  world.change("load", wire::ScheduleAction::pause);
  world.pass(hours(1));
  world.end("extract", "0101T0200");
  world.change("load", wire::ScheduleAction::resume);
  world.settle();
  CHECK(world.runs("load").empty());
  world.pass(hours(1));
  world.end("extract", "0101T0300");
  CHECK(world.runs("load") == Texts{"0101T0300"});
}

TEST_CASE("each successful run is followed once although leaders die", "[schedules]") {
  const auto seed = GENERATE(range(1, 30));
  Random random(static_cast<std::uint64_t>(seed));
  FollowersWorld world;
  const auto each = [](const char* times) {
    return ScheduleSettings{
        .times = times, .missed = MissedRuns::all, .overlap = RunOverlap::allow};
  };
  REQUIRE(world.create("extract", each("* * * * *")).empty());
  REQUIRE(world.create("load", each("after extract")).empty());
  REQUIRE(world.create("report", each("after load")).empty());
  const auto end_some = [&](std::uint64_t one_of) {
    for (const char* schedule : {"extract", "load", "report"}) {
      for (const std::string& time : world.runs(schedule, JobState::active)) {
        if (!random.chance(1, one_of)) continue;
        const TaskState how = random.chance(1, 4) ? TaskState::failed : TaskState::finished;
        test::run_job(world.state, FollowersWorld::run_at(schedule, time), how, world.wall,
                      world.applier());
      }
    }
  };
  for (int i = 0; i < 150; ++i) {
    const seconds time(random.below(40));
    world.now += time;
    world.wall += time;
    end_some(4);
    ScheduleEffects effects;
    world.keys.run_due({.now = world.now, .wall = world.wall}, [&](const std::string& key) {
      world.core->reconcile(key, {.now = world.now, .wall = world.wall}, effects);
    });
    for (const auto& [schedule, command] : effects.proposals) {
      const std::uint64_t fate = random.below(8);  // 0: the command is lost with its leader.
      const Result<void> result = fate > 0 ? world.apply(command) : Result<void>();
      if (fate > 1) {
        world.core->on_result({.now = world.now, .wall = world.wall}, schedule, result);
      } else {
        world.lead();
        break;
      }
    }
  }
  for (int i = 0; i < 3; ++i) {
    world.settle();
    end_some(1);
  }
  world.settle();
  REQUIRE(world.runs("extract").size() > 10);
  CHECK(world.runs("load") == world.runs("extract", JobState::succeeded));
  CHECK(world.runs("report") == world.runs("load", JobState::succeeded));
}

TEST_CASE("a schedule that cannot follow says why", "[schedules]") {
  FollowersWorld world;
  REQUIRE(world.create("extract", {.times = "@daily"}).empty());
  REQUIRE(world.create("load", {.times = "after extract"}).empty());
  REQUIRE(world.create("report", {.times = " after  load , extract,load "}).empty());
  CHECK(followers_of(world.state, "extract") == Texts{"load", "report"});
  CHECK(followers_of(world.state, "report").empty());
  CHECK(world.find("report")->followed.size() == 2);

  CHECK(world.create("a", {.times = "after a"}) == "schedule: a schedule cannot follow itself");
  CHECK_THAT(world.create("a", {.times = "after b"}), Contains("there is no schedule b"));
  CHECK_THAT(world.create("extract", {.times = "after report"}),
             Contains("it would wait for itself, because report comes after extract"));
  for (const char* wrong : {"after", "after ", "after a b", "after a,", "after a;b"}) {
    INFO(wrong);
    CHECK_THAT(world.create("a", {.times = wrong}), Contains("as in \"after extract, load\""));
  }
  const auto with_jobs =
      schedules::create(nullptr,
                        {.job = {.name = "a", .settings = {.after_jobs = {"load"}}},
                         .settings = {},
                         .schedule = {.times = "@daily"}},
                        "alice", world.wall);
  REQUIRE_FALSE(with_jobs);
  CHECK_THAT(with_jobs.error().context, Contains("after_jobs: a schedule follows others"));
}

TEST_CASE("each run has its own deadline", "[schedules]") {
  FollowersWorld world;
  const ScheduleSettings nightly{.times = "0 2 * * *", .time_zone = "Europe/Berlin"};
  REQUIRE(world.create("report", nightly, "06:00").empty());
  world.pass(hours(2));
  const JobRecord* run = world.state.find(JobId("report.20260101T010000Z"));
  REQUIRE(run != nullptr);
  CHECK(run->spec.settings.deadline == "2026-01-01T05:00:00Z");
  CHECK_THAT(world.create("report", nightly, "2026-01-31T06:00:00Z"),
             Contains("write a time of day such as \"06:00\""));
}

TEST_CASE("runs that stem from one nominal time are matched", "[schedules]") {
  FollowersWorld world;
  REQUIRE(world.create("start", {.times = "0 * * * *"}).empty());
  REQUIRE(world.create("fast", {.times = "after start"}).empty());
  REQUIRE(world.create("middle", {.times = "after start"}).empty());
  REQUIRE(world.create("slow", {.times = "after middle"}).empty());
  REQUIRE(
      world.create("report", {.times = "after slow, fast", .overlap = RunOverlap::allow}).empty());
  world.pass(hours(1));
  for (const char* name : {"start", "middle", "slow"}) world.end(name, "0101T0100");
  world.end("fast", "0101T0100", TaskState::failed);

  SECTION("in the next round, and after a retry") {
    world.pass(hours(1));
    for (const char* name : {"start", "fast", "middle", "slow"}) {
      CHECK(world.runs("report").empty());
      world.lead();
      world.end(name, "0101T0200");
    }
    CHECK(world.runs("report") == Texts{"0101T0200"});
    REQUIRE(world.apply(RetryJob{
        .job = FollowersWorld::run_at("fast", "0101T0100"), .stage = "", .at = world.wall}));
    world.end("fast", "0101T0100");
    CHECK(world.runs("report") == Texts{"0101T0100", "0101T0200"});
  }
  SECTION("and a manual run replaces the failed one") {
    world.pass(minutes(5));
    world.change("fast", wire::ScheduleAction::run);
    world.end("fast", "0101T0105");
    CHECK(world.runs("report") == Texts{"0101T0105"});
  }
}

TEST_CASE("a retried run counts as going on", "[schedules]") {
  FollowersWorld world;
  REQUIRE(world.create("load", {.times = "0 * * * *"}).empty());
  for (const char* time : {"0101T0100", "0101T0200"}) {
    world.pass(hours(1));
    world.end("load", time, TaskState::failed);
  }
  REQUIRE(world.apply(
      RetryJob{.job = FollowersWorld::run_at("load", "0101T0100"), .stage = "", .at = world.wall}));
  world.pass(hours(1));
  CHECK(world.runs("load", JobState::active) == Texts{"0101T0100"});
  CHECK_THAT(world.find("load")->message, Contains("the run before it went on"));
}

TEST_CASE("new runs obey a maximum that their role has got since", "[schedules]") {
  FollowersWorld world;
  StageSpec stage{.name = "main"};
  stage.command.argv = {"make"};
  stage.resources.set("cpus", Scalar::whole(1));
  stage.settings.role = "eng/search";
  stage.settings.task_class = TaskClass::production;
  stage.settings.priority = 9;
  world.save(create(nullptr,
                    {.job = {.name = "load", .stages = {stage}},
                     .settings = {},
                     .schedule = {.times = "@hourly"}},
                    "alice", world.wall)
                 .value());
  REQUIRE(world.apply(SetQuota{
      .role = "eng",
      .guarantee = {},
      .limit = {},
      .importance = {.task_class = TaskClass::batch, .has_priority = true, .priority = 2}}));
  world.pass(hours(1));

  const JobRecord* run = world.state.find(FollowersWorld::run_at("load", "0101T0100"));
  REQUIRE(run != nullptr);
  CHECK(run->spec.stages.front().settings.task_class == TaskClass::batch);
  CHECK(run->spec.stages.front().settings.priority == 2);
  CHECK_THAT(world.find("load")->message, Contains("demoted: the highest class for role eng"));

  world.end("load", "0101T0100");
  REQUIRE(
      world.apply(SetQuota{.role = "eng", .guarantee = {}, .limit = {{"mem", Scalar::whole(64)}}}));
  world.pass(hours(1));
  CHECK(world.runs("load").size() == 1);
  CHECK_THAT(world.find("load")->message, Contains("no run at") && Contains("mem"));
}

TEST_CASE("the follower of a removed schedule is paused", "[schedules]") {
  FollowersWorld world;
  REQUIRE(world.create("extract", {.times = "@hourly"}).empty());
  REQUIRE(world.create("load", {.times = "after extract"}).empty());
  world.settle();
  const std::string name = document_of_schedule("extract");
  REQUIRE(world.apply(
      RemoveDocument{.name = name, .replaces = world.state.documents().get(name)->revision}));
  world.settle();
  CHECK(world.find("load")->is_paused);
  CHECK_THAT(world.find("load")->message, Contains("extract was removed"));
}

}  // namespace
}  // namespace cluster::schedules
