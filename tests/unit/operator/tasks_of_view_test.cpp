#include "master/operator/queries/tasks_of_view.hpp"

#include "tests/catch.hpp"
#include "tests/unit/registry/commands.hpp"

namespace cluster::operators::test {
namespace {

using cluster::test::key;

// Task `run` runs, `end` has ended, `old` is in the history, and `next` waits.
class TaskWorld {
 public:
  TaskWorld() {
    apply(RegisterAgent{cluster::test::agent_record("a")});
    apply(RegisterFramework{cluster::test::framework_record("f")});
    for (const char* task : {"end", "old", "run"})
      apply(cluster::test::launch(key("f", task), "a"));
    for (const char* task : {"end", "old"}) {
      apply(cluster::test::end_of(key("f", task), TaskState::failed));
    }
    apply(AcknowledgeTask{key("f", "old")});
    apply(KillTask{key("f", "run")});
    master::LivingTask living{.key = key("f", "run"), .committed = true};
    living.latest = TaskStatus{.state = TaskState::running, .message = "news"};
    living_.insert(std::move(living));
    view.state = state_.view();
    view.live.tasks = living_.view();
    view.waiting = {{.key = key("jobs", "next"), .why = "no room"}};
  }

  std::string ids(const TaskFilter& filter,
                  const registry::CallerRights& rights = registry::CallerRights::everything()) {
    std::string ids;
    TasksOfView(view, rights).each(filter, [&](const KnownTask& task) {
      ids += task.key().task.value() + " ";
      return true;
    });
    return ids;
  }

  View view;

 private:
  void apply(const ClusterCommand& command) { state_.apply(state_.applied().next(), command); }

  ClusterState state_;
  master::LivingTasks living_;
};

}  // namespace

TEST_CASE("tasks that wait come first, then those of the state, then the history", "[operator]") {
  TaskWorld world;
  CHECK(world.ids({}) == "next end run old ");
  CHECK(world.ids({.ended = false, .history_max = 0}) == "next run ");
  CHECK(world.ids({.launched = false}) == "next old ");
  CHECK(world.ids({.waiting = false, .history_max = 0}) == "end run ");
  CHECK(world.ids({.job = JobId("j")}).empty());
  CHECK(world.ids({}, registry::CallerRights()).empty());
}

TEST_CASE("a query finds a task that was launched before its view was taken", "[operator]") {
  TaskWorld world;
  const std::string id = GENERATE("run", "end", "old");
  CAPTURE(id);
  const wire::GetTask get{key("f", id)};
  const wire::AdminBody found = answer(get, world.view);
  REQUIRE(found.is<wire::TaskAnswer>());
  CHECK(found.get<wire::TaskAnswer>().row.agent == AgentId("a"));
  CHECK(answer(get, world.view, registry::CallerRights()).is<wire::Failure>());
  CHECK(answer(wire::GetTask{key("other", id)}, world.view).is<wire::Failure>());
}

TEST_CASE("a task has its agent's latest report, and is being killed after a request",
          "[operator]") {
  TaskWorld world;
  const registry::CallerRights everything = registry::CallerRights::everything();
  const TasksOfView tasks(world.view, everything);
  CHECK(tasks.size() == 4);
  tasks.each({.waiting = false, .ended = false}, [&](const KnownTask& task) {
    const wire::TaskRow row = tasks.row(task);
    CHECK(row.key == key("f", "run"));
    CHECK(row.status.message == "news");
    CHECK(row.status.state == TaskState::killing);
    return false;
  });
}

}  // namespace cluster::operators::test
