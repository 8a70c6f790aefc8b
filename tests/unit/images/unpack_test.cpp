// Tests that archives, also malicious ones, write only what and where they should.
#include <fcntl.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <sys/xattr.h>

#include <cstring>

#include "agentlib/container/ids.hpp"
#include "agentlib/container/remove_tree.hpp"
#include "agentlib/files/copy_layers.hpp"
#include "agentlib/files/disk_use.hpp"
#include "agentlib/files/file_attributes.hpp"
#include "agentlib/files/unpack.hpp"
#include "base/files/owned_file.hpp"
#include "tests/unit/images/archives.hpp"

using namespace image_test;

namespace {

namespace fs = std::filesystem;

Result<Unpacked> unpack_text(const std::string& text, const std::string& directory,
                             UnpackOptions options = {.bytes_max = 1 << 20}) {
  std::size_t at = 0;
  TarReader archive([&](char* to, std::size_t size) -> Result<std::size_t> {
    const std::size_t count = std::min({size, text.size() - at, std::size_t{700}});
    text.copy(to, count, at);
    at += count;
    return count;
  });
  return unpack(archive, directory, options);
}

// A directory for the archive's contents, beside a file that must not change.
struct Target {
  TestDirectory directory;
  std::string root = directory.path() + "/root";
  std::string outside = directory.path() + "/outside";
  Target() {
    fs::create_directory(root);
    fs::create_directory(outside);
    std::ofstream(outside + "/file") << "untouched";
  }
  bool is_outside_untouched() const {
    return contents_of(outside + "/file") == "untouched" &&
           std::distance(fs::directory_iterator(outside), fs::directory_iterator()) == 1 &&
           std::distance(fs::directory_iterator(directory.path()), fs::directory_iterator()) == 2;
  }
};

}  // namespace

TEST_CASE("an archive's files, links and modes are unpacked", "[images][unpack]") {
  Target target;
  const std::string long_name = std::string(150, 'n');
  const std::string record = "160 path=" + long_name + "\n";
  REQUIRE(record.size() == 160);
  std::string archive = tar_entry({.path = "./", .type = '5'}) +
                        tar_entry({.path = "a/b/file", .contents = "hello", .mode = 0755}) +
                        tar_entry({.path = "a/same", .type = '1', .link = "a/b/file"}) +
                        tar_entry({.path = "link", .type = '2', .link = "a/b"}) +
                        tar_entry({.path = "link/through", .contents = "x"}) +
                        tar_entry({.path = "x", .contents = record, .type = 'x'}) +
                        tar_entry({.path = "short", .contents = "long"});
  REQUIRE(unpack_text(archive, target.root));
  CHECK(contents_of(target.root + "/a/same") == "hello");
  CHECK((fs::status(target.root + "/a/b/file").permissions() & fs::perms::owner_exec) !=
        fs::perms::none);
  CHECK(contents_of(target.root + "/a/b/through") == "x");
  CHECK(contents_of(target.root + "/" + long_name) == "long");
}

TEST_CASE("no path and no link of an archive leads out of its directory", "[images][unpack]") {
  Target target;
  const std::string outside = target.outside;
  const std::string file = outside + "/file";
  auto [name, archive] = GENERATE_COPY(table<std::string, std::string>({
      {"parent", tar_of({{.path = "../outside/file", .contents = "evil"}})},
      {"hidden parent", tar_of({{.path = "a/../../outside/new", .contents = "evil"}})},
      {"parent itself", tar_of({{.path = "..", .type = '5'}})},
      {"absolute", tar_of({{.path = file, .contents = "evil"}})},
      {"through an absolute link", tar_of({{.path = "l", .type = '2', .link = outside},
                                           {.path = "l/file", .contents = "evil"}})},
      {"through a relative link", tar_of({{.path = "l", .type = '2', .link = "../outside"},
                                          {.path = "l/new", .contents = "evil"}})},
      {"over a link",
       tar_of({{.path = "l", .type = '2', .link = file}, {.path = "l", .contents = "evil"}})},
      {"a hard link",
       tar_of({{.path = "l", .type = '1', .link = file}, {.path = "l", .contents = "evil"}})},
      {"a hard link to a link", tar_of({{.path = "l", .type = '2', .link = "../outside/file"},
                                        {.path = "h", .type = '1', .link = "l"},
                                        {.path = "h", .contents = "evil"}})},
      {"a link that replaces a directory",
       tar_of({{.path = "d", .type = '5', .mode = 0755},
               {.path = "d/x", .type = '5', .mode = 0755},
               {.path = "d/x", .type = '2', .link = "../../outside"},
               {.path = "d/x/new", .contents = "evil"}})},
  }));
  INFO(name);
  static_cast<void>(unpack_text(archive, target.root));
  CHECK(target.is_outside_untouched());
}

TEST_CASE("a path with .. is refused by its name", "[images][unpack]") {
  Target target;
  auto unpacked = unpack_text(tar_of({{.path = "../x", .contents = "evil"}}), target.root);
  REQUIRE_FALSE(unpacked);
  CHECK(unpacked.error().code == Errc::invalid_argument);
  CHECK(unpacked.error().context.find("../x") != std::string::npos);
}

TEST_CASE("device files are left out, and set-id bits of downloads are dropped",
          "[images][unpack]") {
  Target target;
  REQUIRE(unpack_text(tar_of({{.path = "disk", .type = '4', .mode = 0666},
                              {.path = "null", .type = '3', .mode = 0666},
                              {.path = "su", .contents = "x", .mode = 04755}}),
                      target.root));
  CHECK_FALSE(fs::exists(target.root + "/disk"));
  CHECK_FALSE(fs::exists(target.root + "/null"));
  CHECK((fs::status(target.root + "/su").permissions() & fs::perms::set_uid) == fs::perms::none);
}

TEST_CASE("archives larger than the limit and damaged ones are refused", "[images][unpack]") {
  Target target;
  auto code_of = [&](const std::string& archive, UnpackOptions options = {.bytes_max = 10'000}) {
    auto unpacked = unpack_text(archive, target.root, options);
    return unpacked ? Errc::ok : unpacked.error().code;
  };
  CHECK(code_of(tar_of({{.path = "big", .contents = std::string(20'000, '0')}})) ==
        Errc::too_large);
  std::vector<TarFile> many;
  for (int i = 0; i < 10; ++i) many.push_back({.path = "empty" + std::to_string(i)});
  CHECK(code_of(tar_of(many), {.bytes_max = 1 << 20, .files_max = 9}) == Errc::too_large);
  CHECK(code_of(tar_of(many)) == Errc::ok);
  // The holes of a sparse file count too.
  const std::string pax = "29 GNU.sparse.realsize=99999\n";
  CHECK(code_of(tar_of({{.path = "x", .contents = pax, .type = 'x'}, {.path = "s"}})) ==
        Errc::too_large);
  CHECK(code_of(tar_entry({.path = "cut", .contents = "abc"}, 5'000)) == Errc::corrupt);
  std::string wrong = tar_of({{.path = "file", .contents = "abc"}});
  wrong[0] = 'g';
  CHECK(code_of(wrong) == Errc::corrupt);
}

TEST_CASE("layers hide and replace files of lower layers, also without overlayfs",
          "[images][unpack]") {
  Target target;
  const std::string lower = target.directory.path() + "/lower";
  const std::string upper = target.directory.path() + "/upper";
  fs::create_directory(lower);
  fs::create_directory(upper);
  const UnpackOptions layer{.bytes_max = 1 << 20, .layer_ids = image_ids()};
  REQUIRE(unpack_text(tar_of({{.path = "kept", .contents = "1"},
                              {.path = "gone", .contents = "1"},
                              {.path = "emptied/old", .contents = "1"},
                              {.path = "was_link", .type = '2', .link = "/etc"},
                              {.path = "twin", .type = '1', .link = "kept"}}),
                      lower, layer));
  REQUIRE(unpack_text(tar_of({{.path = ".wh.gone"},
                              {.path = "emptied/.wh..wh..opq"},
                              {.path = "emptied/new", .contents = "2"},
                              {.path = "was_link/file", .contents = "2"}}),
                      upper, layer));
  struct stat info {};
  REQUIRE(::lstat((upper + "/gone").c_str(), &info) == 0);
  CHECK(S_ISCHR(info.st_mode));
  CHECK(info.st_rdev == ::makedev(0, 0));

  const std::string copy = target.directory.path() + "/copy";
  REQUIRE(copy_layers({lower, upper}, copy, {}));
  CHECK(contents_of(copy + "/kept") == "1");
  CHECK(contents_of(copy + "/twin") == "1");
  CHECK_FALSE(fs::exists(copy + "/gone"));
  CHECK_FALSE(fs::exists(copy + "/emptied/old"));
  CHECK(contents_of(copy + "/emptied/new") == "2");
  CHECK(fs::is_directory(fs::symlink_status(copy + "/was_link")));
  CHECK_FALSE(fs::exists("/etc/file"));

  for (const char* evil : {".wh...", ".wh.", ".wh..", "a/.wh..."}) {
    INFO(evil);
    CHECK_FALSE(unpack_text(tar_of({{.path = evil}}), target.root, layer));
  }
  CHECK(target.outside.size() > 0);
  CHECK(contents_of(target.outside + "/file") == "untouched");
}

TEST_CASE("the files of a layer belong to the users of images", "[images][unpack]") {
  Target target;
  REQUIRE(unpack_text(tar_of({{.path = "d/file", .contents = "1"}}), target.root,
                      {.bytes_max = 1 << 20, .layer_ids = image_ids()}));
  for (const char* path : {"/d", "/d/file"}) {
    struct stat info {};
    REQUIRE(::stat((target.root + path).c_str(), &info) == 0);
    CHECK(info.st_uid == image_ids().outside);
  }
}

TEST_CASE("file capabilities of a layer hold for the root of images", "[images][unpack]") {
  if (::geteuid() != 0) {
    MARK_SKIPPED("only root may give files capabilities");
    return;
  }
  Target target;
  // cap_net_raw=ep, as `setcap` writes it.
  const std::string plain("\x01\0\0\x02\0\x20\0\0\0\0\0\0\0\0\0\0\0\0\0\0", 20);
  const std::string record = "57 SCHILY.xattr.security.capability=" + plain + "\n";
  const std::string archive = tar_of({{.path = "x", .contents = record, .type = 'x'},
                                      {.path = "ping", .contents = "x", .mode = 0755}});
  REQUIRE(record.size() == 57);
  REQUIRE(unpack_text(archive, target.root, {.bytes_max = 1 << 20, .layer_ids = image_ids()}));
  const std::string copy = target.directory.path() + "/copy";
  REQUIRE(copy_layers({target.root}, copy, {}));
  for (const std::string& file : {target.root + "/ping", copy + "/ping"}) {
    char value[100];
    const ssize_t size = ::getxattr(file.c_str(), "security.capability", value, sizeof value);
    if (size < 0 && errno == ENOTSUP) {
      MARK_SKIPPED("the file system here has no capabilities");
      return;
    }
    REQUIRE(size == 24);
    CHECK(std::string(value, 3) == plain.substr(0, 3));
    CHECK(std::string(value + 4, 16) == plain.substr(4));
    std::uint32_t root = 0;
    std::memcpy(&root, value + 20, sizeof root);
    CHECK(root == image_ids().outside);
  }
}

TEST_CASE("disk space is measured once for each file, at any depth", "[images][disk]") {
  Target target;
  std::ofstream(target.root + "/data") << std::string(1 << 20, 'x');
  const std::uint64_t one = disk_use(target.root);
  CHECK(one >= 1 << 20);
  fs::create_hard_link(target.root + "/data", target.root + "/same");
  fs::create_symlink(target.outside, target.root + "/link");
  CHECK(disk_use(target.root) < one + (1 << 19));
  // Deeper than any path can be.
  OwnedFile here(::open(target.root.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  const std::string name(200, 'd');
  for (int depth = 0; depth < 30; ++depth) {
    REQUIRE(::mkdirat(here.get(), name.c_str(), 0755) == 0);
    here = OwnedFile(::openat(here.get(), name.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  }
  OwnedFile deep(::openat(here.get(), "deep", O_WRONLY | O_CREAT | O_CLOEXEC, 0644));
  REQUIRE(write_whole(deep.get(), std::string(2 << 20, 'x')));
  CHECK(disk_use(target.root) >= 3 << 20);
  CHECK(remove_tree(target.root));
}

TEST_CASE("hard links to a device are left out with it", "[images][unpack]") {
  Target target;
  CHECK(unpack_text(tar_of({{.path = "a", .type = '4'},
                            {.path = "b", .type = '1', .link = "./a"},
                            {.path = "c", .type = '1', .link = "b"}}),
                    target.root));
  CHECK(fs::is_empty(target.root));
}

TEST_CASE("a layer and its copy have the attributes of users, but not of overlayfs",
          "[images][unpack]") {
  Target target;
  if (::setxattr(target.outside.c_str(), "user.a", "b", 1, 0) != 0) {
    MARK_SKIPPED("the file system has no attributes");
    return;
  }
  const TarFile header{
      .path = "x",
      .contents = "25 SCHILY.xattr.user.a=b\n40 SCHILY.xattr.user.overlay.redirect=b\n",
      .type = 'x'};
  const std::string layer = tar_of(
      {header, {.path = "d", .type = '5', .mode = 0755}, header, {.path = "d/f", .mode = 0444}});

  REQUIRE(unpack_text(layer, target.root, {.bytes_max = 1 << 20, .layer_ids = image_ids()}));
  REQUIRE(copy_layers({target.root}, target.outside + "/copy", {}));

  for (const std::string& root : {target.root, target.outside + "/copy"}) {
    for (const char* path : {"/d", "/d/f"})
      CHECK(portable_attributes(root + path) == FileAttributes{{"user.a", "b"}});
  }
}
