// Tests when a change of a service has what it asked for.
#include "client/services/deployment_progress.hpp"

#include "tests/catch.hpp"

namespace cluster::calls {
namespace {

ServiceDeployment deployment_to(std::uint32_t version, DeploymentState state, int started = 1) {
  return {.to = version, .state = state, .started_at = WallTime(std::chrono::seconds(started))};
}

// A service whose version 1 serves.
wire::ServiceRow service_with(std::uint32_t instances, wire::VersionCount count) {
  wire::ServiceRow row{.record = {.name = "web", .instances = instances, .current = 1}};
  row.record.deployment = deployment_to(1, DeploymentState::succeeded);
  count.version = 1;
  row.counts = {count};
  return row;
}

TEST_CASE("scaling is done when so many instances are ready and no others run",
          "[client][services]") {
  const auto state_of = [](std::uint32_t instances, const wire::VersionCount& count) {
    return progress_of(service_with(instances, count), {.instances = instances}).outcome;
  };
  CHECK(state_of(3, {.wanted = 1, .running = 1, .ready = 1}) ==
        DeploymentOutcome::open);  // Just changed.
  CHECK(state_of(3, {.wanted = 3, .running = 3, .ready = 2}) == DeploymentOutcome::open);
  CHECK(state_of(3, {.wanted = 3, .running = 3, .ready = 3}) == DeploymentOutcome::reached);
  CHECK(state_of(1, {.wanted = 3, .running = 3, .ready = 3}) == DeploymentOutcome::open);
  CHECK(state_of(1, {.wanted = 1, .running = 2, .ready = 1}) == DeploymentOutcome::open);
  CHECK(state_of(1, {.wanted = 1, .running = 1, .ready = 1}) == DeploymentOutcome::reached);
  CHECK(state_of(0, {.wanted = 0, .running = 1, .ready = 0}) == DeploymentOutcome::open);
  CHECK(state_of(0, {}) == DeploymentOutcome::reached);
}

TEST_CASE("whoever scales hears of another number, and of the service's end",
          "[client][services]") {
  wire::ServiceRow row = service_with(5, {.wanted = 5, .running = 5, .ready = 5});
  const DeploymentProgress other = progress_of(row, {.instances = 3});
  CHECK(other.outcome == DeploymentOutcome::failed);
  CHECK(other.text == "the service is to have 5 instances now, and not 3");
  row.record.is_stopping = true;
  CHECK(progress_of(row, {.instances = 5}).outcome == DeploymentOutcome::failed);
}

TEST_CASE("scaling waits for a deployment, unless that waits for people", "[client][services]") {
  wire::ServiceRow row = service_with(2, {.wanted = 2, .running = 2, .ready = 2});
  row.record.deployment = deployment_to(2, DeploymentState::running);
  CHECK(progress_of(row, {.instances = 2}).outcome == DeploymentOutcome::open);
  row.record.deployment->state = DeploymentState::paused;
  CHECK(progress_of(row, {.instances = 2}).outcome == DeploymentOutcome::reached);
}

TEST_CASE("the failure of an earlier version does not count for the next command",
          "[client][services]") {
  wire::ServiceRow row = service_with(2, {.wanted = 2, .running = 2, .ready = 2});
  row.record.deployment = deployment_to(2, DeploymentState::rolled_back);
  CHECK(progress_of(row, {}).outcome == DeploymentOutcome::reached);
  CHECK(progress_of(row, {.instances = 2}).outcome == DeploymentOutcome::reached);
}

TEST_CASE("a deployment ends with its own result", "[client][services]") {
  const auto state_after = [](DeploymentState state, bool goes_back = false) {
    wire::ServiceRow row = service_with(1, {.wanted = 1, .running = 1, .ready = 1});
    row.record.deployment = deployment_to(2, state);
    return progress_of(row, {.goal = goes_back ? DeploymentGoal::rollback : DeploymentGoal::version,
                             .version = 2})
        .outcome;
  };
  CHECK(state_after(DeploymentState::running) == DeploymentOutcome::open);
  CHECK(state_after(DeploymentState::succeeded) == DeploymentOutcome::reached);
  CHECK(state_after(DeploymentState::rolled_back) == DeploymentOutcome::failed);
  CHECK(state_after(DeploymentState::rolled_back, true) == DeploymentOutcome::reached);
  CHECK(state_after(DeploymentState::failed) == DeploymentOutcome::failed);
  CHECK(progress_of(service_with(1, {}), {.goal = DeploymentGoal::version, .version = 2}).text ==
        "version 1 is deployed instead");
}

}  // namespace
}  // namespace cluster::calls
