// Tests the policy of the step runner with a simulated clock.
#include "client/steps/step_runner.hpp"

#include "tests/catch.hpp"

namespace cluster::calls {
namespace {

using namespace std::chrono_literals;

struct SimulatedSteps final : StepHost {
  Time now() override { return Time() + elapsed; }
  Result<void> sleep(Duration pause) override {  // The runner pauses here before its next poll.
    elapsed += pause;
    return end ? Result<void>(*end) : Result<void>();
  }
  std::optional<Error> ended() override { return end; }

  // Returns a step that fails until this time.
  OperationStep failing(Errc code, Duration until, StepRetry retry = StepRetry::failover) {
    return {.run =
                [=, this] {
                  return elapsed < until ? Error{code, "trouble"} : Result<void>();
                },
            .retry = retry};
  }

  Duration elapsed{};
  std::optional<Error> end;
  std::vector<std::string> progress;
  StepRunner runner{*this, [this](const std::string& text) { progress.push_back(text); }};
};

TEST_CASE("steps are retried according to their error and their kind", "[client][steps]") {
  const auto recovers = [](bool has_begun, StepRetry retry, Errc code, Duration after = 20s) {
    SimulatedSteps steps;
    steps.runner.set_begun(has_begun);
    return steps.runner.run({steps.failing(code, after, retry)}).has_value();
  };
  CHECK(recovers(true, StepRetry::failover, Errc::no_leader));
  CHECK(recovers(true, StepRetry::failover, Errc::overloaded));
  CHECK_FALSE(recovers(false, StepRetry::failover, Errc::no_leader));
  CHECK_FALSE(recovers(true, StepRetry::failover, Errc::conflict));
  CHECK_FALSE(recovers(true, StepRetry::never, Errc::no_leader));
  CHECK(recovers(true, StepRetry::transient, Errc::unreachable));
  CHECK(recovers(false, StepRetry::transient, Errc::conflict));
  CHECK(recovers(false, StepRetry::transient, Errc::already_exists, 1h));
  CHECK_FALSE(recovers(false, StepRetry::transient, Errc::unreachable));
  CHECK_FALSE(recovers(true, StepRetry::transient, Errc::permission));
}

TEST_CASE("each step has its own time for a failover, and then says how to resume",
          "[client][steps]") {
  SimulatedSteps steps;
  steps.runner.set_begun();

  const auto done =
      steps.runner.run({steps.failing(Errc::no_leader, 20s), steps.failing(Errc::no_leader, 1h)});

  REQUIRE_FALSE(done.has_value());
  CHECK(done.error().context == "trouble; repeat the operation to continue it");
  CHECK(done.error().outcome == Outcome::maybe);
  CHECK((steps.elapsed > 50s && steps.elapsed < 55s));
  CHECK(steps.progress == std::vector<std::string>{"waiting: trouble"});
}

TEST_CASE("a step whose response was lost is not done twice", "[client][steps]") {
  SimulatedSteps steps;
  steps.runner.set_begun();
  int changes = 0;
  const auto change = [&]() -> Result<void> {
    ++changes;
    return Error{Errc::no_leader, "lost", Outcome::maybe};
  };

  const auto done = steps.runner.run({{.is_done = [&] { return changes > 0; }, .run = change}});

  CHECK(done.has_value());
  CHECK(changes == 1);
}

TEST_CASE("after a cancellation, only steps that ignore it run", "[client][steps]") {
  SimulatedSteps steps;
  steps.runner.advise("try again");
  int runs = 0;
  const auto cancel = [&] {
    ++runs;
    steps.end = Error{Errc::cancelled, "cancelled"};
    return Result<void>();
  };

  const auto done =
      steps.runner.run({{.run = cancel}, {.run = cancel, .ignores_cancel = true}, {.run = cancel}});

  CHECK(runs == 2);
  REQUIRE_FALSE(done.has_value());
  CHECK(done.error().context == "cancelled; try again");
}

TEST_CASE("the patience of a wait starts anew with each reason", "[client][steps]") {
  SimulatedSteps steps;
  const auto round = [&] {
    return steps.runner.wait(steps.elapsed < 8s ? "a" : "b", {.patience = 10s, .interval = 1s});
  };

  const auto done = steps.runner.run({{.round = round}});

  CHECK_FALSE(done.has_value());
  CHECK(steps.elapsed == 19s);
  CHECK(steps.progress == std::vector<std::string>{"waiting: a", "waiting: b"});
}

}  // namespace
}  // namespace cluster::calls
