// The events and causes that the leader derives from the commands of the real engine.
#include <set>
#include <tuple>

#include "master/history/annotator.hpp"
#include "tests/unit/services/world.hpp"

namespace cluster::services {
namespace {

using EndCauses = std::set<std::string>;

struct AnnotatedWorld : ServiceWorld {
  AnnotatedWorld() {
    before_apply = [this](ClusterCommand& command) {
      annotator.annotate(state, wall, command);
      auto* last = std::get_if<EndTask>(&command);
      if (last == nullptr || last->status.state != TaskState::killed) return;
      apply(KillTask{last->key});  // The job scheduler does this first.
      master::explain_kill(state, *state.find(last->key), last->status);
      causes.insert(last->status.reason + ": " + last->status.message);
    };
    deploy(job("web", "one", 4));
    run(20);
  }

  EndCauses settle() {
    run(100);
    return std::exchange(causes, {});
  }
  std::string deployment_events() const {
    std::set<std::tuple<std::uint64_t, std::uint32_t, std::string>> sorted;
    for (const auto& [key, row] : state.events()) {
      if (row.first.service.empty() || !row.first.task.empty()) continue;
      CHECK(row.count == 1);
      sorted.emplace(row.position, row.index, row.first.kind + " " + row.first.job + "\n");
    }
    std::string text;
    for (const auto& one : sorted) text += std::get<2>(one);
    return text;
  }

  master::Annotator annotator;
  EndCauses causes;
};

}  // namespace

TEST_CASE("each step of a deployment is one event, also with a new leader", "[services][events]") {
  AnnotatedWorld world;
  world.deploy(world.job("web", "fail", 4));
  world.step();
  world.lead();
  world.settle();
  world.change("web", wire::ServiceAction::scale, 2);
  world.change("web", wire::ServiceAction::remove);
  world.settle();

  CHECK(world.deployment_events() ==
        "deployment_started web.1\ndeployment_succeeded web.1\ndeployment_started web.2\n"
        "deployment_failed web.2\ndeployment_rolled_back web.2\nservice_scaled web.1\n"
        "service_removed web.1\n");
}

TEST_CASE("a drain stays the cause of a kill after it is cancelled", "[services][events]") {
  AnnotatedWorld world;
  JobSpec plain = world.job("plain", "one", 1);
  plain.id = JobId("plain");
  world.apply(SubmitJob{.job = plain, .at = world.wall});
  TaskRecord task{.agent = AgentId("a0")};
  task.job = JobRef{.job = plain.id};
  SECTION("a task of a plain job") { REQUIRE(world.state.find(plain.id) != nullptr); }
  SECTION("a retired instance of a service") {
    task.job->job = JobId("web.1");
    world.apply(SetInstances{.job = task.job->job,
                             .ranges = {{.first = 0, .count = 1, .is_wanted = false}},
                             .at = world.wall});
  }
  task.kill_requested = true;
  TaskStatus end{.state = TaskState::killed};

  master::explain_kill(world.state, task, end);

  CHECK(end.reason == "agent_draining");
}

TEST_CASE("a stopped instance says why it was stopped", "[services][events]") {
  AnnotatedWorld world;
  world.deploy(world.job("web", "two", 4));
  CHECK(world.settle() == EndCauses{"replaced: replaced by version 2"});

  world.deploy(world.job("web", "hang", 4));
  world.settle();
  world.change("web", wire::ServiceAction::cancel);
  CHECK(world.settle().contains("replaced: replaced by version 2 in a rollback"));

  world.change("web", wire::ServiceAction::scale, 3);
  CHECK(world.settle() == EndCauses{"scaled_down: its service was scaled to 3 instances"});

  world.drain(world.running.begin()->second.agent.value());
  CHECK(world.settle() == EndCauses{"agent_draining: its agent was drained"});

  world.apply(audited("bob", "kill", world.wall,
                      KillTask{{jobs_framework(), world.running.begin()->first}}));
  CHECK(world.settle() == EndCauses{"operator: killed by bob"});

  world.change("web", wire::ServiceAction::remove);
  CHECK(world.settle() == EndCauses{"service_removed: its service was removed"});
}

}  // namespace cluster::services
