#include "api/rules/scaling_core.hpp"

#include <cmath>
#include <limits>

#include "tests/catch.hpp"

namespace cluster::services {
namespace {

using std::chrono::minutes;
using std::chrono::seconds;

// A service whose decisions are carried out at once, examined every 15 seconds.
struct ScaledService {
  ScalingSettings settings{};
  std::uint32_t instances = 3;
  Time now = Time(seconds(1000));
  WallTime wall = WallTime(std::chrono::sys_days(std::chrono::year(2026) / 3 / 2));  // A Monday.
  ScalingCore core{};

  ScalingResult decide(const std::vector<ScalingSample>& samples) {
    ScalingResult result = core.decide(
        settings,
        {.now = now, .wall = wall, .instances = instances, .ready = instances, .samples = samples});
    instances = result.instances;
    pass(seconds(15));
    return result;
  }
  // The load is shared by all instances, and each of them is measured.
  ScalingResult load(double total) { return decide({{.value = total, .instances = instances}}); }
  void pass(Duration time) {
    now += time;
    wall += std::chrono::duration_cast<WallTime::duration>(time);
  }
  void keep(double total, Duration time) {
    for (const Time end = now + time; now < end;) load(total);
  }
};

ScalingRule rate_rule(double target) {
  return {.name = "requests", .metric = ScalingMetric::service, .target = target, .query = "r"};
}
ScalingRule query_rule(double target) {
  return {.name = "queue",
          .metric = ScalingMetric::prometheus,
          .target = target,
          .query = "q",
          .url = "http://prometheus"};
}
ScalingRule schedule(const char* cron, std::uint32_t instances) {
  return {.metric = ScalingMetric::schedule, .cron = cron, .instances = instances};
}

TEST_CASE("a target gives as many instances as share the load", "[services][scaling]") {
  ScaledService web{.settings = {.rules = {rate_rule(100)}}};

  const ScalingResult result = web.load(720);

  CHECK(result.instances == 8);
  CHECK(result.why == "requests is 240 for each instance, target 100");
}

TEST_CASE("a small difference from the target changes nothing", "[services][scaling]") {
  ScaledService web{.settings = {.rules = {rate_rule(100)}}, .instances = 5};

  CHECK(web.load(540).instances == 5);
  web.pass(minutes(10));
  CHECK(web.load(460).instances == 5);
}

TEST_CASE("instances go when they were not needed for the whole window", "[services][scaling]") {
  ScaledService web{.settings = {.rules = {rate_rule(100)}}, .instances = 2};
  CHECK(web.load(800).instances == 8);

  web.keep(100, minutes(4));
  CHECK(web.instances == 8);
  CHECK(web.load(500).instances == 8);  // A second, lower wave.
  web.keep(100, minutes(1));
  CHECK(web.instances == 5);
  web.keep(100, minutes(5));

  CHECK(web.instances == 1);
}

TEST_CASE("a window for scaling up ignores a short peak", "[services][scaling]") {
  ScaledService web{.settings = {.rules = {rate_rule(100)}, .up_after = minutes(1)}};

  web.keep(900, seconds(45));
  CHECK(web.instances == 3);
  web.load(300);
  web.keep(900, seconds(45));
  CHECK(web.instances == 3);
  web.keep(900, seconds(45));

  CHECK(web.instances == 9);
}

TEST_CASE("a new leader removes no instance before it has watched for the whole window",
          "[services][scaling]") {
  ScaledService web{.settings = {.rules = {rate_rule(100)}}, .instances = 6};

  web.keep(100, minutes(4));
  CHECK(web.instances == 6);
  web.core = {};
  web.keep(100, minutes(4));
  CHECK(web.instances == 6);
  web.keep(100, minutes(2));

  CHECK(web.instances == 1);
}

TEST_CASE("a requested number lasts as long as one that a rule wanted", "[services][scaling]") {
  ScaledService web{.settings = {.rules = {rate_rule(100)}}, .instances = 1};
  web.keep(100, minutes(10));

  web.instances = 7;
  web.keep(100, minutes(4));
  CHECK(web.instances == 7);
  web.keep(100, minutes(2));

  CHECK(web.instances == 1);
}

TEST_CASE("the rule that wants the most instances decides", "[services][scaling]") {
  ScaledService web{.settings = {.rules = {rate_rule(100), query_rule(10)}}};

  const ScalingResult result =
      web.decide({{.value = 400, .instances = 3}, {.value = 60, .instances = 1}});

  CHECK(result.instances == 6);
  CHECK(result.why == "queue is 20 for each instance, target 10");
}

TEST_CASE("a missing metric keeps the number, and other rules may raise it",
          "[services][scaling]") {
  ScaledService web{.settings = {.rules = {rate_rule(100), query_rule(10)}}};
  const ScalingSample missing{.problem = "connection refused"};

  web.pass(minutes(10));
  for (int i = 0; i < 40; ++i) web.decide({{.value = 10, .instances = 3}, missing});
  CHECK(web.instances == 3);
  const ScalingResult result = web.decide({{.value = 500, .instances = 3}, missing});

  CHECK(result.instances == 5);
  CHECK(result.doubt == "queue: connection refused");
  CHECK(result.is_doubt_lasting);
}

TEST_CASE("values that make no sense are missing values", "[services][scaling]") {
  ScaledService web{.settings = {.rules = {rate_rule(100)}}};

  for (const double value : {std::nan(""), std::numeric_limits<double>::infinity(), -1.0}) {
    const ScalingResult result = web.load(value);
    CHECK(result.instances == 3);
    CHECK_FALSE(result.doubt.empty());
  }
  web.settings.instances_max = 10'000;
  CHECK(web.load(1e300).instances == 10'000);
}

TEST_CASE("instances without a value count as idle upwards and as busy downwards",
          "[services][scaling]") {
  ScaledService web{.settings = {.instances_max = 100, .rules = {rate_rule(100)}}, .instances = 10};
  const auto measured = [&](double total, std::uint32_t count) {
    web.pass(minutes(10));
    return web.decide({{.value = total, .instances = count}}).instances;
  };

  CHECK(measured(800, 4) == 10);  // 8 to 14 are needed.
  CHECK(measured(100, 4) == 7);   // 1 to 7.
  CHECK(measured(900, 2) == 9);   // 9 at least.
}

TEST_CASE("steps add instances once the last ones are ready", "[services][scaling]") {
  ScalingRule rule = query_rule(0);
  rule.steps = {{.from = 0, .change = -1}, {.from = 5, .change = 0}, {.from = 20, .change = 2}};
  ScaledService web{.settings = {.rules = {rule}}};
  const auto decide = [&](double value, std::uint32_t ready) {
    return web.core.decide(web.settings, {.now = web.now,
                                          .wall = web.wall,
                                          .instances = 3,
                                          .ready = ready,
                                          .samples = {{.value = value, .instances = 1}}});
  };

  CHECK(decide(19, 3).instances == 3);
  CHECK(decide(30, 2).instances == 3);
  const ScalingResult result = decide(30, 3);
  CHECK(result.instances == 5);
  CHECK(result.why == "queue is 30, the step from 20 adds 2 instances");

  web.core = {};
  decide(1, 1);
  web.pass(minutes(6));
  CHECK(decide(1, 1).instances == 2);
}

TEST_CASE("schedules set the minimum until the next one", "[services][scaling]") {
  ScaledService web{.settings = {.rules = {rate_rule(100), schedule("0 8 * * 1-5", 5),
                                           schedule("0 20 * * *", 2)}},
                    .instances = 2};
  web.keep(100, std::chrono::hours(7));
  CHECK(web.instances == 2);
  web.keep(100, std::chrono::hours(1) + seconds(15));
  CHECK(web.instances == 5);
  CHECK(web.load(900).instances == 9);
  web.keep(100, std::chrono::hours(1));
  CHECK(web.instances == 5);
  web.keep(100, std::chrono::hours(11));
  CHECK(web.instances == 2);
}

TEST_CASE("limits hold, and a reached one is reported", "[services][scaling]") {
  ScaledService web{
      .settings = {.instances_min = 2, .instances_max = 4, .rules = {rate_rule(100)}}};

  CHECK(web.load(900).instances == 4);
  CHECK(web.load(900).doubt == "more instances are needed than scaling.max allows, which is 4");
  web.keep(0, minutes(6));

  CHECK(web.instances == 2);
}

TEST_CASE("a service goes to zero and back by a rule that needs no instances",
          "[services][scaling]") {
  const ScalingRule cpu{.metric = ScalingMetric::cpu, .target = 0.7};
  ScaledService web{.settings = {.instances_min = 0, .rules = {cpu, query_rule(10)}},
                    .instances = 1};
  const auto decide = [&](double used, double queued) {
    return web.decide(
        {{.value = used, .instances = web.instances}, {.value = queued, .instances = 1}});
  };

  decide(0.01, 3);
  web.pass(minutes(6));
  CHECK(decide(0.01, 3).instances == 1);
  web.pass(minutes(6));
  CHECK(decide(0.01, 0).instances == 0);
  web.pass(minutes(6));
  CHECK(decide(0, 0).instances == 0);
  CHECK(decide(0, 12).instances == 2);
}

TEST_CASE("rules rest while a service is stopped by request", "[services][scaling]") {
  ScaledService web{.settings = {.rules = {query_rule(10)}}, .instances = 0};

  const ScalingResult result = web.decide({{.value = 90, .instances = 1}});

  CHECK(result.instances == 0);
  CHECK(result.doubt.starts_with("the number was set to 0"));
}

TEST_CASE("a doubt is noted once, and its end too", "[services][scaling]") {
  ServiceRecord web{.name = "web", .instances = 3};
  const WallTime at(minutes(1000));

  CHECK_FALSE(note(web, "", at));
  CHECK(note(web, "queue: connection refused", at));
  CHECK_FALSE(note(web, "queue: connection refused", at + minutes(2)));
  CHECK_FALSE(note(web, "", at + seconds(30)));
  CHECK(note(web, "", at + minutes(2)));
  CHECK_FALSE(note(web, "", at + minutes(4)));

  REQUIRE(web.decisions.size() == 2);
  CHECK(web.decisions[0] == ScalingDecision{at, 3, 3, "queue: connection refused"});
}

}  // namespace
}  // namespace cluster::services
