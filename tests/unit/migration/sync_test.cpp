// Copies directories with `SyncSender` and `SyncReceiver`.
#include <fcntl.h>
#include <sys/xattr.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <map>
#include <optional>

#include "agentlib/volumes/sync/sync_receiver.hpp"
#include "agentlib/volumes/sync/sync_sender.hpp"
#include "base/files/whole_file.hpp"
#include "base/random.hpp"
#include "tests/catch.hpp"

namespace cluster::agentlib {
namespace {

namespace fs = std::filesystem;

struct SyncedFolders {
  SyncedFolders() {
    REQUIRE(::mkdtemp(base.data()) != nullptr);
    fs::create_directory(base + "/from");
    connect();
  }
  ~SyncedFolders() { remove_mirrored(base); }

  void connect() {
    receiver.emplace(base + "/to", 0, [](std::uint64_t) { return Result<void>(); });
    sender.emplace(base + "/from", changes, [] { return Result<void>(); });
    SyncWriter list([this](const Bytes& message) { return sender->learn(message.view()); });
    REQUIRE(receiver->list(list).has_value());
  }
  std::uint64_t pass(bool is_last) {
    const auto done = sender->pass(is_last);
    REQUIRE((done ? "" : done.error().context) == "");
    return sender->changed_bytes();
  }
  void write(const std::string& name, std::uint64_t offset, const std::string& data) const {
    std::ofstream(base + "/from/" + name, std::ios::app).flush();
    std::fstream(base + "/from/" + name).seekp(static_cast<std::streamoff>(offset)) << data;
  }
  std::map<std::string, std::size_t> tree(const std::string& side) const {
    std::map<std::string, std::size_t> all;
    for (const auto& entry : fs::recursive_directory_iterator(base + side)) {
      struct stat info {};
      ::lstat(entry.path().c_str(), &info);
      std::string facts = encode_metadata(info, {}) + std::to_string(info.st_nlink);
      if (S_ISREG(info.st_mode)) facts += read_file(entry.path()).value();
      if (S_ISLNK(info.st_mode)) facts += fs::read_symlink(entry.path());
      all[entry.path().lexically_relative(base + side)] = std::hash<std::string>()(facts);
    }
    return all;
  }

  std::string base = fs::temp_directory_path() / "cluster-sync-XXXXXX";
  std::optional<SyncReceiver> receiver;
  SyncWriter changes{[this](const Bytes& message) { return receiver->apply(message.view()); }};
  std::optional<SyncSender> sender;
};

void change_randomly(const SyncedFolders& folders, Random& random) {
  const std::vector<std::string> names{"a", "b", "c", "a/a", "a/b", "a.b", "b/a"};
  const std::string& name = names[random.below(names.size())];
  const std::string path = folders.base + "/from/" + name;
  const std::string other = folders.base + "/from/" + names[random.below(names.size())];
  const std::uint64_t size = random.below(random.chance(1, 4) ? 3'000'000 : 30'000);
  std::error_code ignored;
  switch (random.below(10)) {
    case 0: fs::remove_all(path, ignored); break;
    case 1: fs::create_directory(path, ignored); break;
    case 2: fs::rename(other, path, ignored); break;
    case 3: fs::create_symlink("no/where", path, ignored); break;
    case 4: fs::resize_file(path, size, ignored); break;
    case 5:
      if (fs::is_regular_file(other, ignored)) fs::create_hard_link(other, path, ignored);
      break;
    default:
      folders.write(name, size,
                    std::string(random.below(20'000), static_cast<char>(random.below(3))));
  }
}

TEST_CASE("after any changes and interruptions the last pass leaves an equal copy",
          "[migration][sync]") {
  const auto seed = GENERATE(range(1u, 16u));
  CAPTURE(seed);
  Random random(seed);
  SyncedFolders folders;
  for (int pass = 0; pass < 12; ++pass) {
    for (int i = 0; i < 8; ++i) change_randomly(folders, random);
    if (random.chance(1, 4)) folders.connect();
    folders.pass(pass > 0);
    if (pass > 0) REQUIRE(folders.tree("/from") == folders.tree("/to"));
  }
}

TEST_CASE("a pass sends only changed blocks, also after a rename or an interruption",
          "[migration][sync]") {
  SyncedFolders folders;
  folders.write("table", 0, std::string(3 << 20, 't'));
  folders.write("log", 0, std::string(1 << 20, 'l'));
  folders.write("sparse", 1ull << 36, "end");
  CHECK(folders.pass(false) == (4 << 20) + 3);
  folders.connect();
  CHECK(folders.pass(false) == 0);

  folders.write("table", 2'000'000, "new");
  fs::rename(folders.base + "/from/log", folders.base + "/from/recycled");

  CHECK(folders.pass(true) == sync_block_size_min);
}

TEST_CASE("the last pass finds the changes in every part of a large file", "[migration][sync]") {
  const std::uint64_t chunks = GENERATE(64u, 70u);
  SyncedFolders folders;
  for (std::uint64_t i = 0; i < chunks; ++i) folders.write("table", i * sync_chunk_size, "old");
  folders.pass(false);
  for (std::uint64_t i = 0; i < chunks; ++i) folders.write("table", i * sync_chunk_size, "new");

  CHECK(folders.pass(true) == (chunks - 1) * sync_block_size_min + 3);

  CHECK(folders.tree("/from") == folders.tree("/to"));
}

TEST_CASE("a file that can no longer be cloned keeps none of its cloned blocks",
          "[migration][sync]") {
  // Stands in for a file system with reflinks.
  struct CloningSink final : SyncSink, SyncedFolders {
    Result<void> add(const SyncRecord& record) override { return receiver->apply_record(record); }
    Result<void> finish() override { return {}; }
    Result<bool> clone(const SyncRecord&, int) override {
      return clones && fs::copy_file(base + "/from/table", base + "/to/table",
                                     fs::copy_options::overwrite_existing);
    }
    bool clones = false;
  } sink;
  sink.sender.emplace(sink.base + "/from", sink, [] { return Result<void>(); });
  SyncWriter list([&](const Bytes& message) { return sink.sender->learn(message.view()); });
  REQUIRE(sink.receiver->list(list).has_value());

  for (const char fill : {'a', 'b', 'a', 'b', '\0'}) {
    sink.clones = fill == 'b';
    sink.write("table", 0, std::string(20'000, fill));

    CHECK(sink.pass(true) == (fill == 'a' ? 20'000 : 0));
    CHECK(sink.tree("/from") == sink.tree("/to"));
  }
}

TEST_CASE("a hole that is punched between passes is one in the copy", "[migration][sync]") {
  SyncedFolders folders;
  folders.write("table", 0, std::string(4 << 20, 'x'));
  folders.pass(false);
  const OwnedFile file(::open((folders.base + "/from/table").c_str(), O_WRONLY));
  REQUIRE(::fallocate(file.get(), FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, 0, 3 << 20) == 0);

  folders.pass(true);

  const OwnedFile copy(::open((folders.base + "/to/table").c_str(), O_RDONLY));
  CHECK(end_of_hole(copy.get(), 0, 4 << 20) == 3 << 20);
}

TEST_CASE("a copy has the set-id bits, capabilities and attributes of its files",
          "[migration][sync]") {
  SyncedFolders folders;
  folders.write("tool", 0, "x");
  folders.pass(false);
  const std::string path = folders.base + "/from/tool";
  REQUIRE(::chmod(path.c_str(), 04700) == 0);
  // Only root sets these two.
  const std::uint32_t capabilities[5] = {0x02000001, 1 << 10};
  const bool has_capabilities =
      ::setxattr(path.c_str(), "security.capability", capabilities, sizeof capabilities, 0) == 0;
  const bool has_note = ::setxattr(path.c_str(), "trusted.note", "x", 1, 0) == 0;

  folders.pass(true);

  const std::string copy = folders.base + "/to/tool";
  CHECK((::getxattr(copy.c_str(), "security.capability", nullptr, 0) > 0) == has_capabilities);
  CHECK((::getxattr(copy.c_str(), "trusted.note", nullptr, 0) > 0) == has_note);
  CHECK(folders.sender->losses() == "");
  CHECK(std::filesystem::status(folders.base + "/to/tool").permissions() ==
        std::filesystem::perms(04700));
}

TEST_CASE("a receiver refuses paths that leave its directory", "[migration][sync]") {
  SyncedFolders folders;
  const auto takes = [&](const SyncRecord& record) {
    return folders.changes.add(record) && folders.changes.finish();
  };
  REQUIRE(takes({.kind = SyncKind::symlink, .path = "/up", .data = "../from"}));
  REQUIRE(takes({.kind = SyncKind::symlink, .path = "/new", .data = "../from/new"}));

  for (const char* path : {"/../from/x", "/up/x", "/new", "x", "", "/.."})
    CHECK_FALSE(takes({.kind = SyncKind::file, .path = path}));

  CHECK(folders.tree("/from").empty());
}

}  // namespace
}  // namespace cluster::agentlib
