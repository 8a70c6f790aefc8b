#include <fcntl.h>
#include <sys/stat.h>
#include <sys/xattr.h>

#include <filesystem>
#include <fstream>

#include "agentlib/storage/staging.hpp"
#include "agentlib/volumes/operations/backup_store.hpp"
#include "agentlib/volumes/operations/operation_channel.hpp"
#include "agentlib/volumes/sync/tree_mirror.hpp"
#include "base/files/whole_file.hpp"
#include "support.hpp"
#include "tests/catch.hpp"

namespace agent_test {
namespace {

struct MirrorWorld {
  MirrorWorld() { std::filesystem::create_directory(from); }
  static Result<void> allow(std::uint64_t) { return {}; }
  struct stat copied(const std::string& name) const {
    struct stat info {};
    REQUIRE(::lstat((to + name).c_str(), &info) == 0);
    return info;
  }

  TestDirectory base;
  std::string from = base.path() + "/from";
  std::string to = base.path() + "/to";
  TreeMirror mirror{from, to};
};

TEST_CASE_METHOD(MirrorWorld, "a snapshot's last pass writes only changed blocks",
                 "[agentlib][backups]") {
  std::ofstream(from + "/table") << std::string(3 << 20, 'a');
  const auto time = std::filesystem::last_write_time(from + "/table");
  REQUIRE(mirror.update(allow));

  std::fstream(from + "/table").seekp(2'000'000) << 'b';
  std::filesystem::last_write_time(from + "/table", time);
  REQUIRE(mirror.finish(allow));

  CHECK(mirror.bytes_written() <= 4096);
  CHECK((read_file(to + "/table") == read_file(from + "/table")));
  CHECK(std::filesystem::last_write_time(to + "/table") == time);
}

TEST_CASE_METHOD(MirrorWorld, "a snapshot follows changes of types, links and holes",
                 "[agentlib][backups]") {
  namespace files = std::filesystem;
  for (const char* name : {"/a", "/gone", "/hole"}) std::ofstream(from + name) << "old";
  files::create_hard_link(from + "/a", from + "/b");
  files::create_directory(base.path() + "/outside");
  files::create_symlink(base.path() + "/outside", from + "/folder");
  files::create_directories(from + "/link/inner");
  REQUIRE(mirror.update(allow));

  for (const char* name : {"/b", "/gone", "/folder", "/link"}) files::remove_all(from + name);
  files::create_directory(from + "/folder");
  for (const char* name : {"/b", "/folder/file"}) std::ofstream(from + name) << "new";
  files::create_hard_link(from + "/a", from + "/c");
  files::create_symlink("a", from + "/link");
  files::resize_file(from + "/hole", 0);
  files::resize_file(from + "/hole", 4 << 20);
  std::ofstream(from + "/zeros") << std::string(1 << 20, '\0');
  const bool has_attributes = ::setxattr((from + "/b").c_str(), "user.unit", "kg", 2, 0) == 0;
  ::chmod((from + "/b").c_str(), 04550);
  REQUIRE(mirror.finish(allow));

  CHECK(read_file(to + "/a") == "old");
  CHECK(read_file(to + "/b") == "new");
  CHECK(read_file(to + "/folder/file") == "new");
  CHECK(files::is_empty(base.path() + "/outside"));
  CHECK(copied("/a").st_ino == copied("/c").st_ino);
  CHECK(files::read_symlink(to + "/link") == "a");
  CHECK_FALSE(files::exists(to + "/gone"));
  CHECK((read_file(to + "/hole") == std::string(4 << 20, '\0')));
  CHECK(copied("/hole").st_blocks < 100);
  CHECK(copied("/zeros").st_blocks >= 2048);
  CHECK((copied("/b").st_mode & 07777) == 04550);
  CHECK((::getxattr((to + "/b").c_str(), "user.unit", nullptr, 0) == 2) == has_attributes);
}

TEST_CASE("volumes switch together, wherever a crash interrupts that", "[agentlib][backups]") {
  const int steps = GENERATE(range(0, 6));
  const TestDirectory agent;
  const std::string volumes = agent.path() + "/volumes";
  std::filesystem::create_directory(volumes);
  std::string staging = create_staging(volumes).value();
  for (const char* name : {"/data", "/wal"}) {
    for (const std::string& parent : {volumes, staging}) {
      std::filesystem::create_directory(parent + name);
      std::ofstream(parent + name + "/v") << (parent == volumes ? "present" : "restored");
    }
  }
  if (steps > 0) staging = commit_switch(volumes, staging).value();
  if (steps > 1) std::filesystem::rename(volumes + "/data", volumes + "/data.replaced-1");
  if (steps > 2) std::filesystem::rename(staging + "/data", volumes + "/data");
  if (steps > 3) std::filesystem::rename(volumes + "/wal", volumes + "/wal.replaced-1");
  if (steps > 4) std::filesystem::rename(staging + "/wal", volumes + "/wal");
  const auto holds = std::make_shared<VolumeHolds>();

  if (steps == 3) {
    std::ofstream(volumes + "/wal,identity") << "damaged";
    const auto blocked = recover_volume_operations(agent.path(), *holds, Logger());
    CHECK(holds->has("wal"));
    std::filesystem::remove(volumes + "/wal,identity");
  }
  CHECK(recover_volume_operations(agent.path(), *holds, Logger()).empty());

  CHECK(read_file(volumes + "/data/v") == (steps == 0 ? "present" : "restored"));
  CHECK(read_file(volumes + "/wal/v") == read_file(volumes + "/data/v"));
  int kept = 0;
  for (const auto& entry : std::filesystem::directory_iterator(volumes)) {
    if (read_file(entry.path() / "v") == "present") kept += 1;
  }
  CHECK(kept == 2);
}

TEST_CASE("a failed switch completes when its obstacle is gone", "[agentlib][backups]") {
  const TestDirectory agent;
  const std::string volumes = agent.path() + "/volumes";
  std::filesystem::create_directory(volumes);
  const std::string staging = create_staging(volumes).value();
  std::filesystem::create_directory(staging + "/data");
  std::ofstream(staging + "/data/v") << "restored";
  const std::string committed = commit_switch(volumes, staging).value();
  if (GENERATE(false, true)) {  // Only the identity is left.
    std::filesystem::rename(committed + "/data", volumes + "/data");
    std::ofstream(committed + "/data,identity") << "{}";
  }
  std::filesystem::create_directory(volumes + "/data,identity");
  const auto holds = std::make_shared<VolumeHolds>();
  const auto blocked = recover_volume_operations(agent.path(), *holds, Logger());
  CHECK(holds->has("data"));

  std::filesystem::remove(volumes + "/data,identity");
  holds->wait("data", {});

  CHECK(read_file(volumes + "/data/v") == "restored");
  CHECK_FALSE(std::filesystem::exists(committed));
}

TEST_CASE("an operation outlives its client only after the commit", "[agentlib][backups]") {
  const auto allowed = GENERATE(wire::VolumePhase::captured, wire::VolumePhase::finished);
  OperationChannel channel([] {});
  channel.report(wire::VolumePhase::prepared);
  CHECK_FALSE(channel.serve({.step = wire::VolumeStep::advance, .phase = allowed}).has_value());

  channel.cancel();

  CHECK(channel.reach(wire::VolumePhase::captured).has_value() ==
        (allowed == wire::VolumePhase::finished));
}

struct HolderWorld {
  using Numbers = std::vector<std::uint64_t>;

  HolderWorld() {
    for (const std::uint64_t number : Numbers{10, 11, 12, 13, 14}) REQUIRE(add(number));
  }
  Result<void> add(std::uint64_t number) const {
    REQUIRE(store.open_draft(MirrorWorld::allow));
    std::filesystem::create_directory(store.draft());
    return store.commit_draft({number, 100 + number}, {.id = "1", .role = "shop"});
  }
  HeldBackups held() const { return list_held_backups(base.path(), {})["data/1"]; }
  Numbers numbers() const {
    Numbers all;
    for (const HeldBackups::One& one : held().backups) all.push_back(one.number);
    return all;
  }

  TestDirectory base;
  VolumeBackupStore store{base.path(), "data", "1"};
};

TEST_CASE_METHOD(HolderWorld, "a holder lists its backups, and loses only those that are named",
                 "[agentlib][backups]") {
  CHECK_FALSE(add(12));
  REQUIRE(store.remove({0, 13, 99}));

  CHECK(numbers() == Numbers{10, 11, 12, 14});
  CHECK(held().backups.back().bytes == 114);
  CHECK((held().identity.role == "shop" && !held().has_only_id));

  std::filesystem::remove_all(base.path() + "/backups,/notes,");  // An earlier version has none.
  std::ofstream(store.path_of(14) + "/table") << "rows";

  CHECK((held().has_only_id && held().backups.front().bytes == 0 &&
         held().backups.back().bytes == 1));
}

TEST_CASE_METHOD(HolderWorld, "a holder forgets a volume with its last backup",
                 "[agentlib][backups]") {
  REQUIRE(store.remove({10, 11, 12, 13, 14}));

  CHECK(list_held_backups(base.path(), {}).empty());
}

}  // namespace
}  // namespace agent_test
