// Tests which proposals share an entry, and that each gets its own result.
#include "master/parts/task_batcher.hpp"

#include <map>
#include <string>
#include <vector>

#include "tests/catch.hpp"
#include "tests/unit/registry/task_batches.hpp"

namespace cluster::master {
namespace {

namespace arrays = cluster::test;

struct BatchingLeader {
  static constexpr std::size_t entry_limit = 1U << 20;

  void propose(ClusterCommand command, Proposals::Done done = {}) {
    if (!batcher.take(command, done)) proposals.add(encode(command), done);
  }
  void launch(const TaskRecord& task) {
    propose(LaunchTask{task}, [this, index = task.job->index](const Result<void>& result) {
      results[index] = result ? "applied" : result.error().context;
    });
  }
  // Describes all entries that the log has received: L and E are batches, with their sizes.
  std::string flush() {
    batcher.flush();
    proposals.flush();
    return entries;
  }
  void describe(const Bytes& entry) {
    CHECK(entry.size() <= entry_limit);
    const ClusterCommand command = decode_registry_command(entry.view()).value();
    if (const auto* launches = std::get_if<LaunchTasks>(&command)) {
      entries += "L" + std::to_string(launches->tasks.size()) + " ";
    } else if (const auto* ends = std::get_if<EndTasks>(&command)) {
      entries += "E" + std::to_string(ends->ends.size() + ends->acknowledged.size()) + " ";
    } else {
      entries += "other ";
    }
  }

  std::string entries;
  std::map<std::uint32_t, std::string> results;
  Proposals::Appended on_appended;
  Proposals proposals{[this](const std::vector<Bytes>& all, Proposals::Appended appended) {
    for (const Bytes& entry : all) describe(entry);
    on_appended = std::move(appended);
  }};
  TaskBatcher batcher{proposals, entry_limit};
};

EndTask end_of_array_task(std::uint32_t index) {
  return arrays::end_of(arrays::array_task(index).key, TaskState::finished);
}

}  // namespace

TEST_CASE("batches of tasks keep the order of the proposals", "[master][task_batches]") {
  BatchingLeader leader;
  leader.launch(arrays::array_task(0));
  leader.launch(arrays::array_task(1));
  leader.propose(StopJob{.job = JobId("array")});
  leader.launch(arrays::array_task(2));
  leader.propose(end_of_array_task(3));
  leader.propose(AcknowledgeTask{arrays::array_task(4).key});
  leader.launch(arrays::array_task(5));
  leader.propose(arrays::end_of(arrays::key("framework", "t"), TaskState::finished));
  CHECK(leader.flush() == "L2 other L1 E2 L1 other ");
}

TEST_CASE("each launch of a batch gets its own result", "[master][task_batches]") {
  const bool is_position_first = GENERATE(false, true);
  const std::uint32_t refused = GENERATE(0U, 1U);
  BatchingLeader leader;
  leader.launch(arrays::array_task(0));
  leader.launch(arrays::array_task(1));
  REQUIRE(leader.flush() == "L2 ");
  const ClusterEvent refusal{.task = arrays::array_task(refused).key, .message = "no"};

  if (is_position_first) leader.on_appended({Position(7)});
  leader.proposals.on_applied(Position(7),
                              refused == 0 ? Result<void>(Errc::failed, "no") : Result<void>(),
                              refused_tasks_of({refusal}));
  if (!is_position_first) leader.on_appended({Position(7)});

  CHECK(leader.results[refused] == "no");
  CHECK(leader.results[1 - refused] == "applied");
}

TEST_CASE("a batch is split before it is too large for the log", "[master][task_batches]") {
  BatchingLeader leader;
  SECTION("different specs") {
    for (std::uint32_t i = 0; i < 12; ++i)
      leader.launch(arrays::array_task(i, 1, std::string(100'000, static_cast<char>('a' + i))));
    CHECK(leader.flush() == "L6 L6 ");
    leader.proposals.end({Errc::no_leader, "over", Outcome::maybe});
    CHECK(leader.results.size() == 12);
    CHECK(leader.results[11] == "over");
  }
  SECTION("similar specs") {
    for (std::uint32_t i = 0; i < 50; ++i)
      leader.launch(arrays::array_task(i, 1, std::string(100'000, 'a')));
    leader.launch(arrays::array_task(50, 1, std::string(300'000, 'a')));
    CHECK(leader.flush() == "L41 L9 other ");
  }
  SECTION("ends with results") {
    EndTask large = end_of_array_task(0);
    large.status.data = Bytes(std::string(100'000, 'a'));
    for (int i = 0; i < 12; ++i) leader.propose(large);
    CHECK(leader.flush() == "E10 E2 ");
  }
}

TEST_CASE("only a few batches of tasks are appended at a time", "[master][task_batches]") {
  BatchingLeader leader;
  for (std::uint32_t i = 0; i < 512; ++i) leader.launch(arrays::array_task(i));
  for (std::uint32_t i = 512; i < 2050; ++i) leader.propose(end_of_array_task(i));
  REQUIRE(leader.flush() == "L256 L256 E256 E256 E256 E256 E256 E256 ");

  std::vector<Position> positions;
  for (std::uint64_t at = 1; at <= 8; ++at) positions.emplace_back(at);
  std::exchange(leader.on_appended, {})(positions);

  CHECK(leader.entries.ends_with("E256 E2 "));
}

}  // namespace cluster::master
