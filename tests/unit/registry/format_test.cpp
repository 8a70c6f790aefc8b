// Tests masters of several versions: the format of the state, and who cannot read it.
#include "api/model/format.hpp"

#include "master/state/access_control.hpp"
#include "master/state/cluster_state.hpp"
#include "master/state/command_codec.hpp"
#include "master/state/state_part.hpp"
#include "registry/format_agreement.hpp"
#include "tests/catch.hpp"
#include "tests/snapshot_text.hpp"
#include "tests/unit/registry/world.hpp"

using namespace cluster;
using namespace cluster::registry;
using Catch::Contains;

namespace {

const std::vector<NodeId> keepers = {NodeId(1), NodeId(2), NodeId(3)};

ReportDigest report(std::uint64_t member, std::uint32_t reads, Position at = Position(7)) {
  return {.at = at, .member = NodeId(member), .reads = reads};
}

RaiseFormat raise(std::uint32_t format) { return {.format = format, .by = "9.9"}; }

}  // namespace

TEST_CASE("the format is what the oldest of all masters reads, once all have said what they do",
          "[registry][format]") {
  FormatAgreement agreement;
  agreement.begin(Position(7));
  agreement.on(report(1, 8));
  agreement.on(report(2, 4));
  CHECK_FALSE(agreement.agreed(keepers));
  agreement.on(report(3, 8));
  CHECK(agreement.agreed(keepers) == 4);

  // A former member no longer prevents the change. A new one does.
  CHECK(agreement.agreed({NodeId(1), NodeId(3)}) == 8);
  CHECK_FALSE(agreement.agreed({NodeId(1), NodeId(4)}));

  // A program between two releases reads up to a format that no other one has.
  agreement.on(report(1, 6));
  CHECK(agreement.agreed({NodeId(1), NodeId(3)}) == 4);
}

TEST_CASE("what was said at an earlier comparison does not count", "[registry][format]") {
  FormatAgreement agreement;
  agreement.begin(Position(7));
  for (std::uint64_t i = 1; i <= 3; ++i) agreement.on(report(i, 8));
  REQUIRE(agreement.agreed(keepers) == 8);

  // The member may have restarted with an older version meanwhile.
  agreement.begin(Position(9));
  CHECK_FALSE(agreement.agreed(keepers));
  for (std::uint64_t i = 1; i <= 3; ++i) agreement.on(report(i, 8));
  CHECK_FALSE(agreement.agreed(keepers));
}

TEST_CASE("a format is raised by an entry, and never lowered", "[registry][format]") {
  ClusterState state;
  CHECK(state.format() == 4);
  auto events = state.apply(Position(1), raise(8));
  REQUIRE(events.size() == 1);
  CHECK(events[0].kind == ClusterEvent::Kind::format_raised);
  CHECK(state.format() == 8);
  for (std::uint32_t format : {4u, 8u}) {
    auto refused = state.apply(state.applied().next(), raise(format));
    REQUIRE(refused.size() == 1);
    CHECK(refused[0].kind == ClusterEvent::Kind::refused);
    CHECK(state.format() == 8);
  }
}

TEST_CASE("a format that this program does not read is refused, with the version to start",
          "[registry][format]") {
  const std::uint32_t next = format_newest() + 1;
  CHECK(decode_registry_command(encode(ClusterCommand(raise(format_newest()))).view()));
  auto command = decode_registry_command(encode(ClusterCommand(raise(next))).view());
  REQUIRE_FALSE(command);
  CHECK(command.error().code == Errc::unsupported);
  CHECK_THAT(command.error().context, Contains("format " + std::to_string(next)));
  CHECK_THAT(command.error().context, Contains("start version 9.9"));

  // The same holds for a snapshot, whatever its content.
  auto part = decode_state_part(encode(StateHead{.format = next, .format_by = "9.9"}).view());
  REQUIRE_FALSE(part);
  CHECK(part.error().code == Errc::unsupported);
  CHECK_THAT(part.error().context, Contains("start version 9.9"));
}

TEST_CASE("a cluster that an earlier release has run keeps its permissions", "[registry][format]") {
  const std::uint32_t earlier = GENERATE(4U, 11U, 12U);
  test::World world;  // It has an agent and a framework.
  world.apply(raise(earlier));

  world.apply(world.state.raise_to_served());
  CHECK(world.state.format() == 12);
  world.apply(raise(13));

  CHECK(world.state.documents().contains(earlier_owners_document));
}

TEST_CASE("a new cluster gets no earlier owners by passing through format 12",
          "[registry][format]") {
  ClusterState state;

  state.apply(Position(1), state.raise_to_served());
  CHECK(state.format() == 12);
  state.apply(Position(2), raise(13));

  CHECK(state.format() == 13);
  CHECK_FALSE(state.documents().contains(earlier_owners_document));
}

TEST_CASE("a drain has no deadline and cannot be cancelled before format 11",
          "[registry][format]") {
  const std::uint32_t format = GENERATE(10U, 11U);
  const AgentId id("a1");
  test::World world;
  world.apply(raise(format));
  world.apply(test::launch(test::key("f", "t"), "a1"));

  world.apply(SetService{
      .agent = id, .service = AgentRecord::Service::draining, .deadline = test::wall(99)});
  CHECK(world.state.find(id)->drain_deadline == (format == 11 ? test::wall(99) : WallTime()));
  world.apply(SetService{.agent = id, .service = AgentRecord::Service::active});

  CHECK((world.state.find(id)->service == AgentRecord::Service::active) == (format == 11));
}

TEST_CASE("an operator's kill of one task fails its whole array before format 11",
          "[registry][format]") {
  test::World world;
  world.apply(raise(10));
  StageSpec stage = test::stage("main", 2);
  stage.settings.inputs = {"a", "b"};
  world.apply(SubmitJob{.job = test::job_spec("j", {stage})});
  EndTask end = test::end_of(world.launch_piece(0, 0), TaskState::killed);
  world.launch_piece(0, 1);
  end.status.reason = "operator";

  world.apply(end);

  CHECK(world.job().stages.at(0).outcome == StageRecord::Outcome::failed);
}

TEST_CASE("a format that no release has is refused", "[registry][format]") {
  const std::uint32_t format = GENERATE(2u, 3u, 5u, 6u, 7u);
  auto command = decode_registry_command(encode(ClusterCommand(raise(format))).view());
  REQUIRE_FALSE(command);
  CHECK(command.error().code == Errc::unsupported);
  CHECK_THAT(command.error().context, Contains("format " + std::to_string(format)));
  CHECK_THAT(command.error().context, Contains("start version 9.9 here"));

  auto part = decode_state_part(encode(StateHead{.format = format}).view());
  REQUIRE_FALSE(part);
  CHECK(part.error().code == Errc::unsupported);
  CHECK_THAT(part.error().context, Contains("start the version that wrote it"));
}

TEST_CASE("a released version's snapshot of a new state says format 1, which is the first",
          "[registry][format]") {
  auto part = decode_state_part(encode(StateHead{.format = 1}).view());
  REQUIRE(part);
  CHECK(part->head->format == 4);
}

TEST_CASE("a snapshot is of the state's format, which older versions read before it is raised",
          "[registry][format]") {
  ClusterState state;
  state.apply(Position(1), BeginTerm{.term = 1, .leader = NodeId(1), .cluster = ClusterUid(5)});
  auto format_after_restart = [&] {
    test::SnapshotText text;
    REQUIRE(state.begin_snapshot()(text));
    auto again = ClusterState::restore(text);
    REQUIRE(again);
    return again->format();
  };
  CHECK(format_after_restart() == 4);
  state.apply(Position(2), raise(8));
  CHECK(format_after_restart() == 8);
}
