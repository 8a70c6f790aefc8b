// Tests members that join, leave and change, from an operator's point of view, with real sockets
// and disks.

#include <atomic>
#include <filesystem>
#include <map>
#include <optional>
#include <thread>

#include "cluster/log.hpp"
#include "replog/recovery/backup.hpp"
#include "replog/recovery/force_new_cluster.hpp"
#include "replog/recovery/in_place.hpp"
#include "replog/recovery/inspection.hpp"
#include "tests/snapshot_text.hpp"
#include "tests/unit/replog/replicas.hpp"

using namespace cluster;
using replog::test::bytes;
using replog::test::comes_true;
using replog::test::error_of;
using replog::test::get;
using replog::test::one;
using replog::test::TemporaryFolder;
using replog::test::three;
using replog::test::two;
using namespace std::chrono_literals;
using Catch::Contains;

namespace {

// Members by their ids: founders, and those that join later.
class Group {
 public:
  explicit Group(std::size_t founders = 3) {
    for (std::size_t i = 1; i <= founders; ++i) {
      founders_.push_back({NodeId(i), {"127.0.0.1", cluster::test::free_port()}});
    }
    for (const Peer& peer : founders_) start(peer.id);
    // Starts a writer, so that the test does not wait for an election timeout.
    while (!(*this)[1].start_writer().get()) {
    }
  }

  LogOptions options() const {
    LogOptions made;
    made.election_timeout = replog::test::election_timeout;
    made.heartbeat_interval = 50ms;
    made.request_timeout = 60s;
    return made;
  }
  LogOptions founder(NodeId id) const {
    LogOptions made = options();
    made.directory = directory(id);
    made.self = id;
    made.members = founders_;
    made.cluster = ClusterUid(7);
    return made;
  }
  void start(NodeId id) { open(id, founder(id)); }
  // Uses only the directory.
  void restart(NodeId id) {
    LogOptions made = options();
    made.directory = directory(id);
    open(id, made);
  }
  // Adds a member and starts it with its token.
  NodeId join(Log& at) {
    Endpoint endpoint{"127.0.0.1", cluster::test::free_port()};
    JoinToken token = get(at.add_member({.endpoint = endpoint}));
    LogOptions made = options();
    made.directory = directory(token.id);
    made.join = to_string(token);
    made.listen = endpoint;
    open(token.id, made);
    return token.id;
  }
  void stop(NodeId id) { logs_.erase(id); }
  Log& operator[](NodeId id) { return logs_.at(id); }
  Log& operator[](std::uint64_t id) { return logs_.at(NodeId(id)); }
  std::string directory(NodeId id) const { return folder_ / std::to_string(id.value()); }
  void open(NodeId id, LogOptions made) {
    auto log = Log::open(runtime_, std::move(made));
    if (!log) FAIL(log.error().message());
    logs_.emplace(id, *std::move(log));
  }

  // Repeats the promotion until it is accepted.
  void promote(Log& at, NodeId id) {
    CHECK(comes_true([&] {
      auto result = at.change_members({SetMemberRole{id}}).get();
      if (!result) REQUIRE(result.error().outcome == Outcome::not_applied);
      return result.has_value();
    }));
  }
  // Repeats the append until it succeeds, because the leader may just have been stopped.
  void append(Log& at, const std::string& text) {
    for (int i = 0; i < 100; ++i) {
      if (at.append(bytes(text)).get()) return;
    }
    FAIL("cannot append");
  }
  std::vector<std::string> entries(Log& log) {
    LogRange range = get(log.catch_up());
    std::vector<std::string> texts;
    for (const Entry& entry : get(log.read(range.first, range.end))) {
      texts.emplace_back(entry.data.view());
    }
    return texts;
  }

 private:
  Runtime runtime_ = Runtime::threads({.security = cluster::Insecure{}});
  TemporaryFolder folder_;
  std::vector<Peer> founders_;
  std::map<NodeId, Log> logs_;
};

std::vector<NodeId> ids_of(const Members& members) {
  std::vector<NodeId> ids;
  for (const MemberInfo& member : members.members) ids.push_back(member.id);
  return ids;
}

}  // namespace

TEST_CASE("a newcomer joins with its token, catches up, is promoted, and votes",
          "[replog][members]") {
  Group group;
  for (int i = 0; i < 20; ++i) get(group[1].append(Bytes("before " + std::to_string(i))));

  NodeId four = group.join(group[2]);
  CHECK(four == NodeId(4));
  CHECK(group.entries(group[four]).size() == 20);
  group.promote(group[1], four);

  // Three of four members are needed now.
  group.stop(two);
  group.append(group[1], "after");
  CHECK(group.entries(group[four]).back() == "after");
  CHECK(ids_of(group[four].members()) == std::vector<NodeId>{one, two, three, four});
}

TEST_CASE("a restarted member needs its directory only, also when the members have changed",
          "[replog][members]") {
  Group group;
  NodeId four = group.join(group[1]);
  get(group[1].change_members({RemoveMember{three}}));
  get(group[four].append(bytes("let in")));
  group.stop(four);
  group.stop(two);

  group.restart(four);
  group.restart(two);

  get(group[four].append(bytes("x")));
  CHECK(ids_of(group[two].members()) == std::vector<NodeId>{one, two, four});
}

TEST_CASE("a restored log uses no id of a member that was removed", "[replog][members]") {
  Group group;
  get(group[2].start_writer());
  get(group[2].change_members({RemoveMember{one}}));
  const std::string backup = group.directory(two) + ".backup";
  get(group[2].backup(backup));
  Runtime runtime = Runtime::threads({.security = Insecure{}});
  LogOptions options{.directory = group.directory(two) + "-restored",
                     .self = one,
                     .listen = {"127.0.0.1", cluster::test::free_port()}};
  CHECK_THAT(Log::restore(runtime, backup, options).error().context, Contains("was removed"));
  options.self = GENERATE(NodeId(), two);

  Log restored = Log::restore(runtime, backup, options).value();

  CHECK(restored.self() != one);
  const Endpoint other{"127.0.0.1", cluster::test::free_port()};
  CHECK(get(restored.add_member({.endpoint = other}, {.timeout = 60s})).id > three);
}

TEST_CASE("a member that was removed says so to its callers", "[replog][members]") {
  Group group;
  get(group[1].append(bytes("x")));

  get(group[1].change_members({RemoveMember{three}}));

  // The removed member learns it when the others no longer answer. Until then, they accept its
  // forwarded appends.
  Error error;
  REQUIRE(comes_true([&] {
    auto answer = group[3].append(bytes("y")).get();
    if (!answer) error = answer.error();
    // Excludes appends whose answer was lost with the leader.
    return !answer && error.outcome == Outcome::not_applied;
  }));
  CHECK(error.code == Errc::closed);
  CHECK_THAT(error.context, Contains("removed"));
  CHECK(ids_of(group[1].members()) == std::vector<NodeId>{one, two});
  group.append(group[2], "z");
}

TEST_CASE("a sole founder whose log has grown does not found it again", "[replog][members]") {
  Group group(1);
  group.join(group[1]);
  const std::string note = group.directory(one) + ".founded-0000000000000007-1";
  REQUIRE(comes_true([&] { return std::filesystem::exists(note); }));
  group.stop(one);
  std::filesystem::remove_all(group.directory(one));
  Runtime runtime = Runtime::threads({.security = Insecure{}});

  const auto again = GENERATE(false, true) ? Log::open(runtime, group.founder(one))
                                           : Log::found(runtime, group.founder(one));

  REQUIRE_FALSE(again);
  CHECK(again.error().code == Errc::already_exists);
  CHECK_THAT(again.error().context, Contains(note));
}

TEST_CASE("a founder with a new directory is refused and said to be another", "[replog][members]") {
  Group group;
  get(group[1].append(bytes("x")));
  group.stop(three);
  std::filesystem::remove_all(group.directory(three));

  group.start(three);

  group.append(group[1], "y");
  CHECK(group[3].range().end == Position(1));
  CHECK(group[3].members().members.empty());
}

TEST_CASE("changes that make no sense, or would lose the quorum, are refused with a reason",
          "[replog][members]") {
  Group group;
  Log& log = group[1];
  get(log.append(bytes("x")));
  auto why = [&](std::vector<MemberEdit> edits) {
    return error_of(log.change_members(std::move(edits))).context;
  };

  CHECK_THAT(why({}), Contains("nothing"));
  CHECK_THAT(why({RemoveMember{NodeId(9)}}), Contains("no member 9"));
  CHECK_THAT(why({AddMember{{"127.0.0.1", 1}, MemberRole::voter}}), Contains("learner"));
  CHECK_THAT(why({RemoveMember{one}, RemoveMember{two}, RemoveMember{three}}), Contains("last"));
  JoinToken token = get(log.add_member({.endpoint = {"127.0.0.1", 1}}));
  CHECK_THAT(why({AddMember{{"127.0.0.1", 1}}}), Contains("endpoint"));
  CHECK_THAT(why({SetMemberRole{token.id}}), Contains("not joined"));
  // Each id is used only once.
  get(log.change_members({RemoveMember{token.id}}));
  CHECK(get(log.add_member({.endpoint = {"127.0.0.1", 1}})).id == NodeId(5));
}

TEST_CASE("a member is replaced under load, and no append is lost", "[replog][members]") {
  Group group;
  get(group[1].append(bytes("first")));
  std::atomic<bool> is_over = false;
  std::size_t acknowledged = 1;
  std::thread load([&] {
    while (!is_over) {
      if (group[1].append(bytes("load")).get()) ++acknowledged;
    }
  });

  NodeId four = group.join(group[2]);
  CHECK(comes_true([&] {  // The learner catches up meanwhile.
    return group[2].change_members({SetMemberRole{four}, RemoveMember{three}}).get().has_value();
  }));
  is_over = true;
  load.join();

  CHECK(ids_of(group[1].members()) == std::vector<NodeId>{one, two, four});
  group.stop(three);
  group.stop(two);  // Members 1 and 4 are a majority.
  group.append(group[four], "last");
  CHECK(group.entries(group[four]).size() >= acknowledged + 1);
}

TEST_CASE("a leader removes itself, and another leads", "[replog][members]") {
  Group group;
  get(group[1].append(bytes("x")));
  NodeId leader = group[1].leadership().leader;
  REQUIRE(leader);
  NodeId other = leader == one ? two : one;

  get(group[other].change_members({RemoveMember{leader}}));

  group.append(group[other], "y");
  CHECK(group[other].leadership().leader != leader);
  CHECK(group[other].members().members.size() == 2);
}

TEST_CASE("leadership is transferred to the member that is named", "[replog][members]") {
  Group group;
  get(group[1].append(bytes("x")));
  NodeId leader = group[1].leadership().leader;
  NodeId next = leader == three ? one : three;

  Leadership leadership = get(group[2].transfer_leadership(next));

  CHECK(leadership.leader == next);
  get(group[1].append(bytes("y")));
  Error error = error_of(group[1].transfer_leadership(NodeId(9)));
  CHECK(error.code == Errc::invalid_argument);
}

TEST_CASE("a log of one grows to three and can lose its first member", "[replog][members]") {
  Group group(1);
  get(group[1].append(bytes("x")));
  NodeId second = group.join(group[1]);
  group.promote(group[1], second);
  NodeId third = group.join(group[1]);
  group.promote(group[1], third);

  get(group[second].change_members({RemoveMember{one}}));
  group.stop(one);

  get(group[third].catch_up());  // Waits until there is a leader.
  get(group[third].append(bytes("y")));
  CHECK(group.entries(group[second]) == std::vector<std::string>{"x", "y"});
}

TEST_CASE("a removed witness gives neither a backup nor a new cluster, but a removed voter does",
          "[replog][members]") {
  Group group(4);
  const NodeId four(4);
  get(group[1].change_members({SetMemberRole{three, MemberRole::witness}}));
  if (GENERATE(false, true)) get(group[1].append(bytes("x")));
  for (NodeId id : {three, four}) {
    get(group[id].catch_up());
    get(group[1].change_members({RemoveMember{id}}));
    REQUIRE(comes_true([&] { return group[id].members().since == group[1].members().since; }));
    const auto is_removal_stored = [&] {
      const auto found =
          replog::inspect_directory(group.directory(id), replog::InspectionDepth::quick);
      return found && !found->fatal && !found->recovered.configuration.has(id);
    };
    REQUIRE(comes_true(is_removal_stored));
    group.stop(id);

    cluster::test::SnapshotText backup;
    const auto head = replog::back_up_directory(group.directory(id), WallTime{}, backup);
    const auto forced = replog::force_new_cluster(group.directory(id), group.directory(id) + "-new",
                                                  ClusterUid(8), {"127.0.0.1", 1}, 5, 1u << 30);

    CHECK(head.has_value() == (id == four));
    CHECK(forced.has_value() == (id == four));
  }
}

TEST_CASE("what one survivor holds becomes a new cluster, which others may join",
          "[replog][members]") {
  Group group;
  for (int i = 0; i < 10; ++i) get(group[1].append(Bytes("x" + std::to_string(i))));
  get(group[1].catch_up());
  for (NodeId id : {one, two, three}) group.stop(id);
  LogOptions made = group.options();
  made.directory = group.directory(NodeId(99));
  made.listen = {"127.0.0.1", cluster::test::free_port()};

  auto forced = replog::force_new_cluster(group.directory(one), made.directory, ClusterUid(8),
                                          made.listen, 5, std::size_t{1} << 30);

  if (!forced) FAIL(forced.error().message());
  CHECK(forced->identity.cluster == ClusterUid(8));
  group.open(one, made);
  CHECK(group.entries(group[1]).size() == 10);
  CHECK(ids_of(group[1].members()) == std::vector<NodeId>{one});
  NodeId four = group.join(group[1]);
  group.promote(group[1], four);
  get(group[four].append(bytes("on")));
  CHECK(group.entries(group[1]).size() == 11);
}

TEST_CASE("a recovery in place can be interrupted at each stage, and keeps the other files",
          "[replog][members]") {
  // A directory in the place of a file makes the recovery fail there.
  const std::string former = "/former-log-0000000000000007-1";
  const std::string obstacle = GENERATE_COPY(
      former + "/000000000001.segment", former + "/identity.new", std::string("/identity.new"));
  Group group;
  get(group[1].append(bytes("x")));
  const std::string directory = group.directory(one);
  for (NodeId id : {one, two, three}) group.stop(id);
  for (const std::string& name :
       {obstacle, std::string("/agent"), std::string("/recovery.draft/identity")})
    std::filesystem::create_directories(directory + name);

  REQUIRE_FALSE(replog::force_new_cluster_in_place(directory, ClusterUid(8), 5));
  const auto refused = replog::Directory::open(directory, {}, StoreKind::journal);
  REQUIRE_FALSE(refused);
  CHECK_THAT(refused.error().context, Contains("cluster recover --in-place"));
  std::filesystem::remove(directory + obstacle);
  CHECK(replog::force_new_cluster_in_place(directory, ClusterUid(9), 6).value() ==
        directory + former);

  CHECK(replog::read_directory(directory).value().identity.cluster == ClusterUid(8));
  CHECK(std::filesystem::exists(directory + "/agent"));
  const auto kept =
      replog::inspect_directory(directory + former, replog::InspectionDepth::complete);
  CHECK(kept.value().recovered.configuration.all().size() == 3);
  group.restart(one);
  get(group[1].append(bytes("y")));
  CHECK(group.entries(group[1]) == std::vector<std::string>{"x", "y"});
}
