#include "master/state/command_codec.hpp"

#include "api/model/format.hpp"
#include "base/bytes/compression.hpp"
#include "tests/catch.hpp"
#include "tests/random_values.hpp"

using namespace cluster;

TEST_CASE("every registry command comes back as it was", "[registry][wire]") {
  for (std::uint64_t seed = 1; seed <= 60; ++seed) {
    auto commands = test::RandomValues(seed).commands();
    REQUIRE(commands.size() == std::variant_size_v<ClusterCommand>);
    for (std::size_t i = 0; i < commands.size(); ++i) {
      CAPTURE(seed, i);
      REQUIRE(commands[i].index() == i);
      Bytes bytes = encode(commands[i]);

      auto back = decode_registry_command(bytes.view());

      REQUIRE(back);
      CHECK(back->index() == i);
      CHECK(encode(*back) == bytes);
    }
  }
}

TEST_CASE("a launch comes back with all of its parts", "[registry][wire]") {
  for (std::uint64_t seed = 1; seed <= 60; ++seed) {
    TaskRecord task = test::RandomValues(seed).task_record();
    auto back = decode_registry_command(encode(LaunchTask{.task = task}).view());
    REQUIRE(back);
    CHECK(std::get<LaunchTask>(*back).task == task);
  }
}

TEST_CASE("a command about a task without framework or id is refused", "[registry][wire]") {
  for (TaskKey key :
       {TaskKey{}, TaskKey{.framework = FrameworkId("f")}, TaskKey{.task = TaskId("t")}}) {
    for (const ClusterCommand& command :
         {ClusterCommand(KillTask{key}), ClusterCommand(AcknowledgeTask{key}),
          ClusterCommand(EndTask{.key = key, .status = {.state = TaskState::failed}}),
          ClusterCommand(LaunchTask{.task = {.key = key, .agent = AgentId("a")}})}) {
      auto back = decode_registry_command(encode(command).view());
      REQUIRE_FALSE(back);
      CHECK_THAT(back.error().context, Catch::Contains("without framework or id"));
    }
  }
}

TEST_CASE("a job with 10,000 stages fits into an entry of the log", "[registry][wire]") {
  JobSpec job{.id = JobId("graph"), .name = "graph", .kind = JobKind::batch, .stages = {}};
  for (int i = 0; i < 10'000; ++i) {
    StageSpec stage{.name = "node-" + std::to_string(i)};
    stage.command.argv = {"sh", "-c", "transform part-" + std::to_string(i)};
    stage.resources = *Resources::parse("cpus:0.1;mem:32");
    if (i > 0) stage.after = {job.stages.back().name, job.stages.front().name};
    job.stages.push_back(std::move(stage));
  }
  const ClusterCommand command = SubmitJob{.job = job};
  const std::size_t entry_size_max = 1 << 20;
  REQUIRE(encode(command).size() > entry_size_max);

  const Bytes entry = encode_entry(command, entry_size_max);
  CHECK(entry.size() < entry_size_max);
  const auto back = decode_registry_command(entry.view());
  REQUIRE(back);
  CHECK(std::get<SubmitJob>(*back).job == job);

  // No master could read a larger one, however small it gets.
  StageSpec& first = job.stages.front();
  first.command.argv.push_back(std::string(17u << 20, 'a'));
  const ClusterCommand too_large = SubmitJob{.job = job};
  CHECK(encode_entry(too_large, entry_size_max).size() > entry_size_max);
  // A smaller entry is left as it is.
  CHECK(encode_entry(KillTask{}, entry_size_max) == encode(KillTask{}));
}

TEST_CASE("a damaged compressed command is refused", "[registry][wire]") {
  Bytes entry = compress(std::string(1000, 'a'));
  REQUIRE(is_compressed(entry.view()));
  CHECK_FALSE(decode_registry_command(entry.view()));  // It holds no command.
  CHECK_FALSE(decode_registry_command(entry.view().substr(0, 10)));
  CHECK_FALSE(decode_registry_command(compress(entry.view()).view()));
}
