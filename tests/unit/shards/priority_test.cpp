// Tests which member leads if priorities differ.
#include "tests/unit/replog/replica.hpp"
#include "tests/unit/shards/steered_members.hpp"

using namespace cluster;
using namespace cluster::shard_test;

TEST_CASE("the voter with the highest priority leads, also after its restart", "[priority]") {
  const bool is_hosted = GENERATE(false, true);
  SteeredMembers members(is_hosted, {1, 1, 1, 2, 3});
  CHECK(members.leader(1) == 5);
  CHECK(members.metric(5, "cluster_log_resting") == (is_hosted ? 1u : 0u));

  members.crash(5);
  members.sim.run_for(500ms);
  CHECK(members.leader(1) == 4);

  members.restart({5});
  CHECK(members.leader(1) == 5);

  members.log(2).set_priority(4);
  members.sim.run_for(400ms);
  CHECK(members.info(1, 2).priority == 4);
  members.sim.run_for(2s);
  CHECK(members.leader(1) == 2);
}

TEST_CASE("a member of priority 0 votes and never leads", "[priority]") {
  SteeredMembers members(GENERATE(false, true), {0, 2, 1});
  testing::Cluster& sim = members.sim;
  CHECK(code_of(sim.wait(members.log(1).start_writer())) == Errc::unsupported);
  CHECK(code_of(sim.wait(members.log(3).transfer_leadership(NodeId(1)))) == Errc::invalid_argument);
  CHECK(code_of(sim.wait(members.log(2).change_members(
            {RemoveMember{NodeId(2)}, RemoveMember{NodeId(3)}}))) == Errc::invalid_argument);

  members.crash(3);
  members.write(1);
  members.crash(2);
  members.restart({3});

  members.write(1);
  CHECK(members.leader(1) == 3);
  CHECK(members.metric(1, "cluster_log_elections_total") == 0);
}

TEST_CASE("a member of priority 0 tells the next leader of new members", "[priority]") {
  SteeredMembers members(false, {2, 0, 1, 1, 1});
  members.crash(3);
  must(members.sim.wait(
      members.log(1).change_members({RemoveMember{NodeId(4)}, RemoveMember{NodeId(5)}})));

  for (std::size_t id : {1u, 4u, 5u}) members.crash(id);
  members.restart({3});

  CHECK(members.leader(2) == 3);
}

TEST_CASE("a leader whose priority becomes 0 leaves, also without a successor", "[priority]") {
  SteeredMembers members(GENERATE(false, true), {2, 0, 1});
  must(members.sim.wait(members.log(1).start_writer()));

  members.log(1).set_priority(0);
  members.sim.run_for(400ms);
  CHECK(members.leader(2) == 3);

  members.log(3).set_priority(0);
  members.sim.run_for(8s);
  CHECK(members.leader(3) == 0);
  CHECK_THAT(members.log(3).health().reason,
             Catch::StartsWith("it knows no leader, and its own priority is 0"));
  CHECK_THAT(members.sim.wait(members.log(3).append(Bytes("+"))).error().context,
             Catch::Contains("priority is 0"));

  members.log(2).set_priority(1);
  members.write(1);
  CHECK(members.leader(1) == 2);
}

TEST_CASE("a named leader stays until a preferred member returns or a priority changes",
          "[priority]") {
  SteeredMembers members(GENERATE(false, true), {2, 1, 1});

  must(members.sim.wait(members.log(1).transfer_leadership(NodeId(2))));
  members.sim.run_for(5s);
  CHECK(members.leader(3) == 2);
  members.restart({1});
  CHECK(members.leader(3) == 1);

  must(members.sim.wait(members.log(3).start_writer()));
  members.sim.run_for(5s);
  CHECK(members.leader(3) == 3);
  members.log(1).set_priority(3);
  members.sim.run_for(3s);
  CHECK(members.leader(3) == 1);
}

TEST_CASE("a preferred member is not asked to lead while its disk stalls", "[priority]") {
  SteeredMembers members(GENERATE(false, true), {3, 0, 1});
  members.sim.disk(0).stall(12s);
  static_cast<void>(members.log(1).append(Bytes(ByteView("x"))));
  REQUIRE(members.sim.run_until([&] { return members.log(3).leadership().is_self; }, 6s));

  for (int i = 0; i < 30; ++i) {
    must(members.sim.wait(members.log(3).append(Bytes(ByteView("x"))), 100ms));
    members.sim.run_for(100ms);
  }

  CHECK(members.sim.run_until([&] { return members.leader(3) == 1; }, 15s));
}

TEST_CASE("a member offers to lead only while it is ready and its state keeps up", "[priority]") {
  using replog::test::Replica;
  const bool is_ready = GENERATE(false, true);
  const bool is_behind = GENERATE(false, true);
  Replica member;
  member.core.set_ready(is_ready);
  member.core.set_state_behind(is_behind);

  const auto effects = member.hear(NodeId(2), Replica::beat({1, NodeId(2)}, 1));

  const auto responses = replog::test::sent<replog::HeartbeatResponse>(effects.now);
  CHECK(responses.at(0).second.can_lead == (is_ready && !is_behind));
}

TEST_CASE("a preferred member that keeps crashing rarely gets the leadership", "[priority]") {
  const bool is_brief = GENERATE(false, true);
  SteeredMembers members(false, {2, 1, 0});

  for (int i = 0; i < 12; ++i) {
    members.crash(1);
    members.sim.run_for(400ms);
    members.sim.restart(0);
    members.sim.run_for(is_brief ? 1s : 3s);
  }

  CHECK(members.metric(2, "cluster_log_step_downs_total") <= (is_brief ? 0u : 4u));
}

TEST_CASE("hosts balance leaders only among equal priorities", "[priority]") {
  SimulatedHosts hosts(Content::entries, {.nodes = 3});
  for (std::uint64_t log = 1; log <= 6; ++log) {
    hosts.found({1, 2, 3}, LogId(log));
    for (std::size_t id : {1u, 2u}) hosts.log(id, LogId(log)).set_priority(2);
  }
  const auto led_by = [&](std::size_t id) {
    int count = 0;
    for (std::uint64_t log = 1; log <= 6; ++log)
      count += hosts.log(id, LogId(log)).leadership().is_self ? 1 : 0;
    return count;
  };

  CHECK_FALSE(hosts.sim().run_until([&] { return led_by(3) > 0; }, 10s));
  CHECK(led_by(2) == 3);
}

TEST_CASE("a follower confirms a transfer to its leader only while that one is up", "[priority]") {
  SteeredMembers members(GENERATE(false, true), {1, 1, 1});
  testing::Cluster& sim = members.sim;
  must(sim.wait(members.log(1).transfer_leadership(NodeId(1))));
  sim.run_for(1s);
  CHECK(must(sim.wait(members.log(2).transfer_leadership(NodeId(1)))).leader == NodeId(1));

  members.crash(1);
  REQUIRE(members.leader(2) == 1);

  CHECK_FALSE(sim.wait(members.log(2).transfer_leadership(NodeId(1))));
}
