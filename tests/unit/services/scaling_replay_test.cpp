#include "api/rules/scaling_replay.hpp"

#include "tests/catch.hpp"

namespace cluster::services {
namespace {

using std::chrono::minutes;

TEST_CASE("a rule is tested on recorded values", "[services][scaling]") {
  const ScalingSettings settings{
      .rules = {{.metric = ScalingMetric::service, .target = 100, .query = "requests"},
                {.metric = ScalingMetric::schedule, .cron = "20 0 * * *", .instances = 4}}};
  const WallTime begin(std::chrono::sys_days(std::chrono::year(2026) / 3 / 2));
  std::vector<RecordedValues> history;
  for (const double load : {200.0, 700.0, 100.0, 100.0}) {
    history.push_back({.at = begin + minutes(10) * history.size(), .values = {load, {}}});
  }
  history.push_back({.at = begin + minutes(40), .values = {std::nullopt, {}}});
  history.push_back({.at = begin + minutes(50), .values = {100, {}}});
  history.push_back({.at = begin + minutes(60), .values = {100, {}}});

  const ReplayReport report = replay(settings, 4, history);

  REQUIRE(report.decisions.size() == 4);
  CHECK(report.decisions[0] == ScalingDecision{begin + minutes(10), 4, 7,
                                               "requests is 175 for each instance, target 100"});
  CHECK(report.decisions[1].at == begin + minutes(25) - std::chrono::seconds(15));
  CHECK(report.decisions[1].to == 4);  // The schedule allows no fewer.
  CHECK(report.decisions[2].why == "requests: the history has no value");
  CHECK(report.decisions[3].from == report.decisions[3].to);
  CHECK(report.least == 4);
  CHECK(report.most == 7);
  CHECK(report.overloaded[0] == Duration::zero());
}

TEST_CASE("recorded averages are the load of the instances of that time", "[services][scaling]") {
  const ScalingSettings settings{.rules = {{.metric = ScalingMetric::cpu, .target = 0.5}}};
  const WallTime begin(minutes(1000));
  const std::vector<RecordedValues> history{{.at = begin, .instances = 8, .values = {0.75}},
                                            {.at = begin + minutes(1), .values = {6.0}}};

  const ReplayReport report = replay(settings, 8, history);

  REQUIRE(report.decisions.size() == 2);
  CHECK(report.decisions[0].to == 10);
  CHECK(report.decisions[1].why ==
        "more instances are needed than scaling.max allows, which is 10");
  CHECK(report.overloaded[0] == minutes(1) + std::chrono::seconds(15));
}

}  // namespace
}  // namespace cluster::services
