// Tests that waiting batches end with their clients.
#include "api/wire/task_messages.hpp"
#include "tests/unit/operator/tool_world.hpp"

namespace cluster::operators::test {
namespace {

class AbandoningWorld : public ToolWorld {
 public:
  std::optional<Error> submit(const char* id, Duration abandon_after) {
    StageSpec stage;
    stage.name = "main";
    stage.command.argv = {"/bin/true"};
    stage.resources = resources("cpus:1;mem:10");
    JobSpec spec;
    spec.id = JobId(id);
    spec.stages = {stage};
    spec.settings.abandon_after = abandon_after;
    ask(wire::SubmitJobRequest{spec});
    apply_requests();
    return outcome();
  }

  JobState state_after(Duration time, const char* id) {
    for (const Duration step : {Duration::zero(), time}) {
      advance(step);
      for (const StopJob& stop : requests->take_abandoned(at)) apply(stop);
    }
    return state.find(JobId(id))->state;
  }
};

}  // namespace

TEST_CASE("a waiting job is abandoned only after its clients have left", "[operator][jobs]") {
  AbandoningWorld world;
  REQUIRE_FALSE(world.submit("worker", 30s));
  REQUIRE_FALSE(world.submit("plain", 0s));
  CHECK(world.state_after(29s, "worker") == JobState::active);

  SECTION("the longest wait counts") {
    world.ask(wire::GetJob{.job = JobId("worker"), .wait = 60s});
    world.ask(wire::GetJob{.job = JobId("worker"), .wait = 1s});
    CHECK(world.state_after(89s, "worker") == JobState::active);
  }
  SECTION("a look does not count") { world.ask(wire::GetJob{.job = JobId("worker")}); }
  SECTION("a new leader gives the whole time again") {
    world.lead_again();
    CHECK(world.state_after(29s, "worker") == JobState::active);
  }

  CHECK(world.requests->deadline() == world.at.now + 1s);
  CHECK(world.state_after(1s, "worker") == JobState::stopped);
  CHECK(world.state_after(1h, "plain") == JobState::active);
  CHECK(world.requests->deadline() == time_never);
}

TEST_CASE("abandon_after needs a sensible time", "[operator][jobs]") {
  AbandoningWorld world;
  CHECK(world.submit("worker", 1ms).value().code == Errc::invalid_argument);
}

}  // namespace cluster::operators::test
