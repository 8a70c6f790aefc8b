// Links between members on which one entry needs longer than the election timeout.
#include "sim/log_run.hpp"
#include "tests/catch.hpp"
#include "tests/sim/settled_log.hpp"

using namespace cluster;
using namespace cluster::sim;
using std::chrono::milliseconds;
using std::chrono::seconds;

namespace {

constexpr std::size_t large_size = 1'000'000;
constexpr std::uint64_t narrow_rate = 500'000;  // A large value needs 2 s.

void narrow_all(LogCluster& log) {
  for (const LogMember& from : log.members()) {
    for (const LogMember& to : log.members())
      log.network().narrow(from.process.id, to.process.id, narrow_rate);
  }
}

// The result becomes true when the append has succeeded.
std::shared_ptr<bool> append_large(LogCluster& log, LogMember& member) {
  auto is_appended = std::make_shared<bool>(false);
  log.append(member, std::string(large_size, 'v'), 0,
             [is_appended](const Result<Position>& at) { *is_appended = at.has_value(); });
  return is_appended;
}

}  // namespace

TEST_CASE("a large value crosses each narrow link once, and the leader stays", "[sim][scenario]") {
  const bool is_forwarded = GENERATE(false, true);
  const bool has_hosts = GENERATE(false, true);
  CAPTURE(is_forwarded, has_hosts);
  SettledLog settled(LogClusterOptions{.has_hosts = has_hosts});
  LogCluster& log = settled.cluster;
  settled.run(milliseconds(300));
  narrow_all(log);
  const std::size_t terms = log.terms();
  const std::size_t crossings = is_forwarded ? 3 : 2;

  const auto is_appended =
      append_large(log, is_forwarded ? *settled.followers()[0] : settled.leader());
  settled.run(milliseconds(is_forwarded ? 4500 : 2500));

  CHECK(*is_appended);
  CHECK(log.terms() == terms);
  CHECK(log.network().narrow_bytes() < crossings * large_size * 11 / 10);
  CHECK(!log.checker().violation());
}

TEST_CASE("a follower behind a narrow link is not sent what is on its way", "[sim][scenario]") {
  SettledLog settled(3, 1);
  LogCluster& log = settled.cluster;
  LogMember& slow = *settled.followers()[0];
  log.network().narrow(settled.leader().process.id, slow.process.id, narrow_rate);

  const auto is_appended = append_large(log, settled.leader());
  settled.run(seconds(3));

  CHECK(*is_appended);
  CHECK(slow.driver->core().chosen_end() == log.checker().chosen_end());
  CHECK(log.network().narrow_bytes() < large_size * 11 / 10);
}

TEST_CASE("a member catches up over a narrow link with one copy of an entry", "[sim][scenario]") {
  SettledLog settled(3, 1);
  LogCluster& log = settled.cluster;
  LogMember& absent = *settled.followers()[0];
  log.crash(absent);
  append_large(log, settled.leader());
  settled.run(seconds(1));
  narrow_all(log);

  log.start(absent);
  settled.run(seconds(5));

  CHECK(absent.driver->core().chosen_end() == log.checker().chosen_end());
  CHECK(log.network().narrow_bytes() < large_size * 12 / 10);
}

TEST_CASE("an election ends although the promises need longer than its timeout",
          "[sim][scenario]") {
  const std::uint64_t seed = GENERATE(1U, 2U, 3U, 4U);
  const std::size_t members = GENERATE(3U, 5U);
  CAPTURE(seed, members);
  SettledLog settled(members, seed);
  LogCluster& log = settled.cluster;
  LogMember& leader = settled.leader();
  LogMember& follower = *settled.followers()[0];
  narrow_all(log);
  // The followers accept the value, and never hear that it is chosen.
  append_large(log, leader);
  log.step_until(log.world().now() + seconds(5),
                 [&] { return log.checker().acknowledged() > 0 || log.leader() != &leader; });
  REQUIRE(log.leader() == &leader);
  const std::size_t terms = log.terms();

  log.crash(leader);
  settled.run(seconds(7));

  CHECK(log.terms() == terms + 1);
  CHECK(settled.appends_through(follower, seconds(1)) > 20);
  CHECK(!log.checker().violation());
}

TEST_CASE("a leader that vanishes in the middle of a message is replaced in the usual time",
          "[sim][scenario]") {
  SettledLog settled(3, 1);
  LogCluster& log = settled.cluster;
  LogMember& leader = settled.leader();
  narrow_all(log);
  append_large(log, leader);
  settled.run(seconds(1));

  for (const LogMember* follower : settled.followers()) log.cut(leader, *follower);
  settled.run(milliseconds(1500));

  CHECK(log.leader() != nullptr);
  CHECK(log.leader() != &leader);
}

TEST_CASE("histories with narrow links make progress", "[sim]") {
  Coverage paths;
  for (std::uint64_t seed = harder_seeds; seed < harder_seeds + 24; ++seed) {
    const LogRunResult result = run_log({.seed = seed});
    CAPTURE(seed);
    CHECK(result.violation == "");
    paths.add(result.coverage);
  }
  CHECK(paths.of("a large value crossed narrow links") > 0);
}
