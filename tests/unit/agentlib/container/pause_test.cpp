// Tests a user's pause together with that of a snapshot, and with a stop.
#include "agentlib/storage/task_pause.hpp"
#include "tests/unit/agentlib/container/support.hpp"

using namespace container_test;

TEST_CASE("a task runs only when neither a user nor a snapshot pauses it", "[container][pause]") {
  OpenDirectory directory;
  ContainedTask task(directory.path(), isolated_task("t", "echo ready; exec sleep 999"));
  REQUIRE(eventually([&] { return task.output() == "ready\n"; }));
  const std::vector runs{task.run()};
  std::function<void()> first = [&] { CHECK(set_suspended(task.run(), false).empty()); };
  std::function<void()> last = [&] { resume_tasks(runs); };
  if (GENERATE(false, true)) std::swap(first, last);
  REQUIRE(set_suspended(task.run(), true).empty());
  REQUIRE(pause_tasks(runs).empty());

  first();
  CHECK(are_paused(runs));
  last();
  CHECK_FALSE(are_paused(runs));
}

TEST_CASE("all processes of a paused task take part in its shutdown", "[container][pause]") {
  OpenDirectory directory;
  TaskSpec spec = isolated_task("t",
                                "trap ': >stop; wait; exit 7' TERM; (echo ready; until [ -e stop "
                                "]; do sleep 0.01; done) & wait");
  spec.settings.stop_signal = "TERM";
  ContainedTask task(directory.path(), spec);
  REQUIRE(eventually([&] { return task.output() == "ready\n"; }));
  REQUIRE(set_suspended(task.run(), true).empty());

  task.signal(terminate_signal);

  CHECK(task.await_end().number == 7);
}
