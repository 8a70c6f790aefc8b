// Shards of simulated copies that have different versions, or write much data.
#include <array>
#include <vector>

#include "tests/catch.hpp"
#include "tests/unit/calls/copy.hpp"

namespace cluster::test {
namespace {

struct VersionedCopies {
  VersionedCopies() {
    sim.start_all([this](testing::Node& machine) {
      const std::uint32_t version = versions.at(machine.index());
      const auto start = [this, version](const Piece& piece) {
        sim.check(version >= std::exchange(had[piece.number()], version),
                  "a shard has gone to an older version");
        piece.ready();
      };
      const auto stop = [this](const Piece& piece, StopReason reason) {
        lost += reason == StopReason::lost ? 1 : 0;
        piece.stopped();
      };
      return Copy::open(machine, {.count = 12, .members_min = 3}, {.start = start, .stop = stop},
                        {.version = version});
    });
    REQUIRE(settles({4, 4, 4}));
  }

  Copy& copy(std::size_t index) { return *sim.running<Copy>(index); }
  void restart_with(std::size_t index, std::uint32_t version) {
    versions.at(index) = version;
    sim.restart(index);
  }
  // Lets time pass, and compares the numbers of ready shards.
  bool settles(const std::array<int, 3>& wanted) {
    if (!sim.run_for(20s)) FAIL(sim.report());
    std::array<int, 3> shares{};
    for (const PieceOwner& owner : copy(1).shards->owners()) {
      for (std::size_t i = 0; i < 3; ++i)
        shares.at(i) += owner.state == PieceOwner::State::ready && owner.member == name_of_copy(i);
    }
    return shares == wanted;
  }

  std::array<std::uint32_t, 3> versions{1, 1, 1};
  std::array<std::uint32_t, 12> had{};
  int lost = 0;
  testing::Cluster sim{{.seed = 1}};
};

}  // namespace

TEST_CASE_METHOD(VersionedCopies, "a rolling upgrade keeps the shards balanced", "[work]") {
  for (std::size_t i = 0; i < 3; ++i) {
    restart_with(i, 2);
    CHECK(settles({4, 4, 4}));
  }
  for (const WorkMember& member : copy(0).work->members()) CHECK(member.version == 2);
}

TEST_CASE_METHOD(VersionedCopies, "shards wait for their version, and say so", "[work]") {
  restart_with(0, 2);
  REQUIRE(settles({4, 4, 4}));

  restart_with(0, 1);

  sim.run_for(20s);
  const WorkStatus status = copy(1).shards->status();
  CHECK(status.ready == 8);
  REQUIRE(status.waits.size() == 1);
  CHECK_THAT(status.waits[0].why, Catch::Contains("version 2"));
  restart_with(0, 3);
  CHECK(settles({4, 4, 4}));
}

TEST_CASE_METHOD(VersionedCopies, "the only copy of a version leaves when there is another",
                 "[work]") {
  restart_with(0, 2);
  REQUIRE(settles({4, 4, 4}));

  auto left = copy(0).work->leave({.timeout = 10min});

  CHECK(settles({4, 4, 4}));
  CHECK_FALSE(left.is_done());
  restart_with(2, 2);
  const auto ended = sim.wait(std::move(left));
  CHECK(ended);
}

TEST_CASE_METHOD(VersionedCopies, "the default lease outlasts a leader that is paused", "[work]") {
  std::size_t leader = 0;
  while (!copy(leader).node.status().leadership.is_self) ++leader;

  sim.pause(leader, 30s);
  sim.run_for(20s);

  CHECK(lost == 0);
}

TEST_CASE_METHOD(VersionedCopies, "a renewal passes the large values of its copy", "[work]") {
  Registry& keys = copy(0).node.registry();
  const LeaseId lease = sim.wait(keys.grant_lease(10s)).value().id;
  std::vector<Op<Revision>> puts;
  for (int i = 0; i < 40; ++i)
    puts.push_back(keys.put("large/" + std::to_string(i), Bytes(std::string(900'000, 'x'))));

  REQUIRE(sim.wait(keys.keep_alive({lease})));

  CHECK_FALSE(puts.back().is_done());
  Revision last;
  for (auto& put : puts) {
    const Revision revision = sim.wait(std::move(put)).value();
    CHECK(std::exchange(last, revision) < revision);
  }
}

}  // namespace cluster::test
