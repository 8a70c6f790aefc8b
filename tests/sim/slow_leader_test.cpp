// Members on overloaded machines pause for longer than the election timeout.
#include "tests/catch.hpp"
#include "tests/sim/settled_log.hpp"

using namespace cluster;
using namespace cluster::sim;
using std::chrono::milliseconds;
using std::chrono::seconds;

namespace {

// Pauses each new leader, as its takeover would. Returns true if one of them keeps its term.
bool survives_takeovers(SettledLog& settled, Duration pause) {
  LogCluster& log = settled.cluster;
  for (int takeovers = 0; takeovers < 8; ++takeovers) {
    settled.run(milliseconds(100));
    log.step_until(log.world().now() + seconds(10), [&] { return log.leader() != nullptr; });
    REQUIRE(log.leader() != nullptr);
    const std::size_t terms = log.terms();
    log.pause(settled.leader(), pause, false);
    settled.run(pause + seconds(3));
    if (log.terms() == terms && log.leader() != nullptr) return true;
  }
  return false;
}

bool replaces_leader_within(SettledLog& settled, const LogMember& old, Duration time) {
  LogCluster& log = settled.cluster;
  const auto is_replaced = [&] { return log.leader() != nullptr && log.leader() != &old; };
  log.step_until(log.world().now() + time, is_replaced);
  return is_replaced();
}

}  // namespace

TEST_CASE("a leader does not take its own pause for the silence of its only follower",
          "[sim][scenario]") {
  const std::uint64_t seed = GENERATE(1U, 2U, 3U, 4U, 5U);
  CAPTURE(seed);
  SettledLog settled(3, seed);
  settled.cluster.crash(*settled.followers()[0]);
  settled.run(seconds(1));
  const std::size_t terms = settled.cluster.terms();

  settled.cluster.pause(settled.leader(), seconds(2), false);
  settled.run(seconds(10));

  CHECK(settled.cluster.terms() == terms);
  REQUIRE(settled.cluster.leader() != nullptr);
  CHECK(settled.appends_through(settled.leader(), seconds(1)) > 20);
}

TEST_CASE("a leader without a quorum steps down, even if it pauses all the time",
          "[sim][scenario]") {
  const Duration pause = milliseconds(GENERATE(1, 1000));
  SettledLog settled(3, 1);
  LogMember& leader = settled.leader();
  for (LogMember* follower : settled.followers()) settled.cluster.crash(*follower);

  for (int i = 0; i < 7; ++i) {
    settled.cluster.pause(leader, pause, false);
    settled.run(pause + milliseconds(100));
  }

  CHECK(settled.cluster.leader() == nullptr);
}

TEST_CASE("elections end although each takeover lasts longer than the timeout", "[sim][scenario]") {
  const std::uint64_t seed = GENERATE(1U, 2U, 3U, 4U, 5U);
  const std::size_t members = GENERATE(3U, 5U);
  CAPTURE(seed, members);
  SettledLog settled(members, seed);

  REQUIRE(survives_takeovers(settled, seconds(4)));

  LogMember& leader = settled.leader();
  CHECK(settled.appends_through(leader, seconds(1)) > 20);
  SECTION("a leader that falls silent now is still replaced") {
    for (const LogMember* follower : settled.followers()) settled.cluster.cut(leader, *follower);
    CHECK(replaces_leader_within(settled, leader, seconds(8)));
  }
  SECTION("a stable term restores the timeout") {
    settled.run(seconds(120));
    for (const LogMember* follower : settled.followers()) settled.cluster.cut(leader, *follower);
    CHECK(replaces_leader_within(settled, leader, milliseconds(2500)));
  }
  CHECK(!settled.cluster.checker().violation());
}

TEST_CASE("a leader that is often late keeps its term through longer pauses", "[sim][scenario]") {
  const std::uint64_t seed = GENERATE(1U, 2U, 3U);
  CAPTURE(seed);
  SettledLog settled(3, seed);
  settled.run(seconds(1));
  LogMember& leader = settled.leader();
  const std::size_t terms = settled.cluster.terms();

  for (const int pause : {450, 450, 450, 450, 1500}) {
    settled.run(seconds(40));
    settled.cluster.pause(leader, milliseconds(pause), false);
  }
  settled.run(seconds(5));

  REQUIRE(settled.cluster.terms() == terms);
  const bool has_recovered = GENERATE(false, true);
  if (has_recovered) settled.run(seconds(120));
  for (const LogMember* follower : settled.followers()) settled.cluster.cut(leader, *follower);
  CHECK(replaces_leader_within(settled, leader, milliseconds(has_recovered ? 2500 : 8000)));
}
