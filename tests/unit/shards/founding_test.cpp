// Tests how single and hosted logs are founded, and what happens when two of one name meet.
#include "tests/unit/shards/simulated_logs.hpp"

using namespace cluster;
using namespace cluster::shard_test;
using Catch::Contains;

TEST_CASE("a founding names who is missing, and can be repeated until it is complete",
          "[founding]") {
  SimulatedLogs logs(GENERATE(false, true), Content::memory);
  CHECK(logs.begin(1, Begin::open).error().reason.name == "no_replica");
  CHECK(code_of(logs.begin(1, Begin::found)) == Errc::invalid_argument);
  for (std::size_t at : {1u, 2u}) logs.start(at, Begin::found, logs.founders({1, 2, 3}));

  CHECK_THAT(logs.sim.wait(logs.log(2).propose(Bytes("a"), {.timeout = 2s})).error().context,
             Contains("founder 3;"));
  CHECK_THAT(logs.log(1).health().reason, Contains("founder 3;"));
  CHECK(code_of(logs.sim.wait(logs.log(1).backup_local(logs.backup))) == Errc::not_found);
  logs.sim.restart(0);
  logs.found({1, 2});
  REQUIRE(logs.write(1, "b") == Errc::ok);

  CHECK(code_of(logs.begin(1, Begin::found, logs.founders({1, 2}))) == Errc::already_exists);
  logs.start(1, Begin::open);
  CHECK(logs.text(1) == "b\n");
}

TEST_CASE("an emptied founder says so at once, until all founders are emptied", "[founding]") {
  SimulatedLogs logs(GENERATE(false, true), Content::memory);
  logs.found({1, 2});
  REQUIRE(logs.write(1, "a") == Errc::ok);

  logs.lose_disk(1);
  logs.start(1, Begin::open, logs.founders({1, 2}));
  const Time before = logs.sim.now();
  CHECK(logs.write(1, "b") == Errc::wrong_cluster);
  CHECK(logs.sim.now() - before < 5s);
  CHECK_THAT(logs.log(1).health().reason, Contains("join token"));

  logs.lose_disk(2);
  logs.start(2, Begin::found, logs.founders({1, 2}));
  CHECK(logs.write(2, "c") == Errc::ok);
}

TEST_CASE("a replica opens only with the token that it joined with", "[founding]") {
  SimulatedLogs logs(true, Content::memory);
  logs.found({1});
  const LogOptions first{.join = to_string(logs.invite(1, 2))};
  logs.start(2, Begin::open, first);
  REQUIRE(logs.write(2, "a") == Errc::ok);
  logs.sim.run_for(1s);
  logs.close(2);
  must(logs.sim.wait(logs.log(1).change_members({RemoveMember{NodeId(2)}})));

  CHECK(code_of(logs.begin(2, Begin::open, {.join = to_string(logs.invite(1, 2))})) ==
        Errc::already_exists);
  CHECK(logs.begin(2, Begin::open, first));
}

TEST_CASE("all voters of an idle second log stop when one meets the first", "[founding]") {
  const std::uint64_t seed = GENERATE(range(0u, 8u));
  CAPTURE(seed);
  SimulatedLogs logs(seed % 2 == 0, Content::memory,
                     {.seed = seed + 1, .nodes = 5, .faults = {.duplicate_permille = 50}});
  logs.found({1, 2, 3});
  REQUIRE(logs.write(1, "real") == Errc::ok);
  logs.sim.run_for(1s);
  logs.lose_disk(1);
  if (seed % 4 < 2)
    logs.sim.run_for(5s);  // A hosted log hears that there is no replica, and rests.
  if (seed < 4) {
    logs.found({1, 4});
  } else {
    logs.sim.partition({0, 3}, {1, 2});
    logs.sim.restart(0);
    logs.found({1});
    logs.add_voter(1, 4);
    REQUIRE(logs.write(4, "lost") == Errc::ok);
    logs.sim.run_for(3s);
    logs.sim.heal();
  }

  for (std::size_t at : {1u, 4u}) CHECK(logs.comes_to_say(at, "a log of its own"));

  CHECK(logs.write(2, "on") == Errc::ok);
  CHECK(logs.text(3) == "real\non\n");
  logs.sim.run_for(1s);
  logs.sim.isolate(3);
  logs.start(4, Begin::open);
  CHECK(logs.write(4, "lost") == Errc::wrong_cluster);
  logs.start(4, Begin::recover);
  CHECK(logs.write(4, "kept") == Errc::ok);
}

TEST_CASE("a stray member of an earlier log neither stops nor joins the present one",
          "[founding]") {
  SimulatedLogs logs(GENERATE(false, true), Content::entries);
  logs.found({1, 2, 3});
  REQUIRE(logs.write(3, "old") == Errc::ok);
  logs.sim.run_for(1s);
  logs.close(3);
  for (std::size_t at : {1u, 2u}) logs.lose_disk(at);
  logs.found({1, 2});
  const std::string written = logs.fill(1);
  const std::uint64_t term = logs.log(1).leadership().term;

  logs.start(3, Begin::open);
  logs.sim.run_for(2s);
  CHECK_FALSE(logs.sim.wait(logs.log(3).start_writer({.timeout = 3s})));

  CHECK(logs.text(2) == written);
  CHECK(logs.log(1).leadership().term == term);
}

TEST_CASE("a log is not stopped by a later one that takes its member for its own", "[founding]") {
  SimulatedLogs logs(false, Content::entries);
  logs.found({1, 2});
  REQUIRE(logs.write(1, "first") == Errc::ok);
  logs.found({3, 4, 5});
  REQUIRE(logs.write(3, "later") == Errc::ok);

  must(logs.sim.wait(logs.log(3).change_members({SetMemberEndpoint{NodeId(5), logs.endpoint(1)}})));
  logs.invite(1, 4);
  logs.sim.run_for(3s);

  CHECK(logs.text(1) == "first\n");
  CHECK(logs.text(4) == "later\n");
}
