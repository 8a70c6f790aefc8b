// Tests the core of a member whose state is on disk, or behind its log.
#include "replog/protocol/snapshot_magic.hpp"
#include "tests/unit/replog/replica.hpp"

using namespace cluster;
using namespace cluster::replog;
using namespace cluster::replog::test;

namespace {

struct DurableReplica : Replica {
  explicit DurableReplica(Recovered recovered = {.entries = {}})
      : Replica(std::move(recovered), durable()) {}

  static CoreOptions durable() {
    CoreOptions made = options();
    made.has_state_machine = made.has_durable_state = true;
    made.window_bytes = made.backlog_bytes_max = 1000;
    return made;
  }
  static SnapshotOffered snapshot(std::uint64_t end) {
    return {.end = Position(end),
            .term = 65537,
            .configuration = Configuration::of_voters({one, two, three}),
            .id = end,
            .size = 8};
  }
  Effects install(std::uint64_t end) {
    return step([&](Effects& e) { core.on_installed(now, snapshot(end), true, e); });
  }
};

}  // namespace

TEST_CASE("a member offers a copy, or its snapshot while its state is behind that",
          "[replog][state]") {
  DurableReplica member;
  const auto copy_from = [&](std::uint64_t end) {
    return sends(two, CopyMessage{0, CopyOffered{Position(end), member.core.configuration()}});
  };
  member.install(9);
  CHECK(member.hear(two, Learn{Position(2)}).now == copy_from(9));
  member.core.set_state_behind(true);
  CHECK(member.hear(two, Learn{Position(2)}).now == sends(two, member.snapshot(9)));
  member.hear(three, LearnResponse{{entry(9, ballot(1), "a")}, Position(10)});

  member.step([&](Effects& e) { member.core.on_base(Position(10), 65537, e); });

  CHECK(member.hear(two, Learn{Position(2)}).now == copy_from(10));
}

TEST_CASE("a snapshot that is too old for a request is made again", "[replog][state]") {
  CoreOptions in_memory = Replica::options();
  in_memory.has_state_machine = true;
  Replica member({.entries = {}}, in_memory);
  member.step([&](Effects& e) {
    member.core.on_installed(member.now, DurableReplica::snapshot(9), true, e);
  });
  member.hear(three, LearnResponse{{entry(9, ballot(1), "a")}, Position(10)});

  const Effects effects = member.hear(two, SnapshotFetch{.id = 0, .offset = 10});

  CHECK(sent<SnapshotOffered>(effects.now).empty());
  CHECK(only<MakeSnapshot>(effects.now).size() == 1);
}

TEST_CASE("a member that has missed becoming a witness asks for a snapshot", "[replog][state]") {
  DurableReplica member;
  const Configuration later(Position(5),
                            {{.id = one, .role = MemberRole::witness}, {.id = two}, {.id = three}},
                            NodeId(4));

  const Effects effects =
      member.hear(two, SnapshotOffered{.end = Position(9), .term = 65537, .configuration = later});

  CHECK(effects.now == sends(two, SnapshotFetch{.id = 0, .offset = 9}));
}

TEST_CASE("a snapshot's head is sent at an offset of its own", "[replog][state]") {
  const bool has_head = GENERATE(false, true);
  const Message chunk = SnapshotChunk{9, 0, bytes(has_head ? snapshot_head_magic : "plain")};

  const Bytes encoded = encode(Envelope{.cluster = ClusterUid(7), .from = one, .message = chunk});

  CHECK((encoded.view().find(std::string(8, '\xff')) != ByteView::npos) == has_head);
  CHECK(decode_envelope(encoded).value().message == chunk);
}

TEST_CASE("a lost state is replaced only by a snapshot that reaches the log", "[replog][state]") {
  DurableReplica member;
  member.install(9);
  member.hear(three, Replica::beat(ballot(1, 3), 9));
  member.core.on_state_lost(member.now);

  CHECK(member.tick(200ms).now == sends(three, SnapshotFetch{.id = 0, .offset = 9}));
  CHECK(member.hear(three, member.snapshot(8)).now.empty());
  CHECK(member.hear(three, member.snapshot(9)).now == sends(three, SnapshotFetch{9, 0}));
  CHECK(member.install(9).now == std::vector<Action>{RestoreState{member.snapshot(9)}});
  CHECK_FALSE(member.core.is_state_lost());
}

TEST_CASE("the entries after a snapshot are learned from its sender while it answers",
          "[replog][state]") {
  DurableReplica member;
  member.hear(two, member.snapshot(9));
  member.hear(three, Replica::beat(ballot(2, 3), 50));

  CHECK(sent<Learn>(member.install(9).now).at(0).first == two);
  member.now += 2s;
  CHECK(sent<Learn>(member.hear(three, Replica::beat(ballot(2, 3), 50)).now).at(0).first == three);
}

TEST_CASE("a member with a gap keeps a bounded amount of later entries", "[replog][state]") {
  DurableReplica member;

  for (std::uint64_t at = 50; at < 150; ++at) {
    member.hear(two, Accept{.ballot = ballot(1, 2),
                            .first = Position(at),
                            .values = {value_of(std::string(500, 'x'))},
                            .chosen_end = Position(at)});
  }

  CHECK(member.core.acceptor().window().bytes() < 3000);
}

TEST_CASE("a member whose state is behind leads only until another can", "[replog][state]") {
  DurableReplica member;
  member.core.set_state_behind(true);
  member.hear(two, Replica::beat(ballot(1, 2), 1));
  CHECK(sent<Prepare>(member.hear(two, CampaignNow{ballot(1, 2)}).now).empty());
  CHECK(sent<PreVote>(member.tick(1300ms).now).empty());
  REQUIRE(sent<PreVote>(member.tick(1300ms).now).size() == 2);
  const Ballot own = ballot(2);
  const Position first(1);
  member.hear(three, PreVoteResponse{.ballot = own, .granted = true});
  member.hear(three, Promised{.ballot = own,
                              .granted = true,
                              .promised = own,
                              .chosen_end = first,
                              .first = first,
                              .next = first,
                              .end = first});
  member.hear(three, Replica::accepted(own, 1, 2));
  member.hear(three, HeartbeatResponse{.ballot = own, .granted = true, .chosen_end = Position(2)});
  const bool is_still_behind = GENERATE(false, true);

  member.core.set_state_behind(is_still_behind);

  CHECK(sent<CampaignNow>(member.tick(100ms).now).size() == (is_still_behind ? 1 : 0));
  CHECK(member.core.leadership().is_self);
}

TEST_CASE("a learner reports no progress while its state is behind", "[replog][state]") {
  Recovered recovered{.entries = {}};
  recovered.configuration = Configuration(
      Position{},
      {{.id = one, .incarnation = 1, .role = MemberRole::learner}, {.id = two, .incarnation = 2}},
      three);
  DurableReplica member(recovered);
  member.install(9);
  const bool is_behind = GENERATE(false, true);

  member.core.set_state_behind(is_behind);

  const Effects effects = member.hear(two, Replica::beat(ballot(1, 2), 9));
  CHECK(sent<HeartbeatResponse>(effects.then).at(0).second.chosen_end ==
        Position(is_behind ? 1 : 9));
}
