// Tests the removal, backup, restore and recovery of hosted logs.
#include <filesystem>

#include "tests/unit/shards/simulated_hosts.hpp"

using namespace cluster;
using namespace cluster::shard_test;

namespace {

Errc restore_on(SimulatedHosts& hosts, std::size_t id, const std::string& path, LogId as = shard) {
  return hosts.open_with(id, as, {}, [&](LogHost& host, LogOptions options) {
    return host.restore_log(as, path, std::move(options));
  });
}

Errc recover_on(SimulatedHosts& hosts, std::size_t id) {
  return hosts.open_with(id, shard, {}, [](LogHost& host, LogOptions options) {
    return host.recover_log(shard, std::move(options));
  });
}

}  // namespace

TEST_CASE("a removed log stays removed, and its id can be founded again", "[shards]") {
  SimulatedHosts hosts(GENERATE(Content::machine, Content::disk));
  hosts.found({1, 4, 5});
  hosts.write(1, "old");
  must(hosts.sim().wait(hosts.log(1).take_snapshot()));

  hosts.remove(1);
  hosts.sim().restart(0);
  CHECK(hosts.host(1).logs().empty());
  CHECK(hosts.host(1).remove_log(shard));
  CHECK(hosts.open(1, {}) == Errc::invalid_argument);
  hosts.found({1, 2});
  hosts.sim().run_for(5s);
  hosts.write(1, "new");
  hosts.write(4, "still old");
  hosts.sim().restart(0);

  CHECK(hosts.text(1) == "new\n");
  CHECK(hosts.text(5) == "old\nstill old\n");
}

TEST_CASE("a new replica refuses the state on disk of a removed one", "[shards]") {
  SimulatedHosts hosts(Content::disk);
  hosts.found({1});
  hosts.write(1, "old");
  hosts.close(1);

  REQUIRE(hosts.host(1).remove_log(shard));

  CHECK(hosts.open(1, {.members = {{NodeId(1), hosts.endpoint(1)}}}) == Errc::invalid_argument);
}

TEST_CASE("a backup restores a log that grows again, under any id", "[shards]") {
  const Content content =
      GENERATE(Content::entries, Content::machine, Content::memory, Content::disk);
  CAPTURE(content);
  const replog::test::TemporaryFolder folder;
  SimulatedHosts hosts(content);
  hosts.found({1, 2, 3});
  for (char letter : {'a', 'b', 'c'}) hosts.write(1, std::string(600'000, letter));
  const std::string saved = hosts.text(1);

  must(hosts.sim().wait(hosts.log(2).backup(folder / "backup")));
  hosts.write(1, "later");
  REQUIRE(restore_on(hosts, 1, folder / "backup", LogId(18)) == Errc::ok);
  REQUIRE(restore_on(hosts, 4, folder / "backup") == Errc::ok);
  hosts.sim().restart(3);
  hosts.write(4, "restored");
  hosts.join(4, 5);
  must(hosts.invite(4, 3));  // That host still runs a replica of the original.
  hosts.sim().run_for(5s);

  CHECK((hosts.text(1, LogId(18)) == saved));
  CHECK((hosts.text(5) == saved + "restored\n"));
  CHECK((hosts.text(3) == saved + "later\n"));
}

TEST_CASE("a failed backup or restore leaves nothing", "[shards]") {
  const replog::test::TemporaryFolder folder;
  const std::string path = folder / "backup";
  SimulatedHosts hosts(Content::entries);
  hosts.found({1, 2});
  hosts.write(1, "a");
  must(hosts.sim().wait(hosts.log(1).backup(path)));

  CHECK(code_of(hosts.sim().wait(hosts.log(1).backup(path))) == Errc::already_exists);
  CHECK(restore_on(hosts, 2, path) == Errc::already_exists);
  CHECK_FALSE(hosts.sim().wait(hosts.log(1).backup(folder / "without quorum")));
  auto interrupted = hosts.log(1).backup(folder / "closed");
  hosts.close(1);
  const auto interrupted_result = code_of(hosts.sim().wait(std::move(interrupted)));
  CHECK(interrupted_result == Errc::closed);
  CHECK(std::distance(std::filesystem::directory_iterator(folder / ""), {}) == 1);

  std::filesystem::resize_file(path, std::filesystem::file_size(path) - 1);
  CHECK(restore_on(hosts, 3, path) == Errc::corrupt);
  CHECK(hosts.host(3).logs().empty());
  CHECK(recover_on(hosts, 3) == Errc::not_found);
}

TEST_CASE("a recovered log keeps its entries and does not mix with its old members", "[shards]") {
  const Content content =
      GENERATE(Content::entries, Content::machine, Content::memory, Content::disk);
  CAPTURE(content);
  SimulatedHosts hosts(content);
  hosts.found({1, 2, 3});
  hosts.write(1, "a");
  hosts.sim().run_for(1s);

  REQUIRE(recover_on(hosts, 3) == Errc::ok);
  hosts.write(3, "new");
  hosts.write(1, "old");
  must(hosts.invite(3, 2));
  hosts.sim().restart(2);
  hosts.sim().run_for(5s);
  CHECK(hosts.text(2) == "a\nold\n");
  hosts.remove(2);
  hosts.join(3, 2);

  CHECK(hosts.text(2) == "a\nnew\n");
  CHECK(hosts.text(3) == "a\nnew\n");
}

TEST_CASE("a recovery keeps what only the state on disk has", "[shards]") {
  SimulatedHosts hosts(Content::disk);
  hosts.found({1, 2, 3});
  hosts.write(3, "a");
  hosts.sim().disk(2).lose_unsynced();
  hosts.sim().disk(2).stall(1s);
  for (ByteView line : {"b", "c", "d"}) hosts.write(3, line);
  for (std::size_t i = 0; i < 3; ++i) hosts.sim().crash(i);
  hosts.sim().restart(2);

  REQUIRE(recover_on(hosts, 3) == Errc::ok);
  hosts.write(3, "e");
  hosts.join(3, 4);

  CHECK(hosts.text(4) == "a\nb\nc\nd\ne\n");
}

TEST_CASE("a log is not recovered from a witness that was removed", "[shards]") {
  SimulatedHosts hosts(Content::entries, {.nodes = 3});
  hosts.found({1, 2, 3});
  hosts.write(1, "a");
  must(hosts.sim().wait(
      hosts.log(1).change_members({SetMemberRole{NodeId(3), MemberRole::witness}})));
  hosts.write(1, "b");
  hosts.sim().run_for(5s);
  must(hosts.sim().wait(hosts.log(1).change_members({RemoveMember{NodeId(3)}})));
  hosts.sim().run_for(5s);
  hosts.close(3);

  CHECK(code_of(hosts.host(3).recover_log(shard, {})) == Errc::invalid_argument);
}
