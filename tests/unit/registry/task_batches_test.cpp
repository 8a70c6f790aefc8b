// Tests the entries that launch or end many tasks, and the sharing of their specs.
#include "tests/unit/registry/task_batches.hpp"

#include <algorithm>
#include <set>
#include <string>
#include <vector>

#include "api/model/task_ends.hpp"
#include "base/bytes/word_patch.hpp"
#include "base/random.hpp"
#include "formats/state_rules.hpp"
#include "tests/catch.hpp"
#include "tests/snapshot_text.hpp"

namespace cluster::test {
namespace {

constexpr RegistryLimits spec_sharing{.shares_specs = true};

struct ArrayState {
  explicit ArrayState(std::uint32_t tasks, RegistryLimits limits = spec_sharing,
                      std::uint32_t format = registry::format_of_task_batches)
      : state(limits) {
    for (const ClusterCommand& command : array_setup(tasks, format)) REQUIRE(apply(command) == 0);
  }
  // Applies the command in the encoding of the log, and returns the number of refusals.
  std::ptrdiff_t apply(const ClusterCommand& command) {
    const auto decoded = decode_registry_command(encode(command).view());
    REQUIRE(decoded);
    events = state.apply(state.applied().next(), *decoded);
    return std::ranges::count(events, ClusterEvent::Kind::refused, &ClusterEvent::kind);
  }
  std::ptrdiff_t apply_one_by_one(const ClusterCommand& batch) {
    std::ptrdiff_t refused = 0;
    if (const auto* launches = std::get_if<LaunchTasks>(&batch)) {
      for (const TaskRecord& task : launches->tasks) refused += apply(LaunchTask{task});
      return refused;
    }
    for (const EndTask& one : std::get<EndTasks>(batch).ends) {
      refused += apply(one);
      apply(AcknowledgeTask{one.key});
    }
    return refused;
  }
  const JobRecord& job() const { return *state.find(JobId("array")); }
  std::string snapshot() {
    SnapshotText text;
    REQUIRE(state.begin_snapshot()(text));
    return text.bytes;
  }

  ClusterState state;
  std::vector<ClusterEvent> events;
};

std::size_t count_spec_copies(const ClusterState& state) {
  std::set<const char*> copies;
  for (const auto& item : state.tasks()) copies.insert(item.second.spec.data());
  return copies.size();
}

}  // namespace

TEST_CASE("a batch of tasks has the effect of its single commands", "[registry][task_batches]") {
  const auto count_events = [](const ClusterState& state) {
    std::uint64_t count = 0;
    for (const auto& item : state.events()) count += item.second.count;
    return count;
  };
  for (std::uint64_t seed = 1; seed <= 10; ++seed) {
    CAPTURE(seed);
    Random random(seed);
    ArrayState batched(20);
    ArrayState single(20, {});
    while (!is_terminal(single.job().state)) {
      const auto batch =
          make_task_batch(single.state, [&](std::uint64_t n) { return random.below(n); });

      REQUIRE(batched.apply(batch) == single.apply_one_by_one(batch));

      REQUIRE((batched.state.tasks() == single.state.tasks()));
      REQUIRE((batched.state.history() == single.state.history()));
      REQUIRE((batched.job().tasks == single.job().tasks));
      REQUIRE(batched.job().state == single.job().state);
      REQUIRE(count_events(batched.state) == count_events(single.state));
      check_invariants(batched.state, spec_sharing);
    }
  }
}

TEST_CASE("observers find ended tasks before their entry moves them to the history",
          "[registry][task_batches]") {
  ArrayState array(2);
  array.apply(array_launches(2));
  const EndTasks ends{.ends = {end_of(array_task(0).key, TaskState::finished),
                               end_of(array_task(1).key, TaskState::finished)}};
  std::vector<std::size_t> stored;
  std::vector<std::vector<ClusterEvent>> calls;

  array.state.apply_observed(Position(100), ends, [&](const std::vector<ClusterEvent>& events) {
    stored.push_back(array.state.tasks().size());
    calls.push_back(events);
  });

  REQUIRE(stored == std::vector<std::size_t>{2, 0});
  CHECK(std::ranges::count(calls[0], true, &ClusterEvent::is_acknowledged) == 2);
  CHECK(std::ranges::count(calls[0], ClusterEvent::Kind::job_changed, &ClusterEvent::kind) == 1);
  CHECK(calls[0].back().kind == ClusterEvent::Kind::job_changed);
  CHECK(std::ranges::count(calls[1], ClusterEvent::Kind::task_acknowledged, &ClusterEvent::kind) ==
        2);
  CHECK(array.job().state == JobState::succeeded);
}

TEST_CASE("a batch keeps an ended task that can be resumed, or that a framework must acknowledge",
          "[registry][task_batches]") {
  ArrayState array(2);
  array.apply(RegisterFramework{framework_record("f")});
  array.apply(launch(test::key("f", "t"), "odd"));
  TaskRecord task = array_task(0);
  task.details = TaskDetails{.unreachable_max = std::chrono::hours(1)};
  array.apply(LaunchTasks{{task}});
  array.apply(LoseAgent{.agent = task.agent, .reason = "silent", .at = wall(7)});
  EndTask loss = end_of(task.key, TaskState::lost);
  loss.status.reason = reason_agent_lost;

  REQUIRE(array.apply(EndTasks{.ends = {loss, end_of(test::key("f", "t"), TaskState::failed)}}) ==
          0);

  CHECK(array.state.ended_tasks().size() == 2);
  CHECK(array.apply(ResumeTasks{.agent = task.agent, .tasks = {task.key.task}}) == 0);
  CHECK(array.apply(EndTasks{.acknowledged = {test::key("f", "t")}}) == 0);
  CHECK(array.state.history().size() == 1);
}

TEST_CASE("a state of an older format refuses batches of tasks", "[registry][task_batches]") {
  ArrayState array(2, spec_sharing, 10);
  CHECK(array.apply(array_launches(2)) == 1);
  CHECK(array.apply(LaunchTask{array_task(0)}) == 0);
  CHECK(array.apply(EndTasks{.ends = {end_of(array_task(0).key, TaskState::finished)}}) == 1);
  CHECK(array.state.open_tasks() == 1);
}

TEST_CASE("shared specs change neither tasks nor digests nor snapshots",
          "[registry][task_batches]") {
  ArrayState shared(200);
  ArrayState plain(200, {});
  const LaunchTasks batch = array_launches(200);

  shared.apply(batch);
  plain.apply(batch);

  CHECK(count_spec_copies(shared.state) <= 2);  // Long ids take a word more.
  for (const TaskRecord& task : batch.tasks) {
    REQUIRE((shared.state.find(task.key)->own_spec() == task.spec));
    REQUIRE((plain.state.find(task.key)->spec == task.spec));
  }
  CHECK(shared.state.digest() == plain.state.digest());
  SnapshotText text(shared.snapshot());
  CHECK((text.bytes == plain.snapshot()));
  const auto restored = ClusterState::restore(text, spec_sharing);
  REQUIRE(restored);
  CHECK((restored->tasks() == plain.state.tasks()));
  CHECK(count_spec_copies(*restored) <= 2);
}

TEST_CASE("an entry holds similar specs once, and others completely", "[registry][task_batches]") {
  LaunchTasks batch = array_launches(200);
  batch.tasks[5] = array_task(5, 1, std::string(1000, 'y'));
  batch.tasks[9].resources = disk(1);
  batch.tasks[11] = array_task(11, 2);
  batch.tasks[12].job.reset();

  const Bytes entry = encode(batch);

  CHECK(entry.size() < 200 * batch.tasks.front().spec.size() / 6);
  const auto decoded = decode_registry_command(entry.view());
  REQUIRE(decoded);
  CHECK((std::get<LaunchTasks>(*decoded).tasks == batch.tasks));
}

TEST_CASE("a batch beyond the limits, or with a task without id, is invalid",
          "[registry][task_batches]") {
  const auto is_valid = [](const ClusterCommand& command) {
    return decode_registry_command(encode(command).view()).has_value();
  };
  const TaskRecord large = array_task(0, 1, std::string(batched_specs_size_max / 100, 'x'));
  CHECK(is_valid(array_launches(batched_tasks_max)));
  CHECK_FALSE(is_valid(array_launches(batched_tasks_max + 1)));
  CHECK_FALSE(is_valid(LaunchTasks{std::vector<TaskRecord>(100, large)}));
  CHECK_FALSE(is_valid(EndTasks{std::vector<TaskKey>(batched_tasks_max + 1, large.key)}));
  CHECK_FALSE(is_valid(LaunchTasks{{TaskRecord()}}));
  CHECK_FALSE(is_valid(EndTasks{.acknowledged = {TaskKey()}}));
  CHECK_FALSE(is_valid(EndTasks{.ends = {EndTask()}}));
}

TEST_CASE("a damaged base or patch of a launch is an error", "[registry][task_batches]") {
  const Bytes entry = encode(array_launches(3));
  std::set<std::string> problems;
  for (std::size_t i = 0; i < entry.size(); ++i) {
    std::string damaged(entry.view());
    damaged[i] = '\x7f';
    if (const auto decoded = decode_registry_command(damaged); !decoded)
      problems.insert(decoded.error().context);
  }
  CHECK(problems.contains("registry command: a launch is based on one that does not precede it"));
  CHECK(problems.contains(
      "registry command: the patch of a launch does not fit the spec of its base"));
}

TEST_CASE("a patch has the number and the bytes of each changed word", "[registry][task_batches]") {
  const std::string base(32, 'a');
  const std::string wanted = base.substr(0, 31) + "b";

  const auto patch = make_word_patch(base, wanted);

  REQUIRE(patch);
  CHECK(patch->view() == std::string("\3\0\0\0aaaaaaab", 12));
  CHECK(apply_word_patch(Bytes(ByteView(base)), patch->view()).view() == wanted);
  CHECK_FALSE(is_word_patch(patch->view(), 31));
  CHECK_FALSE(is_word_patch(patch->view().substr(0, 11), 32));
  CHECK_FALSE(make_word_patch(base, std::string(32, 'b')));
  CHECK_FALSE(make_word_patch(base, base + base));
  CHECK_FALSE(make_word_patch(base + "a", base + "b"));
}

}  // namespace cluster::test
