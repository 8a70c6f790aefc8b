// Tests who gets a vote and when: single decisions, and a cluster whose members change.
#include "replog/forming/keeper_core.hpp"

#include "base/random.hpp"
#include "tests/catch.hpp"

using namespace cluster;
using namespace cluster::forming;
using namespace std::chrono_literals;

namespace {

const NodeId one(1), two(2), three(3), four(4), five(5);

// Members of a log that are all running, joined and up to date, and reach each other.
class Cluster {
 public:
  explicit Cluster(std::vector<std::pair<NodeId, MemberRole>> members) {
    for (auto [id, role] : members) add(id, role);
  }
  void add(NodeId id, MemberRole role) {
    view.members.members.push_back({.id = id,
                                    .endpoint = {},
                                    .role = role,
                                    .has_joined = true,
                                    .is_heard = true,
                                    .chosen_end = Position(5000)});
  }
  MemberInfo& at(NodeId id) {
    for (MemberInfo& member : view.members.members) {
      if (member.id == id) return member;
    }
    FAIL("there is no such member");
    throw 0;
  }
  // All running members reach each other.
  void connect() {
    view.up.clear();
    for (const MemberInfo& from : view.members.members) {
      if (!from.is_heard) continue;
      for (const MemberInfo& to : view.members.members) {
        if (to.is_heard) view.up[from.id].insert(to.id);
      }
    }
  }
  // Returns the decisions within `time`, with one check per second.
  std::vector<MemberEdit> decide(KeeperCore& core, Duration time) {
    for (const Time end = now + time; now < end; now += 1s) {
      if (auto edits = core.look(now, view); !edits.empty()) return edits;
    }
    return {};
  }

  KeeperView view{.self = one, .members = {}, .up = {}};
  Time now{1s};
};

using Edits = std::vector<MemberEdit>;
constexpr auto voter = MemberRole::voter;
constexpr auto learner = MemberRole::learner;

}  // namespace

TEST_CASE("a learner gets a free vote once it has been well for long enough", "[forming][keeper]") {
  Cluster cluster({{one, voter}, {two, voter}, {three, learner}});
  cluster.connect();
  KeeperCore core({}, {});
  CHECK(cluster.decide(core, 10s).empty());
  CHECK(cluster.decide(core, 2s) == Edits{SetMemberRole{three, voter}});
}

TEST_CASE("a learner that another voter does not reach, or that lacks much, gets no vote",
          "[forming][keeper]") {
  Cluster cluster({{one, voter}, {two, voter}, {three, learner}});
  cluster.connect();
  KeeperCore core({}, {});
  SECTION("unreached") {
    cluster.view.up[two].erase(three);
    CHECK(cluster.decide(core, 60s).empty());
    CHECK(core.waits_for() == "learner 3 is not reached by 2");
  }
  SECTION("unasked") {
    cluster.view.up.erase(two);
    CHECK(cluster.decide(core, 60s).empty());
  }
  SECTION("behind") {
    cluster.at(three).chosen_end = Position(10);
    CHECK(cluster.decide(core, 60s).empty());
    CHECK(core.waits_for() == "learner 3 is catching up");
  }
  SECTION("not joined") {
    cluster.at(three).has_joined = false;
    CHECK(cluster.decide(core, 60s).empty());
  }
}

TEST_CASE("from one voter the next step is three", "[forming][keeper]") {
  Cluster cluster({{one, voter}, {two, learner}});
  cluster.connect();
  KeeperCore core({}, {});
  CHECK(cluster.decide(core, 60s).empty());
  cluster.add(three, learner);
  cluster.connect();
  CHECK(cluster.decide(core, 60s) == Edits{SetMemberRole{two, voter}, SetMemberRole{three, voter}});
}

TEST_CASE("a standby takes the vote of a voter that is gone for long, and not before",
          "[forming][keeper]") {
  Cluster cluster({{one, voter}, {two, voter}, {three, voter}, {four, learner}});
  cluster.at(two).is_heard = false;
  cluster.connect();
  KeeperCore core({}, {});
  CHECK(cluster.decide(core, 5min).empty());
  CHECK(cluster.decide(core, 5s) == Edits{SetMemberRole{four, voter}, SetMemberRole{two, learner}});
}

TEST_CASE("without a majority nothing is changed", "[forming][keeper]") {
  Cluster cluster({{one, voter}, {two, voter}, {three, voter}, {four, learner}, {five, learner}});
  cluster.at(two).is_heard = false;
  cluster.at(three).is_heard = false;
  cluster.connect();
  KeeperCore core({}, {});
  CHECK(cluster.decide(core, 30min).empty());
}

namespace {

// A cluster whose members stop, start, lag, and lose their connections, while leaders change.
class Storm {
 public:
  explicit Storm(std::uint64_t seed) : random(seed), cluster({{one, voter}}) {
    const std::size_t members = random.between(1, 9);
    for (std::size_t i = 1; i < members; ++i) {
      cluster.add(NodeId(i + 1), random.chance(1, 3) ? voter : learner);
    }
    for (const MemberInfo& member : cluster.view.members.members) is_up[member.id] = true;
  }

  std::size_t voters(bool only_up) {
    std::size_t count = 0;
    for (const MemberInfo& member : cluster.view.members.members) {
      count += member.role == voter && (is_up[member.id] || !only_up) ? 1 : 0;
    }
    return count;
  }

  void harm() {
    auto& members = cluster.view.members.members;
    MemberInfo& member = members[random.below(members.size())];
    if (random.chance(1, 20)) is_up[member.id] = !is_up[member.id];
    if (random.chance(1, 50)) member.chosen_end = Position(random.between(1, 5000));
  }

  // Elects a running voter. Returns false if no majority is running.
  bool elect() {
    if (voters(true) < voters(false) / 2 + 1) return false;
    const MemberInfo& leader = cluster.at(cluster.view.self);
    if (is_up[leader.id] && leader.role == voter && !random.chance(1, 500)) return true;
    for (const MemberInfo& member : cluster.view.members.members) {
      if (is_up[member.id] && member.role == voter) cluster.view.self = member.id;
    }
    core.rest();
    return true;
  }

  // Lets the leader check the members once, and applies the resulting change.
  void look() {
    for (MemberInfo& member : cluster.view.members.members) {
      member.is_heard = is_up[member.id];
      if (member.is_heard && !is_harmed) member.chosen_end = Position(5000);
    }
    cluster.at(cluster.view.self).chosen_end = Position(5000);
    cluster.connect();
    for (const MemberEdit& edit : core.look(cluster.now, cluster.view)) {
      const auto& set = std::get<SetMemberRole>(edit);
      REQUIRE((set.role == voter || !is_up[set.id]));  // Running members are never demoted.
      cluster.at(set.id).role = set.role;
    }
    REQUIRE(voters(true) >= voters(false) / 2 + 1);
  }

  Random random;
  Cluster cluster;
  std::map<NodeId, bool> is_up;
  KeeperCore core{{}, {}};
  bool is_harmed = true;
};

}  // namespace

TEST_CASE("whoever comes and goes, a majority of the voters stays up, and in the end enough vote",
          "[forming][keeper]") {
  for (std::uint64_t seed = 1; seed <= 500; ++seed) {
    INFO("seed " << seed);
    Storm storm(seed);
    for (int second = 0; second < 3600; ++second, storm.cluster.now += 1s) {
      storm.harm();
      if (storm.elect()) storm.look();
    }
    storm.is_harmed = false;
    for (auto& [id, up] : storm.is_up) up = true;
    for (int second = 0; second < 60; ++second, storm.cluster.now += 1s) {
      REQUIRE(storm.elect());
      storm.look();
    }
    const std::size_t members = storm.cluster.view.members.members.size();
    const std::size_t can_vote = members >= 3 ? 3 : 1;
    CHECK(storm.voters(true) >= can_vote);
  }
}
