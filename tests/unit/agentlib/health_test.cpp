// Tests health checks, restarts and time limits with simulated time.
#include "agentlib/health/health_checks.hpp"

#include <algorithm>

#include "agentlib/core.hpp"
#include "tests/unit/agentlib/support.hpp"

using namespace agent_test;

namespace {

Timestamp after(Duration time) {
  return {.now = Time(time),
          .wall = WallTime(1000s + std::chrono::duration_cast<std::chrono::milliseconds>(time))};
}

CoreOptions options_of_all() {
  CoreOptions options;
  for (const std::string& need : all_needs()) options.features.push_back({.name = need});
  return options;
}

HealthCheck every_ten_seconds(CheckPurpose purpose = CheckPurpose::liveness) {
  return {.kind = CheckKind::tcp,
          .purpose = purpose,
          .port = 80,
          .delay = 5s,
          .grace = 10s,
          .interval = 10s,
          .timeout = 2s,
          .failures_max = 2};
}

// One of the host's own tasks in a core without masters.
struct UpkeepWorld {
  explicit UpkeepWorld(const TaskSettings& settings) {
    TaskSpec spec = shell_task("t", "serve", 3s);
    spec.settings = settings;
    Effects effects;
    REQUIRE(core.on_launch(after(0s), spec, false, effects));
    start(0s);
  }

  Effects at(Duration time) {
    Effects effects;
    core.on_time(after(time), effects);
    return effects;
  }
  Effects start(Duration time) {
    Effects effects;
    core.on_started(after(time), key, effects);
    return effects;
  }
  Effects end(Duration time, TaskEnd how) {
    Effects effects;
    core.on_ended(after(time), key, how, effects);
    return effects;
  }
  Effects checked(Duration time, std::uint64_t number, const std::string& problem) {
    Effects effects;
    core.on_checked(after(time), key, number, problem, effects);
    return effects;
  }
  TaskRow row() const { return *core.tasks().find(key); }
  TaskStatus status() const { return row().status; }

  const TaskKey key = hosts_key(TaskId("t"));
  AgentCore core{options_of_all(), {.agent = AgentId("agent-1")}, {}, after(0s), Logger()};
};

template <class Wanted>
std::vector<Wanted> actions(const std::vector<Action>& all) {
  std::vector<Wanted> found;
  for (const Action& action : all) {
    if (const auto* one = std::get_if<Wanted>(&action)) found.push_back(*one);
  }
  return found;
}

}  // namespace

TEST_CASE("a check uses its start interval until it has passed", "[agentlib][health]") {
  HealthCheck check = every_ten_seconds(CheckPurpose::readiness);
  check.start_interval = 1s;
  HealthChecks checks({check}, Time(0s), {});

  checks.on_result(Time(5s), checks.on_time(Time(5s)).begin.at(0).number, "refused");
  CHECK(checks.deadline() == Time(6s));
  checks.on_result(Time(6s), checks.on_time(Time(6s)).begin.at(0).number, "");
  CHECK(checks.deadline() == Time(16s));
}

TEST_CASE("a check waits for its delay, and for its interval after each start",
          "[agentlib][health]") {
  HealthChecks checks({every_ten_seconds()}, Time(0s), {});
  CHECK(checks.deadline() == Time(5s));
  CHECK(checks.on_time(Time(4s)).begin.empty());
  const auto first = checks.on_time(Time(5s));
  REQUIRE(first.begin.size() == 1);
  CHECK(checks.deadline() == Time(7s));  // Its timeout.
  CHECK(checks.healthy() == std::nullopt);

  checks.on_result(Time(6s), first.begin[0].number, "");
  CHECK(checks.healthy() == true);
  CHECK(checks.deadline() == Time(15s));
}

TEST_CASE("a task is not ready only while it is known to listen on loopback",
          "[agentlib][health]") {
  HealthChecks checks({}, Time(0s), {});
  checks.add_of_listeners("80/tcp", Time(0s), {});
  const auto see = [&](const std::string& problem) {
    const Time now = checks.deadline();
    checks.on_result(now, checks.on_time(now).begin.at(0).number, problem);
    return checks.ready();
  };

  CHECK(see(listener_missing) == std::nullopt);
  CHECK(see("port 80: the server listens only on 127.0.0.1") == false);
  CHECK(see(listeners_unknown) == false);
  CHECK(checks.healthy() == std::nullopt);
  CHECK(see("") == true);
  CHECK(checks.deadline() == time_never);
}

TEST_CASE("a check passes only after a later look at the listeners", "[agentlib][health]") {
  HealthChecks checks({{.command = {"true"}}}, Time(0s), {});
  checks.add_of_listeners("80/tcp", Time(0s), {});
  const auto both = checks.on_time(Time(1s)).begin;

  checks.on_result(Time(1s), both.at(0).number, "");
  checks.on_result(Time(1s), both.at(1).number, listener_missing);
  CHECK(checks.healthy() == std::nullopt);

  checks.on_result(Time(1s), checks.on_time(Time(1s)).begin.at(0).number,
                   "port 80: the server listens only on 127.0.0.1");
  CHECK(checks.healthy() == true);
  CHECK(checks.ready() == false);
}

TEST_CASE("failures count after the grace period, and only in a row", "[agentlib][health]") {
  HealthChecks checks({every_ten_seconds()}, Time(0s), {});
  const auto run = [&](Duration time, const std::string& problem) {
    const auto due = checks.on_time(Time(time));
    REQUIRE(due.begin.size() == 1);
    checks.on_result(Time(time), due.begin[0].number, problem);
  };
  run(5s, "refused");  // Within the grace period.
  run(15s, "refused");
  CHECK(checks.healthy() != false);
  run(25s, "");
  run(35s, "refused");
  CHECK(checks.healthy() == true);
  run(45s, "refused");
  CHECK(checks.healthy() == false);
  CHECK(checks.problem() == "its liveness check failed 2 times, the last time: refused");
}

TEST_CASE("a check without an answer fails after its timeout, and its answer no longer counts",
          "[agentlib][health]") {
  HealthChecks checks({every_ten_seconds()}, Time(0s), {});
  const auto first = checks.on_time(Time(15s)).begin.at(0).number;
  const auto late = checks.on_time(Time(17s));
  CHECK(late.abandon == std::vector<std::uint64_t>{first});
  checks.on_result(Time(18s), first, "");
  CHECK(checks.healthy() == std::nullopt);
  const auto second = checks.on_time(Time(25s)).begin.at(0).number;
  CHECK(second != first);
  checks.on_time(Time(27s));
  CHECK(checks.healthy() == false);
  CHECK(checks.problem().find("no answer within 2s") != std::string::npos);
}

TEST_CASE("the timeout of a check that had to wait begins when it runs", "[agentlib][health]") {
  HealthChecks checks({every_ten_seconds()}, Time(0s), {});
  const auto number = checks.on_time(Time(15s)).begin.at(0).number;
  checks.on_queued(Time(15s), number, true);
  CHECK(checks.on_time(Time(60s)).abandon.empty());
  checks.on_queued(Time(60s), number, false);
  CHECK(checks.deadline() == Time(62s));
  CHECK(checks.on_time(Time(62s)).abandon == std::vector<std::uint64_t>{number});
}

TEST_CASE("a task that never gets ready says why, and again when the reason has changed",
          "[agentlib][health]") {
  UpkeepWorld world({.checks = {every_ten_seconds(CheckPurpose::readiness)}});
  const auto fail_at = [&](Duration time, const std::string& problem = "refused") {
    const auto due = world.at(time);  // Reports a reason that was held back until now.
    const auto begun = actions<BeginCheck>(due.now);
    REQUIRE(begun.size() == 1);
    return due.changes.size() + world.checked(time, begun[0].number, problem).changes.size();
  };
  CHECK(fail_at(15s) == 0);
  CHECK(fail_at(25s) == 1);
  CHECK(world.status().ready == false);
  CHECK(world.status().message == "its readiness check failed 2 times, the last time: refused");
  CHECK(fail_at(35s) == 0);
  CHECK(fail_at(45s, "status 500") == 1);
  CHECK(world.status().message == "its readiness check failed 4 times, the last time: status 500");
  // Reasons that change all the time become few updates, with growing pauses.
  std::size_t updates = 0;
  for (int second = 55; second < 400; second += 10) {
    updates += fail_at(std::chrono::seconds(second), "status " + std::to_string(second));
  }
  CHECK(updates >= 3);
  CHECK(updates <= 5);
}

TEST_CASE("an evicted task ends with its reason, and is not restarted", "[agentlib][health]") {
  UpkeepWorld world({.restart = {.restarts_max = 5}});
  world.at(1s);
  Effects effects;
  world.core.on_evict(after(10s), world.key, "others need it", effects);
  CHECK(actions<Terminate>(effects.then).size() == 1);
  CHECK(actions<Destroy>(world.at(13s).then).size() == 1);  // After its grace period.
  world.end(14s, {.exit = TaskExit{.signal = 9}});
  CHECK(world.status().state == TaskState::failed);
  CHECK(world.status().reason == "evicted");
  CHECK(world.status().message == "others need it");
}

TEST_CASE("a task is ready once all readiness checks succeed, and stays so over an agent's restart",
          "[agentlib][health]") {
  const std::vector<HealthCheck> two = {every_ten_seconds(CheckPurpose::readiness),
                                        every_ten_seconds(CheckPurpose::readiness)};
  HealthChecks checks(two, Time(0s), {});
  const auto due = checks.on_time(Time(5s));
  REQUIRE(due.begin.size() == 2);
  checks.on_result(Time(5s), due.begin[0].number, "");
  CHECK(checks.ready() == false);
  checks.on_result(Time(5s), due.begin[1].number, "");
  CHECK(checks.ready() == true);
  CHECK(checks.healthy() == std::nullopt);
  CHECK(HealthChecks(two, Time(0s), {.ready = true}).ready() == true);
}

TEST_CASE("an unhealthy sidecar is restarted, and its readiness counts for the task",
          "[agentlib][health]") {
  HealthCheck liveness = every_ten_seconds();
  liveness.grace = 0s;
  liveness.failures_max = 1;
  HealthChecks checks({}, Time(0s), {});
  checks.add("proxy", {liveness, every_ten_seconds(CheckPurpose::readiness)}, Time(0s), {});
  CHECK(checks.ready() == false);
  auto due = checks.on_time(Time(5s));
  REQUIRE(due.begin.size() == 2);
  CHECK(due.begin[0].container == "proxy");
  checks.on_result(Time(6s), due.begin[1].number, "");
  CHECK(checks.ready() == true);

  checks.on_result(Time(6s), due.begin[0].number, "it hangs");

  CHECK(checks.take_failed_containers() == std::vector<std::string>{"proxy"});
  CHECK(checks.take_failed_containers().empty());
  CHECK_FALSE(checks.healthy());  // The task itself has no such check.
  CHECK(checks.ready() == false);
}

TEST_CASE("an unhealthy task is ended with its grace period, and says why", "[agentlib][health]") {
  UpkeepWorld world({.checks = {every_ten_seconds()}});
  std::uint64_t number = 0;
  for (const Duration time : {15s, 25s}) {
    const auto begun = actions<BeginCheck>(world.at(time).now);
    REQUIRE(begun.size() == 1);
    number = begun[0].number;
    if (time == 15s) world.checked(time, number, "refused");
  }
  const Effects last = world.checked(25s, number, "refused");

  CHECK(actions<Terminate>(last.then) == std::vector<Terminate>{{world.key}});
  CHECK(world.status().state == TaskState::running);
  CHECK(world.status().healthy == false);
  CHECK(world.at(27s).then.empty());
  CHECK(world.at(28s).then == std::vector<Action>{Destroy{world.key}});
  world.end(28s, {.exit = TaskExit{.signal = 9}});
  CHECK(world.status().state == TaskState::failed);
  CHECK(world.status().reason == "unhealthy");
  CHECK(world.status().message.find("refused") != std::string::npos);
  CHECK(world.status().healthy == std::nullopt);
}

TEST_CASE("a change of readiness is one status update of a running task", "[agentlib][health]") {
  UpkeepWorld world({.checks = {every_ten_seconds(CheckPurpose::readiness)}});
  CHECK(world.status().ready == false);
  const auto sequence = world.status().sequence;
  const auto first = actions<BeginCheck>(world.at(5s).now).at(0).number;
  const Effects changed = world.checked(6s, first, "");
  CHECK(changed.changes == std::vector<Change>{PutTask{world.row()}});
  CHECK(world.status().ready == true);
  CHECK(world.status().sequence == sequence + 1);
  const auto second = actions<BeginCheck>(world.at(15s).now).at(0).number;
  CHECK(world.checked(16s, second, "").changes.empty());
}

TEST_CASE("a failed task is restarted in place after delays that double", "[agentlib][health]") {
  UpkeepWorld world({.restart = {.restarts_max = 3, .delay = 2s, .delay_max = 5s}});
  Duration now = 10s;
  std::uint32_t restarts = 0;
  for (const Duration delay : {2s, 4s, 5s}) {
    const Effects ended = world.end(now, {.exit = TaskExit{.code = 1}});
    CHECK(actions<Launch>(ended.then).empty());
    CHECK(world.status().state == TaskState::running);
    CHECK(world.status().reason == "restarting");
    CHECK(world.at(now + delay - 1ms).then.empty());

    const Effects again = world.at(now + delay);
    CHECK(again.changes == std::vector<Change>{PutTask{world.row()}});
    const TaskRow row = world.row();
    CHECK(again.then ==
          std::vector<Action>{Launch{.key = row.key, .spec = row.spec, .restarts = ++restarts}});
    now += delay;
    world.start(now);
    CHECK(world.status().reason.empty());
  }
  world.end(now, {.exit = TaskExit{.code = 1}});
  CHECK(world.status().state == TaskState::failed);
  CHECK(world.status().exit == TaskExit{.code = 1});
}

TEST_CASE("a task with new files starts again at once, whatever its policy says",
          "[agentlib][health]") {
  UpkeepWorld world({});
  for (const Duration now : {10s, 20s}) {
    world.end(now,
              {.exit = TaskExit{.signal = 15}, .reason = "new_files", .message = "/a changed"});
    CHECK(world.status().state == TaskState::running);
    CHECK(world.status().message == "/a changed");
    const auto launches = actions<Launch>(world.at(now).then);
    REQUIRE(launches.size() == 1);
    CHECK(launches[0].restarts == 1);
    CHECK(world.row().restarts == 0);
    world.start(now + 1s);
    CHECK(world.status().reason.empty());
  }
  world.end(30s, {.exit = TaskExit{.code = 1}});
  CHECK(world.status().state == TaskState::failed);
}

TEST_CASE("a task that ends by itself is restarted only if its policy says so",
          "[agentlib][health]") {
  const bool on_success = GENERATE(false, true);
  UpkeepWorld world({.restart = {.restarts_max = 1, .on_success = on_success}});
  world.end(1s, {.exit = TaskExit{}});
  CHECK(world.status().state == (on_success ? TaskState::running : TaskState::finished));
}

TEST_CASE("a kill ends a task that waits for its restart", "[agentlib][health]") {
  UpkeepWorld world({.restart = {.restarts_max = 1}});
  world.end(1s, {.exit = TaskExit{.code = 1}});
  Effects killed;
  world.core.on_kill(after(1s), TaskId("t"), std::nullopt, killed);
  CHECK(world.status().state == TaskState::killed);
  CHECK(actions<Launch>(world.at(100s).then).empty());
}

TEST_CASE("the maximum run time counts from the first start, also over a restart of the agent",
          "[agentlib][health]") {
  UpkeepWorld world({.restart = {.restarts_max = 9, .delay = 1s}, .time_max = 60s});
  world.end(30s, {.exit = TaskExit{.code = 1}});
  world.at(31s);
  world.start(31s);

  // The next agent's clock begins again, but the time of day continues.
  AgentCore next({}, {.agent = AgentId("agent-1")}, {world.row()},
                 {.now = Time(0s), .wall = after(40s).wall}, Logger());
  Effects effects;
  const auto at = [](Duration time) {
    return Timestamp{.now = Time(time), .wall = after(40s + time).wall};
  };
  next.on_started(at(0s), world.key, effects);
  CHECK(next.deadline() <= Time(20s));
  effects = {};
  next.on_time(at(20s), effects);
  CHECK(actions<Terminate>(effects.then) == std::vector<Terminate>{{world.key}});
  next.on_ended(at(21s), world.key, {.exit = TaskExit{.signal = 15}}, effects);
  const TaskStatus status = next.tasks().find(world.key)->status;
  CHECK(status.state == TaskState::failed);
  CHECK(status.reason == "time_limit");
}

TEST_CASE("the next agent restarts a task that waited for it, and goes on ending another",
          "[agentlib][health]") {
  UpkeepWorld waiting({.restart = {.restarts_max = 1, .delay = 1h}});
  waiting.end(1s, {.exit = TaskExit{.code = 1}});
  AgentCore next({}, {.agent = AgentId("agent-1")}, {waiting.row()}, after(0s), Logger());
  Effects effects;
  next.on_time(after(0s), effects);
  REQUIRE(actions<Launch>(effects.then).size() == 1);
  CHECK(actions<Launch>(effects.then)[0].restarts == 1);

  UpkeepWorld limited({.time_max = 5s});
  limited.at(5s);
  AgentCore after_limit({}, {.agent = AgentId("agent-1")}, {limited.row()}, after(0s), Logger());
  effects = {};
  after_limit.on_time(after(0s), effects);
  CHECK(effects.then == std::vector<Action>{Terminate{limited.key}});
}

TEST_CASE("a task that a shutdown interrupts is lost, and is not restarted in place",
          "[agentlib][shutdown]") {
  UpkeepWorld world({.restart = {.restarts_max = 5}});
  world.at(1s);
  Effects effects;

  SECTION("the agent stops it") {
    world.core.on_shutdown(after(10s), effects);
    world.core.on_shutdown(after(11s), effects);
    CHECK(actions<Terminate>(effects.then).size() == 1);
    CHECK(world.status().ready == false);
    CHECK(actions<Destroy>(world.at(12s).then).empty());
    CHECK(actions<Destroy>(world.at(13s).then).size() == 1);
    world.end(14s, {.exit = TaskExit{}});
  }
  SECTION("its supervisor has stopped it") {
    world.end(14s, {.exit = TaskExit{}, .reason = "machine_restarted"});
  }
  SECTION("it waits for a restart") {
    world.end(10s, {.exit = TaskExit{.code = 1}});
    world.core.on_shutdown(after(10s), effects);
  }

  CHECK(world.status().state == TaskState::lost);
  CHECK(world.status().reason == "machine_restarted");
  CHECK_FALSE(world.status().exit);
}

TEST_CASE("a restart that a shutdown prevents is no failure", "[agentlib][shutdown]") {
  UpkeepWorld world({.restart = {.restarts_max = 5}});
  world.end(1s, {.exit = TaskExit{.code = 1}});
  REQUIRE(actions<Launch>(world.at(100s).then).size() == 1);

  world.end(101s, {.reason = GENERATE(as<std::string>{}, "shutdown", "scope")});

  CHECK(world.status().state == TaskState::lost);
}
