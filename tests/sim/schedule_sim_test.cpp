// Some days of schedules under seeded faults, and a test that the checker detects errors. The seed
// of a failure can be run alone: cluster sim --workload schedules --seeds N
#include <fstream>
#include <sstream>
#include <string>

#include "api/model/format.hpp"
#include "master/controllers/schedules/changes.hpp"
#include "sim/log_run.hpp"
#include "sim/paths.hpp"
#include "sim/schedules/calendar.hpp"
#include "sim/schedules/checker.hpp"
#include "tests/catch.hpp"

using namespace cluster;
using namespace cluster::sim;

namespace {

WallTime at_hour(int hour) {
  return std::chrono::sys_days(std::chrono::year(2026) / 2 / 1) + std::chrono::hours(hour);
}

// A schedule that is due at 2:00, and the checker that has seen its entries.
struct Scheduled {
  Scheduled() {
    apply(RaiseFormat{.format = registry::format_newest()});
    StageSpec stage{.name = "main"};
    stage.command.argv = {"make-report"};
    stage.resources.set("cpus", Scalar::whole(1));
    const wire::DeployRequest file{.job = {.name = "report", .stages = {stage}},
                                   .settings = {},
                                   .schedule = {.times = "0 2 * * *"}};
    record = schedules::create(nullptr, file, "alice", at_hour(1)).value().record;
    save({});
  }
  void apply(const ClusterCommand& command) {
    at = at.next();
    const auto events = state.apply(at, command);
    REQUIRE(events.front().kind != ClusterEvent::Kind::refused);
    checker.on_entry(at, events, state, at_hour(2));
  }
  void save(const std::vector<JobSpec>& jobs) {
    const DocumentRecord* known = state.documents().get("schedule/report");
    apply(SetDocument{.name = "schedule/report",
                      .value = Bytes(to_json(record)),
                      .replaces = known == nullptr ? 0 : known->revision,
                      .jobs = jobs,
                      .at = at_hour(2)});
  }
  // Begins a run and notes that all times up to `last` are dealt with.
  void begin(WallTime time, WallTime last) {
    const auto jobs = schedules::begin_run(state, record, time).value();
    record.last = last;
    save(jobs);
  }
  std::string violation() const { return tasks.violation().value_or(""); }

  ClusterState state;
  Position at;
  ScheduleRecord record;
  World world{1};
  TaskChecker tasks;
  Coverage coverage;
  ScheduleChecker checker{world, tasks, coverage};
};

}  // namespace

TEST_CASE("each time of a schedule has a run or a reason, whatever fails in 20 seeds",
          "[sim][schedules]") {
  Coverage paths;
  const auto run = [&paths](std::uint64_t seed) {
    INFO("seed " << seed << ": cluster sim --workload schedules --seeds " << seed);
    const LogRunResult result = run_log({.seed = seed, .workload = WorkloadKind::schedules});
    CHECK(result.violation == "");
    paths.add(result.coverage);
  };
  std::ifstream in(CLUSTER_SEEDS);
  for (std::string line; std::getline(in, line);) {
    std::istringstream words(line);
    std::string workload;
    std::uint64_t seed = 0;
    if (words >> workload >> seed && workload == "schedules") run(seed);
  }
  for (std::uint64_t seed = 1; seed <= 20; ++seed) run(seed);
  CHECK(paths.missing(rare_paths(WorkloadKind::schedules)) == Paths());
}

TEST_CASE("the checker accepts a run at its time", "[sim][schedules]") {
  Scheduled schedule;
  schedule.begin(at_hour(2), at_hour(2));
  CHECK(schedule.violation() == "");
  CHECK(schedule.checker.check(at_hour(3)) == "");
  CHECK_THAT(schedule.checker.check(at_hour(27)), Catch::Contains("forgot 2026-02-02T02:00:00Z"));
}

TEST_CASE("the checker knows a run that a removed schedule of the same name began",
          "[sim][schedules]") {
  Scheduled schedule;
  const ScheduleRecord unused = schedule.record;
  schedule.begin(at_hour(2), at_hour(2));
  const DocumentRecord& document = *schedule.state.documents().get("schedule/report");
  schedule.apply(RemoveDocument{document.name, document.revision});
  schedule.record = unused;  // As when it is submitted after the clock was set back.
  schedule.save({});
  schedule.begin(at_hour(2), at_hour(2));
  schedule.record.last = at_hour(26);
  schedule.record.message = "no run at 2026-02-02T02:00:00Z: the run before it went on";
  schedule.save({});
  CHECK(schedule.violation() == "");
}

TEST_CASE("the checker finds runs of wrong times, and times without a run", "[sim][schedules]") {
  Scheduled early;
  early.begin(at_hour(1), at_hour(2));
  CHECK_THAT(early.violation(), Catch::Contains("began report.20260201T010000Z, which is not due"));

  Scheduled forgotten;
  forgotten.begin(at_hour(2), at_hour(1));
  CHECK_THAT(forgotten.violation(), Catch::Contains("did not note that its time is over"));

  Scheduled silent;
  silent.record.last = at_hour(2);
  silent.save({});
  CHECK_THAT(silent.violation(), Catch::Contains("does not say why there is no run"));

  Scheduled unexplained;
  unexplained.record.last = at_hour(2);
  unexplained.record.message = "no run at 2026-02-01T02:00:00Z: the run before it went on";
  unexplained.save({});
  CHECK_THAT(unexplained.violation(), Catch::Contains("the latest time"));
}

TEST_CASE("the checker knows when clocks are changed", "[sim][schedules]") {
  const auto times_of_day = [](const std::string& zone, unsigned month, unsigned day) {
    const WallTime begin = std::chrono::sys_days(std::chrono::year(2026) / month / day);
    std::string found;
    for (const WallTime time : times_between({.times = "0,30 1-3 * * *", .time_zone = zone}, begin,
                                             begin + std::chrono::hours(12))) {
      found += time_text(time).substr(11, 5) + " ";
    }
    return found;
  };
  CHECK(times_of_day("Europe/Berlin", 2, 1) == "00:30 01:00 01:30 02:00 02:30 ");
  CHECK(times_of_day("Europe/Berlin", 3, 29) == "00:30 01:00 01:30 ");
  CHECK(times_of_day("America/New_York", 11, 1) == "05:00 05:30 07:00 07:30 08:00 08:30 ");
}
