// The engine of schedules on a real state: each nominal time has one run, whatever happens to the
// leaders, to the clock and to earlier runs.
#include "master/controllers/schedules/core.hpp"

#include <algorithm>
#include <chrono>
#include <optional>

#include "api/rules/schedule_health.hpp"
#include "base/random.hpp"
#include "master/controllers/schedules/changes.hpp"
#include "tests/catch.hpp"
#include "tests/unit/job_ends.hpp"

namespace cluster::schedules {
namespace {

using Catch::Contains;
using std::chrono::hours;
using std::chrono::milliseconds;
using std::chrono::minutes;
using std::chrono::seconds;
using Texts = std::vector<std::string>;

struct ScheduleWorld {
  ScheduleWorld() {
    REQUIRE(apply(state.raise_to_served()));
    lead();
  }

  // A new leader has a new engine on the same state.
  void lead() {
    keys = {};
    core.emplace(state, keys, Logger());
  }

  Result<void> apply(const ClusterCommand& command) {
    position = position.next();
    const auto events = state.apply(position, command);
    if (core) core->on(events);
    return master::result_of(events);
  }

  static wire::DeployRequest file(const std::string& times, MissedRuns missed, RunOverlap overlap) {
    StageSpec stage{.name = "main"};
    stage.command.argv = {"make-report"};
    stage.resources.set("cpus", Scalar::whole(1));
    return {.job = {.name = "report", .stages = {stage}},
            .settings = {},
            .schedule = {.times = times, .missed = missed, .overlap = overlap}};
  }
  void create(const std::string& times, MissedRuns missed = MissedRuns::latest,
              RunOverlap overlap = RunOverlap::skip) {
    const DocumentRecord* known = state.documents().get("schedule/report");
    std::optional<ScheduleRecord> record;
    if (known != nullptr) record = parse_schedule_record(known->value.view()).value();
    const auto changed =
        schedules::create(record ? &*record : nullptr, file(times, missed, overlap), "alice", wall);
    REQUIRE(changed);
    save(*changed);
  }
  void change(wire::ScheduleAction action) {
    const auto changed = schedules::change(state, record(), action, wall);
    REQUIRE(changed);
    save(*changed);
  }
  void save(const ChangedSchedule& changed) {
    const DocumentRecord* known = state.documents().get("schedule/report");
    REQUIRE(apply(SetDocument{.name = "schedule/report",
                              .value = Bytes(to_json(changed.record)),
                              .replaces = known == nullptr ? 0 : known->revision,
                              .jobs = changed.jobs,
                              .at = wall}));
  }
  ScheduleRecord record() const {
    return parse_schedule_record(state.documents().get("schedule/report")->value.view()).value();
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
  }
  // Passes time in steps, as the engine's alarm does.
  void run(Duration time, Duration step = seconds(10)) {
    for (const Time end = now + time; now < end;) {
      pass(step);
      settle();
    }
  }

  // The nominal times of all runs: "0101T0200", and of those that have not ended.
  Texts runs(bool only_active = false) const {
    Texts found;
    for (const auto& [id, job] : state.jobs()) {
      if (only_active && is_terminal(job.state)) continue;
      REQUIRE(time_of_run("report", id.value()));
      found.push_back(id.value().substr(std::string("report.2026").size(), 9));
    }
    std::ranges::sort(found);
    return found;
  }
  void end_runs() {
    for (const std::string& time : runs(true)) {
      const JobId job("report.2026" + time + "00Z");
      REQUIRE(apply(StopJob{.job = job, .reason = "done", .at = wall}));
    }
  }
  void finish_run(TaskState how) {
    const auto applier = [this](const ClusterCommand& command) { REQUIRE(apply(command)); };
    if (state.find(jobs_framework()) == nullptr) test::add_machine(applier);
    test::run_job(state, JobId(record().runs.back()), how, wall, applier);
  }

  std::string problem() const { return health_of(record(), state.jobs()).problem; }
  double metric(const std::string& name) const {
    const Metrics all = core->metrics();
    const auto found =
        std::ranges::find(all, "cluster_schedule_" + name + "{schedule=\"report\"}", &Metric::name);
    return found == all.end() ? -1 : found->value;
  }
  std::uint64_t count_events(const std::string& kind, const std::string& reason) const {
    std::uint64_t count = 0;
    for (const auto& [key, row] : state.events()) {
      if (row.first.kind == kind && row.first.reason == reason) count += row.count;
    }
    return count;
  }

  ClusterState state;
  Position position;
  Time now{};
  WallTime wall{std::chrono::sys_days(std::chrono::year(2026) / 1 / 1)};
  master::KeyQueue keys;
  std::optional<ScheduleCore> core;
};

TEST_CASE("each time has a run that knows it", "[schedules]") {
  ScheduleWorld world;
  world.create("0 2 * * *");
  world.settle();
  CHECK(world.runs().empty());
  world.run(hours(3), minutes(10));
  REQUIRE(world.runs() == Texts{"0101T0200"});
  world.end_runs();
  world.run(hours(24), minutes(10));
  REQUIRE(world.runs() == Texts{"0101T0200", "0102T0200"});

  const JobRecord* job = world.state.find(JobId("report.20260102T020000Z"));
  REQUIRE(job != nullptr);
  CHECK(job->spec.name == "report");
  CHECK(job->spec.stages.front().command.argv == Texts{"make-report"});
  CHECK(job->spec.stages.front().command.environment.at("CLUSTER_SCHEDULED_AT") ==
        "2026-01-02T02:00:00Z");
}

TEST_CASE("leaders that die at any step neither lose nor double a run", "[schedules]") {
  const auto seed = GENERATE(range(1, 30));
  Random random(static_cast<std::uint64_t>(seed));
  ScheduleWorld world;
  world.create("* * * * *", MissedRuns::all, RunOverlap::allow);
  std::vector<ClusterCommand> delayed;  // Leaders that have died sent them.
  for (int i = 0; i < 300; ++i) {
    world.pass(seconds(random.below(40)));
    if (!delayed.empty() && random.chance(1, 2)) {
      static_cast<void>(world.apply(delayed.back()));
      delayed.pop_back();
    }
    ScheduleEffects effects;
    world.keys.run_due({.now = world.now, .wall = world.wall}, [&](const std::string& key) {
      world.core->reconcile(key, {.now = world.now, .wall = world.wall}, effects);
    });
    for (const auto& [schedule, command] : effects.proposals) {
      const std::uint64_t fate = random.below(8);
      if (fate == 0) delayed.push_back(command);
      const Result<void> result = fate > 1 ? world.apply(command) : Result<void>();
      if (fate > 2) {
        world.core->on_result({.now = world.now, .wall = world.wall}, schedule, result);
      } else {
        world.lead();
        break;
      }
    }
  }
  world.lead();
  world.settle();
  world.end_runs();  // Over a hundred wait for each other.
  world.settle();

  const auto passed =
      std::chrono::floor<minutes>(world.wall.time_since_epoch()) -
      WallTime(std::chrono::sys_days(std::chrono::year(2026) / 1 / 1)).time_since_epoch();
  CHECK(world.runs().size() == static_cast<std::size_t>(passed / minutes(1)));
}

TEST_CASE("runs that were due while nobody led are treated as the schedule says", "[schedules]") {
  ScheduleWorld world;
  SECTION("the latest one is run") {
    world.create("0 * * * *");
    world.pass(hours(4) + minutes(30));
    world.lead();
    world.settle();
    CHECK(world.runs() == Texts{"0101T0400"});
    CHECK_THAT(world.record().message, Contains("no run at 2026-01-01T03:00:00Z"));
  }
  SECTION("none is run") {
    world.create("0 * * * *", MissedRuns::skip);
    world.pass(hours(4) + minutes(30));
    world.lead();
    world.settle();
    CHECK(world.runs().empty());
    CHECK(world.record().message == "no run at 2026-01-01T04:00:00Z: no master led");
    world.run(minutes(31));
    CHECK(world.runs() == Texts{"0101T0500"});
  }
  SECTION("a short failover is no reason to leave a run out") {
    world.create("0 * * * *", MissedRuns::skip);
    world.pass(hours(1) + seconds(20));
    world.lead();
    world.settle();
    CHECK(world.runs() == Texts{"0101T0100"});
  }
  SECTION("all are run, one after the other") {
    world.create("0 * * * *", MissedRuns::all);
    world.pass(hours(3) + minutes(30));
    world.lead();
    for (const char* time : {"0101T0100", "0101T0200", "0101T0300"}) {
      world.settle();
      CHECK(world.runs(true) == Texts{time});
      world.end_runs();
    }
    world.settle();
    CHECK(world.runs().size() == 3);
  }
  SECTION("they do not replace each other, but a later one replaces the last of them") {
    world.create("0 * * * *", MissedRuns::all, RunOverlap::replace);
    world.pass(hours(2) + minutes(30));
    world.lead();
    world.settle();
    CHECK(world.runs(true) == Texts{"0101T0100"});
    world.end_runs();
    world.settle();
    CHECK(world.runs(true) == Texts{"0101T0200"});
    world.run(minutes(31));
    CHECK(world.runs(true) == Texts{"0101T0300"});
  }
  SECTION("the latest time without a run is named, even if an earlier one waited") {
    world.create("0 * * * *", MissedRuns::latest, RunOverlap::wait);
    world.run(hours(2) + minutes(30));
    REQUIRE(world.record().waiting.size() == 1);
    world.pass(hours(3));
    world.lead();
    world.settle();
    CHECK_THAT(world.record().message, Contains("no run at 2026-01-01T04:00:00Z"));
  }
  SECTION("a long time does not start thousands") {
    world.create("* * * * *", MissedRuns::all, RunOverlap::allow);
    world.pass(hours(24 * 30));
    world.lead();
    world.settle();
    CHECK(world.runs().size() == 100);
    CHECK_THAT(world.record().message, Contains("only the latest 100 are run"));
  }
}

TEST_CASE("a time at which the last run goes on is treated as the schedule says", "[schedules]") {
  ScheduleWorld world;
  SECTION("it has no run") {
    world.create("0 * * * *", MissedRuns::latest, RunOverlap::skip);
    world.run(hours(2) + minutes(30));
    CHECK(world.runs() == Texts{"0101T0100"});
    CHECK_THAT(world.record().message, Contains("the run before it went on"));
    world.end_runs();
    world.run(hours(1));
    CHECK(world.runs() == Texts{"0101T0100", "0101T0300"});
  }
  SECTION("the latest one waits") {
    world.create("0 * * * *", MissedRuns::latest, RunOverlap::wait);
    world.run(hours(3) + minutes(30));
    CHECK(world.runs() == Texts{"0101T0100"});
    world.end_runs();
    world.settle();
    CHECK(world.runs() == Texts{"0101T0100", "0101T0300"});
  }
  SECTION("the last run is stopped") {
    world.create("0 * * * *", MissedRuns::latest, RunOverlap::replace);
    world.run(hours(2) + minutes(30));
    CHECK(world.runs() == Texts{"0101T0100", "0101T0200"});
    CHECK(world.runs(true) == Texts{"0101T0200"});
  }
  SECTION("both run") {
    world.create("0 * * * *", MissedRuns::latest, RunOverlap::allow);
    world.run(hours(2) + minutes(30));
    CHECK(world.runs(true) == Texts{"0101T0100", "0101T0200"});
  }
  SECTION("runs that cannot start do not pile up") {
    world.create("* * * * *", MissedRuns::latest, RunOverlap::allow);
    world.run(hours(2));
    CHECK(world.runs().size() == 100);
    CHECK(world.record().waiting.size() == 20);
    world.end_runs();
    world.settle();
    CHECK(world.runs().size() == 120);
  }
}

TEST_CASE("a replaced run cleans up, but not for ever", "[schedules]") {
  ScheduleWorld world;
  auto file = ScheduleWorld::file("0 * * * *", MissedRuns::latest, RunOverlap::replace);
  StageSpec clean = file.job.stages.front();
  clean.name = "clean";
  clean.after = {"main"};
  clean.settings.when = StageCondition::ended;
  file.job.stages.push_back(clean);
  world.save(schedules::create(nullptr, file, "alice", world.wall).value());
  world.run(hours(1) + minutes(30), minutes(1));
  world.finish_run(TaskState::finished);

  world.run(hours(1), minutes(1));
  CHECK(world.runs(true) == Texts{"0101T0100"});
  CHECK(world.state.find(JobId("report.20260101T010000Z"))->is_stopped);

  world.run(hours(1), minutes(1));
  CHECK(world.runs(true) == Texts{"0101T0300"});
}

TEST_CASE("a hung run is reported until its schedule recovers", "[schedules]") {
  ScheduleWorld world;
  world.create("* * * * *");
  world.run(minutes(3));
  world.lead();
  world.run(minutes(2) + seconds(10));
  CHECK(world.problem() == "4 runs were skipped; run report.20260101T000100Z has not ended");
  CHECK(world.metric("overdue_times") == 4);
  CHECK(world.count_events("schedule_skipped", "overlap") == 4);
  CHECK(world.state.events().size() == 1);

  SECTION("it succeeds") { world.finish_run(TaskState::finished); }
  SECTION("it is paused") { world.change(wire::ScheduleAction::pause); }
  SECTION("it is stopped, and the next one begins") {
    world.end_runs();
    CHECK_THAT(world.problem(), Contains("4 runs were skipped; no run at"));
    world.run(minutes(1));
  }
  CHECK(world.problem().empty());
  CHECK(world.metric("overdue_times") == 0);
}

TEST_CASE("delayed, missed and replaced runs are reported", "[schedules]") {
  ScheduleWorld world;
  SECTION("all wait") {
    world.create("* * * * *", MissedRuns::all, RunOverlap::wait);
    world.run(minutes(3));
    CHECK_THAT(world.problem(), Contains("2 runs were delayed"));
    CHECK(world.count_events("schedule_delayed", "overlap") == 2);
  }
  SECTION("nobody led") {
    world.create("0 * * * *", MissedRuns::skip);
    world.run(minutes(90), minutes(90));
    CHECK_THAT(world.problem(), Contains("1 run was skipped") && Contains("no master led"));
    CHECK(world.count_events("schedule_skipped", "missed") == 1);
  }
  SECTION("an old run is retried") {
    world.create("* * * * *");
    for (const TaskState how : {TaskState::failed, TaskState::finished}) {
      world.run(minutes(1));
      world.finish_run(how);
    }
    REQUIRE(world.apply(RetryJob{.job = JobId("report.20260101T000100Z"), .at = world.wall}));
    world.run(minutes(1));
    CHECK(world.problem() == "1 run was skipped; run report.20260101T000100Z has not ended");
  }
  SECTION("each replaces the last") {
    world.create("* * * * *", MissedRuns::latest, RunOverlap::replace);
    world.run(minutes(3));
    CHECK_THAT(world.problem(), Contains("2 runs were replaced"));
    CHECK(world.metric("overdue_times") == 2);
    CHECK(world.count_events("schedule_skipped", "replaced") == 2);
    CHECK(world.count_events("schedule_delayed", "overlap") == 0);
    world.run(seconds(10));
    world.finish_run(TaskState::finished);
    CHECK(world.problem().empty());
    world.run(minutes(1));
    CHECK(world.problem().empty());
  }
  SECTION("they may overlap, but none finds an agent") {
    world.create("* * * * *", MissedRuns::latest, RunOverlap::allow);
    world.run(minutes(1));
    CHECK(world.problem().empty());
    world.run(minutes(2));
    CHECK_THAT(world.problem(), Contains("2 runs were delayed"));
    CHECK(world.count_events("schedule_delayed", "overlap") == 1);
  }
}

TEST_CASE("overlapping runs that pile up are hung, unless others succeed", "[schedules]") {
  const WallTime start(hours(100));
  ScheduleRecord record;
  record.settings.overlap = RunOverlap::allow;
  std::vector<JobRecord> jobs(3);
  std::vector<const JobRecord*> runs;
  for (JobRecord& job : jobs) {
    CHECK(health_with_runs(record, runs).overdue == 0);
    job.spec.id = JobId("report." + std::to_string(runs.size()));
    job.submitted_at = start + minutes(runs.size());
    job.stages.emplace_back().began_at = job.submitted_at;
    runs.push_back(&job);
  }
  CHECK(health_with_runs(record, runs).problem ==
        "3 runs have begun without a success; run report.0 has not ended");

  SECTION("an earlier one succeeds") { record.succeeded_at = start + seconds(90); }
  SECTION("they catch up together") { jobs[1].submitted_at = start; }
  CHECK(health_with_runs(record, runs).overdue == 0);
}

TEST_CASE("the last success outlasts later runs, leaders and job files", "[schedules]") {
  ScheduleWorld world;
  const std::string name = "last_success_timestamp_seconds";
  world.create("* * * * *");
  world.run(minutes(1));
  CHECK(world.metric(name) == 0);
  world.finish_run(TaskState::finished);
  const std::chrono::duration<double> success = world.wall.time_since_epoch();
  for (int i = 0; i < 3; ++i) {
    CHECK(world.metric(name) == success.count());
    world.create("every 1m");
    world.lead();
    world.run(minutes(1));
    world.finish_run(TaskState::failed);
  }
}

TEST_CASE("a clock that is set gives no time two runs", "[schedules]") {
  ScheduleWorld world;
  world.create("0 * * * *", MissedRuns::latest, RunOverlap::allow);
  world.run(hours(2) + minutes(10));
  SECTION("back by less than an hour") {
    world.wall -= minutes(30);
    world.run(hours(1));
    CHECK(world.runs() == Texts{"0101T0100", "0101T0200"});
    world.run(minutes(30));
    CHECK(world.runs().size() == 3);
  }
  SECTION("forward") {
    world.wall += hours(5);
    world.run(minutes(1));
    CHECK(world.runs() == Texts{"0101T0100", "0101T0200", "0101T0700"});
    SECTION("and back again") {
      world.wall -= hours(5);
      world.run(hours(1));
      CHECK(world.runs() == Texts{"0101T0100", "0101T0200", "0101T0300", "0101T0700"});
    }
  }
}

TEST_CASE("what waits is due again if the clock was wrong by hours", "[schedules]") {
  ScheduleWorld world;
  world.create("0 * * * *", MissedRuns::latest, RunOverlap::wait);
  world.run(hours(1) + minutes(10));
  world.wall += hours(5);
  world.run(minutes(1));
  CHECK(world.record().waiting.size() == 1);  // The run of 6:00.
  world.wall -= hours(5);
  world.run(minutes(1));
  world.end_runs();
  world.run(minutes(30));
  CHECK(world.runs() == Texts{"0101T0100"});
  world.run(minutes(30));
  CHECK(world.runs() == Texts{"0101T0100", "0101T0200"});
}

TEST_CASE("operators pause, resume and start runs", "[schedules]") {
  using Action = wire::ScheduleAction;
  ScheduleWorld world;
  world.create("0 * * * *", MissedRuns::all, RunOverlap::allow);
  world.change(Action::pause);
  world.run(hours(2) + minutes(10));
  CHECK(world.runs().empty());
  world.change(Action::resume);
  world.settle();
  CHECK(world.runs().empty());
  world.change(Action::run);
  world.change(Action::run);  // In the same second, it is the same run.
  CHECK(world.runs() == Texts{"0101T0210"});
  world.run(hours(1));
  CHECK(world.runs() == Texts{"0101T0210", "0101T0300"});
}

TEST_CASE("submitting a schedule again loses no run", "[schedules]") {
  ScheduleWorld world;
  world.create("0 * * * *");
  const ScheduleRecord before = world.record();
  world.pass(hours(1));
  world.create("0 * * * *");
  CHECK(world.record() == before);
  world.settle();
  CHECK(world.runs() == Texts{"0101T0100"});

  world.end_runs();
  world.pass(hours(1));
  world.create("30 * * * *");  // From now on.
  world.settle();
  CHECK(world.runs() == Texts{"0101T0100"});
  world.run(minutes(31));
  CHECK(world.runs() == Texts{"0101T0100", "0101T0230"});
}

TEST_CASE("thousands of schedules can be due at the same time", "[schedules]") {
  ScheduleWorld world;
  constexpr std::size_t count = 3'000;
  const auto changed = schedules::create(
      nullptr, ScheduleWorld::file("0 2 * * *", MissedRuns::latest, RunOverlap::skip), "alice",
      world.wall);
  REQUIRE(changed);
  for (std::size_t i = 0; i < count; ++i) {
    ScheduleRecord record = changed->record;
    record.name = "s" + std::to_string(i);
    REQUIRE(world.apply(SetDocument{.name = document_of_schedule(record.name),
                                    .value = Bytes(to_json(record)),
                                    .replaces = 0,
                                    .jobs = {},
                                    .at = world.wall}));
  }
  world.settle();
  world.pass(hours(2));
  world.settle();
  CHECK(world.state.jobs().size() == count);
}

TEST_CASE("a job that cannot be scheduled is refused", "[schedules]") {
  const auto refusal = [](const wire::DeployRequest& request) {
    const auto changed = create(nullptr, request, "alice", {});
    return changed ? std::string() : changed.error().context;
  };
  wire::DeployRequest file = ScheduleWorld::file("0 2 * * *", {}, {});
  CHECK(refusal(file).empty());
  file.job.kind = JobKind::service;
  CHECK_THAT(refusal(file), Contains("a schedule runs batches"));
  file.job.kind = JobKind::batch;
  file.job.name = "my report";
  CHECK_THAT(refusal(file), Contains("the schedule's name"));
  file.job.name = std::string(201, 'a');
  CHECK_THAT(refusal(file), Contains("over 200 characters"));
  file.job.name = "report";
  file.job.stages.clear();
  CHECK_FALSE(refusal(file).empty());
  file = ScheduleWorld::file("0 25 * * *", {}, {});
  CHECK(refusal(file) == "schedule: the hour is 0 to 23, not 25");
}

}  // namespace
}  // namespace cluster::schedules
