// Tests moves of a log between hosts, whose ids are used again.
#include <algorithm>
#include <cstdlib>
#include <set>

#include "tests/unit/shards/simulated_hosts.hpp"

using namespace cluster;
using namespace cluster::shard_test;

namespace {

using HostIds = std::vector<std::size_t>;

HostIds voters_of(const Members& members) {
  HostIds ids;
  for (const MemberInfo& member : members.members) {
    if (member.role == MemberRole::voter) ids.push_back(member.id.value());
  }
  return ids;
}

// Proposes distinct lines through any replica, also through removed ones.
struct Proposers {
  std::size_t next = 0;
  std::set<std::string> confirmed;

  template <class T>
  Result<T> during(SimulatedHosts& hosts, Op<T> op) {
    while (!op.is_done()) {
      if (Log* log = hosts.log_if_open(1 + hosts.sim().below(hosts.sim().size()))) {
        const std::string line = std::to_string(next++);
        log->propose(Bytes(ByteView(line))).then([this, line](const Result<Bytes>& result) {
          if (result) confirmed.insert(line);
        });
      }
      if (!hosts.sim().run_for(40ms) || hosts.sim().now() > Time(1h)) FAIL(hosts.sim().report());
    }
    return op.get();
  }

  // Repeats `call(Log&)` at members until it succeeds.
  template <class F>
  auto insist(SimulatedHosts& hosts, const HostIds& members, F call) {
    for (;;) {
      auto result = during(hosts, call(hosts.log(members[hosts.sim().below(members.size())])));
      if (result) return *result;
      INFO(result.error().message());
      REQUIRE(result.error().code != Errc::invalid_argument);
    }
  }
};

void move_under_faults(std::uint64_t seed) {
  testing::Faults faults = testing::Faults::all();
  faults.disk_failure_every = {};  // The fixture expects `remove_log` to succeed.
  Proposers proposers;
  SimulatedHosts hosts(seed % 2 == 0 ? Content::disk : Content::memory,
                       {.seed = seed, .nodes = 4, .faults = faults});
  HostIds members{2, 3, 4};
  std::size_t spare = 1;
  hosts.found(members);

  for (int move = 0; move < 8; ++move) {
    const AddMember newcomer{.endpoint = hosts.endpoint(spare), .host = NodeId(spare)};
    const JoinToken token =
        proposers.insist(hosts, members, [&](Log& log) { return log.add_member(newcomer); });
    hosts.remove(spare);  // Its old replica has run until now.
    REQUIRE(hosts.open(spare, {.join = to_string(token)}) == Errc::ok);
    std::swap(members[hosts.sim().below(3)], spare);
    proposers.insist(hosts, members,
                     [&](Log& log) { return log.replace_member(NodeId(spare), newcomer.host); });
  }
  hosts.sim().end_faults();
  hosts.sim().run_for(20s);

  const std::string text = hosts.text(members[0]);
  for (std::size_t id : members) CHECK(hosts.text(id) == text);
  std::multiset<std::string> applied;
  std::istringstream lines(text);
  for (std::string line; lines >> line;) applied.insert(line);
  CHECK_FALSE(proposers.confirmed.empty());
  CHECK(std::ranges::includes(applied, proposers.confirmed));
  CHECK(std::ranges::adjacent_find(applied) == applied.end());
}

}  // namespace

TEST_CASE("a log moves to any host, from any member", "[shards]") {
  const auto to = GENERATE(as<std::size_t>{}, 1, 3, 7);
  const auto from = GENERATE(as<std::size_t>{}, 2, 4);
  const auto via = GENERATE_COPY(as<std::size_t>{}, from, to, 5);
  CAPTURE(from, to, via);
  SimulatedHosts hosts(Content::entries, {.nodes = 7});
  hosts.found({2, 4, 5});
  hosts.write(2, "a");

  hosts.join(5, to);
  const Members members = must(hosts.replace(via, from, to));

  CHECK(std::ranges::is_permutation(voters_of(members), HostIds{to, 6 - from, 5}));
  CHECK(must(hosts.replace(via, from, to)).since == members.since);
  CHECK(hosts.text(to) == "a\n");
}

TEST_CASE("adding a host again yields its token until it has joined", "[shards]") {
  SimulatedHosts hosts(Content::entries);
  hosts.found({1, 2, 3});
  const JoinToken token = must(hosts.invite(1, 5));

  hosts.sim().crash(0);
  CHECK(must(hosts.invite(2, 5)) == token);
  const auto early = hosts.replace(2, 1, 5);
  REQUIRE(code_of(early) == Errc::timed_out);
  CHECK_THAT(early.error().context, Catch::Contains("has not joined"));
  REQUIRE(hosts.open(5, {.join = to_string(token)}) == Errc::ok);
  must(hosts.replace(2, 1, 5));

  CHECK(code_of(hosts.invite(2, 5)) == Errc::already_exists);
}

TEST_CASE("impossible moves are refused at once", "[shards]") {
  SimulatedHosts hosts(Content::entries);
  hosts.found({1, 2, 3});
  hosts.join(1, 4);
  hosts.text(4);
  const AddMember again{.endpoint = hosts.endpoint(3), .host = NodeId(3)};
  const AddMember huge{.endpoint = hosts.endpoint(5), .host = NodeId(1 << 16)};

  CHECK(code_of(hosts.replace(1, 2, 2)) == Errc::invalid_argument);
  CHECK(code_of(hosts.replace(1, 2, 5)) == Errc::invalid_argument);
  CHECK(code_of(hosts.replace(1, 5, 4)) == Errc::invalid_argument);
  CHECK(code_of(hosts.sim().wait(hosts.log(2).add_member(huge))) == Errc::invalid_argument);
  CHECK(code_of(hosts.sim().wait(hosts.log(1).change_members({RemoveMember{NodeId(3)}, again}))) ==
        Errc::invalid_argument);
  CHECK(code_of(hosts.host(1).remove_log(shard)) == Errc::invalid_argument);
}

TEST_CASE("a newcomer's wrong endpoint does not disturb its host's other logs", "[shards]") {
  SimulatedHosts hosts(Content::entries);
  hosts.found({1, 2});
  hosts.found({1}, LogId(5));
  hosts.write(1, "a");

  must(hosts.sim().wait(
      hosts.log(1, LogId(5)).add_member({.endpoint = {"nowhere", 1}, .host = NodeId(2)})));
  hosts.sim().run_for(2s);

  CHECK(hosts.text(2) == "a\n");
}

TEST_CASE("a removed replica opens after its host was invited again", "[shards]") {
  SimulatedHosts hosts(Content::entries);
  hosts.found({1, 2, 3});
  must(hosts.sim().wait(hosts.log(1).change_members({RemoveMember{NodeId(3)}})));
  const JoinToken token = must(hosts.invite(1, 3));
  hosts.sim().run_for(5s);

  CHECK(hosts.open(3, {.join = to_string(token)}) == Errc::already_exists);
  REQUIRE(hosts.open(3, {}) == Errc::ok);

  CHECK_THAT(hosts.log(3).health().reason, Catch::Contains("remove_log"));
}

TEST_CASE("a single log assigns its ids itself", "[shards]") {
  testing::Cluster sim({.nodes = 2, .founders = 1});
  Log log = must(Log::open(sim.runtime(0), sim.log_options(0)));

  const auto added =
      sim.wait(log.add_member({.endpoint = sim.node(1).endpoint(), .host = NodeId(9)}));

  CHECK(code_of(added) == Errc::invalid_argument);
}

TEST_CASE("a member that missed a host's leaving and return forms a quorum with it", "[shards]") {
  SimulatedHosts hosts(Content::memory);
  hosts.found({1, 2, 3});
  hosts.write(3, "a");
  hosts.sim().isolate(2);
  hosts.join(2, 4);
  must(hosts.replace(2, 1, 4));
  hosts.remove(1);
  hosts.join(2, 1);
  must(hosts.replace(2, 4, 1));
  hosts.write(1, "b");

  hosts.sim().crash(1);
  hosts.sim().crash(3);
  hosts.sim().heal();

  CHECK(hosts.text(3) == "a\nb\n");
}

TEST_CASE("a voter whose replica was deleted does not vote again", "[shards]") {
  SimulatedHosts hosts(Content::entries);
  hosts.found({1, 2});
  hosts.write(1, "a");

  hosts.remove(2);
  REQUIRE(hosts.open(2, {.members = {{NodeId(1), hosts.endpoint(1)},
                                     {NodeId(2), hosts.endpoint(2)}}}) == Errc::ok);
  hosts.sim().run_for(5s);

  CHECK_FALSE(hosts.sim().wait(hosts.log(1).append(Bytes(ByteView("b")))));
}

// CLUSTER_SHARD_SEEDS raises the number of seeds.
TEST_CASE("a log that moves back and forth under faults applies each command once", "[shards]") {
  const char* wanted = std::getenv("CLUSTER_SHARD_SEEDS");
  for (std::uint64_t seed = 1; seed <= (wanted != nullptr ? std::stoull(wanted) : 12); ++seed) {
    CAPTURE(seed);
    move_under_faults(seed);
  }
}
