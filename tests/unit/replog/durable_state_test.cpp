// Tests logs whose state is on disk, with real sockets, journals and threads.
#include <fstream>

#include "replog/recovery/backup.hpp"
#include "replog/recovery/force_new_cluster.hpp"
#include "replog/state/checkpoint.hpp"
#include "tests/snapshot_text.hpp"
#include "tests/unit/replog/tallies.hpp"

using namespace cluster;
using namespace cluster::replog::test;
using Catch::Contains;

namespace {

using DiskMembers = TallyMembers<DiskTally>;

// Stops the third member, and adds 25 commands of which the others keep only the last few.
void leave_third_behind(DiskMembers& members) {
  members.read(2);
  members.logs.stop(2);
  members.add(25);
  REQUIRE(members.logs[0].range().first > Position(10));
}

}  // namespace

TEST_CASE("a state on disk resumes at its checkpoint, and its log is truncated without snapshots",
          "[replog][state]") {
  DiskMembers members(1);
  DiskTally& state = members.states[0];
  members.add(25);
  const Position first = members.logs[0].range().first;
  members.logs.stop(0);
  REQUIRE(state.synced.count < 25);
  CHECK(first == state.synced.checkpoint.applied_end);
  if (GENERATE(false, true)) state.lose_unsynced();
  const int lost = 25 - static_cast<int>(state.committed.count);

  members.logs.start(0);

  CHECK(members.read(0) == 25);
  CHECK(state.calls.count("apply") == 25 + lost);
  CHECK(state.calls.count("begin_snapshot") == 0);
  CHECK(state.calls.count("restore") == 0);
}

TEST_CASE("a replica whose state fails stops, fails its barriers and hands over",
          "[replog][state]") {
  const std::string call = GENERATE("apply", "commit", "sync");
  DiskMembers members(3, [](LogOptions& options) { options.election_timeout = 10min; });
  members.states[0].calls.set(call, GENERATE(CallFaults::fails, CallFaults::throws));

  members.add(12, 1);

  CHECK(members.comes_to_say(0, call + " broke"));
  CHECK_FALSE(members.logs[0].health().is_live);
  CHECK_THAT(error_of(members.logs[0].read_barrier()).context, Contains(call + " broke"));
  CHECK(members.logs[0].range().first == Position(1));
  CHECK(members.read(2) == 12);
}

TEST_CASE("a member that is behind gets one snapshot, and is not ready until it is restored",
          "[replog][state]") {
  DiskMembers members(3);
  leave_third_behind(members);
  members.states[0].calls.set("job", CallFaults::waits);
  members.states[2].calls.set("restore", CallFaults::waits);
  members.logs.start(2);
  REQUIRE(comes_true([&] { return members.states[0].calls.count("job") == 1; }));
  members.add(25);  // The leader syncs twice while it writes the snapshot.
  members.states[0].calls.set("job", CallFaults::none);

  CHECK(members.comes_to_say(2, "restoring"));
  members.add(25);
  CHECK_FALSE(members.logs[2].health().is_ready);
  members.states[2].calls.set("restore", CallFaults::none);

  CHECK(members.read(2) == 75);
  CHECK(comes_true([&] { return members.logs[2].health().is_ready; }));
  CHECK(members.states[0].calls.count("job") == 1);
  CHECK(members.states[2].calls.count("restore") == 1);
  CHECK(comes_true([&] { return !members.has_snapshot_file(2); }));
}

TEST_CASE("a witness that is behind catches up, without a snapshot if it knows its role",
          "[replog][state]") {
  const bool knows_role = GENERATE(true, false);
  DiskMembers members(3);
  const auto demote = [&] {
    get(members.logs[0].change_members({SetMemberRole{three, MemberRole::witness}}));
  };
  const auto catches_up = [&] {
    return comes_true([&] { return members.logs[2].range().end >= members.logs[0].range().end; });
  };
  if (knows_role) demote();
  members.add(2);
  REQUIRE(catches_up());
  members.logs.stop(2);
  if (!knows_role) demote();
  members.add(25);
  REQUIRE(members.logs[0].range().first > Position(15));

  members.logs.start(2);

  REQUIRE(catches_up());
  if (knows_role) CHECK(members.states[0].calls.count("begin_snapshot") == 0);
  members.logs.stop(1);
  members.add(1);
  CHECK(members.read(0) == 28);
}

TEST_CASE("an interrupted restore is completed at the next start, without the other members",
          "[replog][state]") {
  const std::string call = GENERATE("restore", "commit", "sync");
  DiskMembers members(3);
  DiskTally& state = members.states[2];
  leave_third_behind(members);
  state.calls.set(call, CallFaults::fails);
  members.logs.start(2);
  REQUIRE(members.comes_to_say(2, call + " broke"));
  for (std::size_t i = 0; i < 3; ++i) members.logs.stop(i);
  state.lose_unsynced();
  state.calls.set(call, CallFaults::none);

  members.logs.start(2);

  CHECK(comes_true([&] { return state.count == 25; }));
  CHECK(state.calls.count("restore") == (call == "restore" ? 2 : 1));
}

TEST_CASE("a snapshot that lacks its checkpoint stops the member that restores it",
          "[replog][state]") {
  DiskMembers members(3);
  leave_third_behind(members);
  for (DiskTally& state : members.states) state.omits_checkpoint = true;

  members.logs.start(2);

  CHECK(members.comes_to_say(2, "must hold the data and the checkpoint"));
}

TEST_CASE("the entries after a snapshot are kept while it is written", "[replog][state]") {
  DiskMembers members(1);
  CallFaults& calls = members.states[0].calls;
  members.add(3);
  calls.set("job", CallFaults::waits);
  auto snapshot = members.logs[0].take_snapshot({.timeout = 60s});
  REQUIRE(comes_true([&] { return calls.count("job") == 1; }));

  members.add(45);

  const Position first = members.logs[0].range().first;
  calls.set("job", CallFaults::none);
  const Position end = get(std::move(snapshot));
  CHECK(first <= end);
}

TEST_CASE("a snapshot that nobody reads is deleted, and then holds no entries back",
          "[replog][state]") {
  DiskMembers members(1, [](LogOptions& options) {
    options.heartbeat_interval = 3ms;
    options.election_timeout = 10ms;
  });
  members.add(3);

  const Position end = get(members.logs[0].take_snapshot());

  CHECK(comes_true([&] { return !members.has_snapshot_file(0); }));
  members.add(15);
  CHECK(members.logs[0].range().first > end);
}

TEST_CASE("a state that is wiped or replaced by an old copy is fetched from another member",
          "[replog][state]") {
  // Only the third member truncates its log.
  DiskMembers members(3, [](LogOptions& options) {
    if (options.self != three) options.snapshots = {};
  });
  members.add(2, 2);
  members.logs.stop(2);
  const TallyData old = GENERATE(false, true) ? members.states[2].committed : TallyData{};
  members.logs.start(2);
  members.add(25, 2);
  members.logs.stop(2);
  members.states[2].committed = old;

  members.logs.start(2);

  CHECK(members.read(2) == 27);
  CHECK(members.states[2].calls.count("restore") == 1);
}

TEST_CASE("a state that does not fit its log is rejected", "[replog][state]") {
  DiskMembers members(1);
  members.add(25);
  members.logs.stop(0);
  StateCheckpoint& stored = members.states[0].committed.checkpoint;
  replog::Checkpoint other = replog::decode_checkpoint(stored).value();
  auto check_refused = [&](Errc code, const std::string& words) {
    const Error error = members.refusal(members.logs.options(0));
    CHECK(error.code == code);
    CHECK_THAT(error.context, Contains(words));
  };
  auto check_stops = [&](const std::string& words) {
    stored = encode_checkpoint(other);
    members.logs.start(0);
    CHECK(members.comes_to_say(0, words));
    CHECK_THAT(error_of(members.logs[0].read_barrier()).context, Contains(words));
  };

  SECTION("the only copy is wiped") {
    stored = {};
    check_refused(Errc::corrupt, "no other member has a copy");
  }
  SECTION("its checkpoint is damaged") {
    stored.log_state = stored.log_state.slice(0, 20);
    check_refused(Errc::corrupt, "is damaged");
  }
  SECTION("the fields of its checkpoint disagree") {
    stored.applied_end = stored.applied_end.next();
    check_refused(Errc::corrupt, "has the log_state of position");
  }
  SECTION("its checkpoint cannot be read") {
    members.states[0].calls.set("checkpoint", CallFaults::throws);
    check_refused(Errc::failed, "checkpoint broke");
  }
  SECTION("it belongs to another cluster or shard") {
    other.owner = GENERATE(replog::StateOwner{ClusterUid(8), LogId{}},
                           replog::StateOwner{ClusterUid(7), LogId(4)});
    stored = encode_checkpoint(other);
    check_refused(Errc::wrong_cluster, "belongs to");
  }
  SECTION("its log is founded again") {
    std::filesystem::remove_all(members.logs.options(0).directory);
    check_refused(Errc::wrong_cluster, "an earlier log");
  }
  SECTION("it is ahead of the leader") {
    other.place.end = Position(1000);
    check_stops("the log ends at");
  }
  SECTION("it has another history") {
    other.place.term += 1;
    check_stops("another entry");
  }
}

TEST_CASE("a stopped member is not backed up without its state on disk", "[replog][state]") {
  DiskMembers members(1);
  for (int i = 0; i < 25; ++i) get(members.logs[0].append(Bytes("+")));
  REQUIRE(comes_true([&] { return members.logs[0].range().first > Position(1); }));
  get(members.logs[0].append(Bytes("+")));
  members.logs.stop(0);
  const std::string from = members.logs.options(0).directory;
  const TemporaryFolder folder;

  const auto forced =
      replog::force_new_cluster(from, folder / "new", ClusterUid(8), {"127.0.0.1", 1}, 5, 1u << 30);

  CHECK(forced.value().needs_state);
  for (const std::string& directory : {from, folder / "new"}) {
    cluster::test::SnapshotText backup;
    const auto head = replog::back_up_directory(directory, WallTime{}, backup);
    REQUIRE_FALSE(head.has_value());
    CHECK(head.error().code == Errc::unsupported);
  }
}

TEST_CASE("a state on disk continues in a cluster that was forced from its member",
          "[replog][state]") {
  DiskMembers members(3);
  members.add(25);
  members.logs.stop(0);
  const TemporaryFolder folder;
  REQUIRE(replog::force_new_cluster(members.logs.options(0).directory, folder / "new",
                                    ClusterUid(8), {"127.0.0.1", cluster::test::free_port()}, 5,
                                    1u << 30));

  Log log =
      Log::open(members.logs.runtime, {.directory = folder / "new", .state = &members.states[0]})
          .value();

  CHECK(get(log.propose(Bytes("+"), {.timeout = 60s})).view() == "26");
}

TEST_CASE("a log that is reopened before each sync is due is truncated too", "[replog][state]") {
  DiskMembers members(1);

  for (int start = 0; start < 6; ++start) {
    members.add(4);
    members.logs.stop(0);
    members.logs.start(0);
  }

  CHECK(members.read(0) == 24);
  CHECK(comes_true([&] { return members.logs[0].range().first > Position(1); }));
}

TEST_CASE("a damaged entry that a state on disk has applied is truncated", "[replog][state]") {
  const std::string payload = "the entry to damage";
  DiskMembers members(1, [](LogOptions& options) {
    options.snapshots = {};
    options.election_timeout = 150ms;
  });
  const Position at = get(members.logs[0].append(bytes(payload)));
  members.add(5);
  members.logs.stop(0);
  for (const auto& file :
       std::filesystem::recursive_directory_iterator(members.logs.options(0).directory)) {
    std::fstream stream(file.path(), std::ios::in | std::ios::out | std::ios::binary);
    std::string start(256 << 10, '\0');
    stream.read(start.data(), std::ssize(start));
    const std::size_t found = start.find(payload);
    if (found != std::string::npos) stream.seekp(static_cast<std::streamoff>(found)).put('!');
  }

  members.logs.start(0);

  CHECK(members.read(0) == 6);
  CHECK(members.logs[0].range().first > at);
}
