// Tests `LogHost` and `ReplicatedState` in a simulated cluster.
#include <array>
#include <vector>

#include "tests/unit/embedding/fixtures.hpp"

namespace cluster::embedding_test {
namespace {

struct ShardedProgram {
  std::array<CountingState, 2> states;
  std::vector<Log> logs;
};

std::unique_ptr<ShardedProgram> start_shards(testing::Node& node) {
  auto host = LogHost::open(node.runtime(), node.host_options());
  if (!host) return nullptr;
  auto program = std::make_unique<ShardedProgram>();
  for (CountingState& state : program->states) {
    const LogId id(program->logs.size() + 1);
    LogOptions options = node.hosted_log_options();
    options.state = &node.checked(state, "shard " + to_field(id));
    auto log = host->open_log(id, options);
    if (!log) return nullptr;
    program->logs.push_back(*std::move(log));
  }
  return program;
}

}  // namespace

TEST_CASE("simulated shards apply each proposal once across crashes", "[embedding]") {
  testing::Cluster world({.seed = GENERATE(range<std::uint64_t>(1, 9))});
  CAPTURE(world.seed());
  world.start_all(start_shards);

  for (std::size_t i = 0; i < 120; ++i) {
    const std::size_t via = world.below(3);
    auto proposed = world.running<ShardedProgram>(via)->logs[i % 2].propose(Bytes("x"), patient);
    REQUIRE(world.run_for(Duration(world.below(3000))));
    if (i % 7 == 0) world.restart((via + 1) % 3);
    const auto result = world.wait(std::move(proposed));
    INFO((result ? "" : result.error().message()));
    REQUIRE(result);
    REQUIRE(result->view() == std::to_string(i / 2 + 1));
  }
}

TEST_CASE("a simulation fails if replicas return different results", "[embedding]") {
  testing::Cluster world;
  world.start_all(start_shards);
  auto* odd = world.running<ShardedProgram>(1);
  odd->states[0].prefix = "odd ";

  static_cast<void>(odd->logs[0].propose(Bytes("x"), patient));

  CHECK_FALSE(world.run_for(patient.timeout));
}

}  // namespace cluster::embedding_test
