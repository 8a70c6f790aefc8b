// Tests downloads from a web server on loopback and from this machine.
#include <sys/stat.h>

#include "agentlib/preparation/downloads.hpp"
#include "tests/unit/images/web_server.hpp"

using namespace image_test;

namespace {

namespace fs = std::filesystem;

constexpr std::uint64_t no_limit = 1 << 30;

struct DownloadWorld {
  TestDirectory directory;
  std::string sandbox = directory.path() + "/sandbox";
  DownloadOptions options{.directory = directory.path() + "/downloads"};
  DownloadWorld() { fs::create_directory(sandbox); }
  std::string file(const std::string& name) const { return contents_of(sandbox + "/" + name); }
  std::string cached() const { return options.directory + "/files"; }
};

}  // namespace

TEST_CASE("SHA-256 gives the standard's example values", "[images][download]") {
  CHECK(sha256_hex("") == "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855");
  CHECK(sha256_hex("abc") == "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad");
  const std::string million(1'000'000, 'a');
  Sha256 sum;
  for (std::size_t at = 0; at < million.size(); at += 997) sum.add(million.substr(at, 997));
  CHECK(sum.hex() == "cdc76e5c9914fb9281a1c7e284d73e67f1809a48a497200e046d39ccc7112cd0");
}

TEST_CASE("a download gets its name from its URL and is sent once while it is current",
          "[images][download]") {
  std::string version = "1";
  WebServer server([&](const WebRequest& request) -> WebResponse {
    const std::string etag = "\"v" + version + "\"";
    if (request.headers.find("if-none-match: " + etag) != std::string::npos) return {.status = 304};
    if (request.path == "/moved") {
      return {.status = 302, .headers = "Location: /files/data.txt\r\n"};
    }
    return {.body = "version " + version, .headers = "ETag: " + etag + "\r\n"};
  });
  DownloadWorld world;
  Downloads downloads(world.options);
  const Download plain{.url = server.url("/files/data.txt?x=1#y")};
  REQUIRE(downloads.put(plain, world.sandbox, no_limit, {}));
  CHECK(world.file("data.txt") == "version 1");
  REQUIRE(downloads.put(plain, world.sandbox, no_limit, {}));
  CHECK(downloads.transfers() == 1);
  version = "2";
  REQUIRE(downloads.put({.url = plain.url, .path = "sub/run", .executable = true}, world.sandbox,
                        no_limit, {}));
  CHECK(world.file("sub/run") == "version 2");
  CHECK((fs::status(world.sandbox + "/sub/run").permissions() & fs::perms::owner_exec) !=
        fs::perms::none);
  CHECK(downloads.transfers() == 2);
  REQUIRE(downloads.put({.url = server.url("/moved")}, world.sandbox, no_limit, {}));
  CHECK(world.file("moved") == "version 2");

  downloads.clean(std::chrono::system_clock::now() + world.options.age_max + 1h, {});
  CHECK(fs::is_empty(world.cached()));
}

TEST_CASE("an archive and its contents need one request", "[images][download]") {
  const std::string archive = tar_of({{.path = "d/file", .contents = "1"}});
  WebServer server([&](const WebRequest&) { return WebResponse{.body = archive}; });
  DownloadWorld world;
  Downloads downloads(world.options);
  const std::string url = server.url("/a.tar");
  REQUIRE(downloads.put_all(
      {{.url = url, .cache = false}, {.url = url, .extract = true, .cache = false}}, world.sandbox,
      no_limit, {}));
  CHECK(world.file("a.tar") == archive);
  CHECK(world.file("d/file") == "1");
  CHECK(downloads.transfers() == 1);
}

TEST_CASE("what an earlier agent has half downloaded is removed by the first cleaning",
          "[images][download]") {
  DownloadWorld world;
  fs::create_directories(world.options.directory + "/partial");
  std::ofstream(world.options.directory + "/partial/1") << "half";
  Downloads downloads(world.options);
  CHECK(fs::is_empty(world.options.directory + "/partial"));
  downloads.clean(std::chrono::system_clock::now(), {});
  for (const auto& entry : fs::recursive_directory_iterator(world.options.directory)) {
    CHECK(entry.is_directory());
  }
}

TEST_CASE("a wrong checksum, a missing file and a broken server are told apart",
          "[images][download]") {
  WebServer server([](const WebRequest& request) -> WebResponse {
    if (request.path == "/missing") return {.status = 404};
    if (request.path == "/broken") return {.status = 500};
    return {.body = "abc"};
  });
  DownloadWorld world;
  world.options.bytes_max = 1000;
  Downloads downloads(world.options);
  auto code_of = [&](const Download& download) {
    auto put = downloads.put(download, world.sandbox, no_limit, {});
    if (!put) CHECK(put.error().context.find("cannot download " + download.url) == 0);
    return put ? Errc::ok : put.error().code;
  };
  const std::string right = "BA7816BF8F01CFEA414140DE5DAE2223B00361A396177A9CB410FF61F20015AD";
  CHECK(code_of({.url = server.url("/a"), .sha256 = right}) == Errc::ok);
  CHECK(code_of({.url = server.url("/b"), .sha256 = std::string(64, '0')}) == Errc::corrupt);
  CHECK_FALSE(fs::exists(world.sandbox + "/b"));
  CHECK(code_of({.url = server.url("/missing")}) == Errc::not_found);
  CHECK(code_of({.url = server.url("/broken")}) == Errc::unreachable);
  CHECK(code_of({.url = "gopher://" + server.host() + "/y"}) == Errc::invalid_argument);
  CHECK(code_of({.url = server.url("/")}) == Errc::invalid_argument);
  CHECK(code_of({.url = server.url("/a"), .path = "../up"}) == Errc::invalid_argument);
  CHECK(code_of({.url = server.url("/a"), .path = "/"}) == Errc::invalid_argument);
}

TEST_CASE("downloads larger than the limit are refused", "[images][download]") {
  WebServer server([](const WebRequest&) { return WebResponse{.body = std::string(5000, 'x')}; });
  DownloadWorld world;
  world.options.bytes_max = 1000;
  Downloads downloads(world.options);
  auto put = downloads.put({.url = server.url("/big")}, world.sandbox, no_limit, {});
  REQUIRE_FALSE(put);
  CHECK(put.error().code == Errc::too_large);
}

TEST_CASE("archives are unpacked, and a later download follows none of their links outside",
          "[images][download]") {
  DownloadWorld world;
  const std::string outside = world.directory.path() + "/outside";
  fs::create_directory(outside);
  ::chmod(world.directory.path().c_str(), 0755);
  auto pack = [&](const std::string& name, const std::string& data) {
    std::ofstream(world.directory.path() + "/" + name, std::ios::binary) << data;
    return "file://" + world.directory.path() + "/" + name;
  };
  Downloads downloads(world.options);
  const std::string archive =
      pack("a.tgz", gzip(tar_of({{.path = "d/file", .contents = "1"},
                                 {.path = "out", .type = '2', .link = outside}})));
  REQUIRE(downloads.put({.url = archive, .extract = true}, world.sandbox, no_limit, {}));
  REQUIRE(downloads.put({.url = archive, .path = "below", .extract = true}, world.sandbox, no_limit,
                        {}));
  CHECK(world.file("d/file") == "1");
  CHECK(world.file("below/d/file") == "1");
  CHECK_FALSE(fs::exists(world.sandbox + "/a.tgz"));
  REQUIRE(downloads.put({.url = archive, .path = "kept", .extract = true, .keep_archive = true},
                        world.sandbox, no_limit, {}));
  CHECK(world.file("kept/d/file") == "1");
  CHECK(world.file("kept/a.tgz") == contents_of(world.directory.path() + "/a.tgz"));
  static_cast<void>(
      downloads.put({.url = pack("b", "evil"), .path = "out/b"}, world.sandbox, no_limit, {}));
  CHECK(fs::is_empty(outside));
  auto bomb = downloads.put({.url = archive, .extract = true}, world.sandbox, 100, {});
  REQUIRE_FALSE(bomb);
  CHECK(bomb.error().code == Errc::too_large);
}

TEST_CASE("a compressed file that is no archive is unpacked, too", "[images][download]") {
  DownloadWorld world;
  ::chmod(world.directory.path().c_str(), 0755);
  const auto pack = [&](const char* name, const std::string& data) {
    std::ofstream(world.directory.path() + "/" + name, std::ios::binary) << gzip(data);
    return "file://" + world.directory.path() + "/" + name;
  };
  Downloads downloads(world.options);
  const std::string words = pack("words.gz", "one two");
  REQUIRE(downloads.put({.url = words, .extract = true}, world.sandbox, no_limit, {}));
  CHECK(world.file("words") == "one two");
  CHECK(!fs::exists(world.sandbox + "/words.gz"));
  REQUIRE(downloads.put({.url = words, .path = "in", .extract = true, .keep_archive = true},
                        world.sandbox, no_limit, {}));
  CHECK(world.file("in/words") == "one two");
  CHECK(fs::exists(world.sandbox + "/in/words.gz"));
  REQUIRE(downloads.put({.url = words, .path = "run", .extract = true, .executable = true},
                        world.sandbox, no_limit, {}));
  CHECK((fs::status(world.sandbox + "/run/words").permissions() & fs::perms::owner_exec) !=
        fs::perms::none);
  auto bomb = downloads.put({.url = words, .extract = true}, world.sandbox, 3, {});
  REQUIRE_FALSE(bomb);
  CHECK(bomb.error().code == Errc::too_large);
  const std::string archive = pack("archive.gz", tar_of({{.path = "d/file", .contents = "1"}}));
  REQUIRE(downloads.put({.url = archive, .extract = true}, world.sandbox, no_limit, {}));
  CHECK(world.file("d/file") == "1");
}

TEST_CASE("zip archives are unpacked", "[images][download]") {
  if (std::system("command -v bsdtar >/dev/null") != 0) {
    MARK_SKIPPED("bsdtar is not installed");
    return;
  }
  DownloadWorld world;
  ::chmod(world.directory.path().c_str(), 0755);
  REQUIRE(std::system(("cd " + world.directory.path() +
                       " && echo hi >run && chmod 755 run && "
                       "bsdtar -c -f a.zip --format zip run")
                          .c_str()) == 0);
  Downloads downloads(world.options);
  REQUIRE(downloads.put({.url = world.directory.path() + "/a.zip", .extract = true}, world.sandbox,
                        no_limit, {}));
  CHECK(world.file("run") == "hi\n");
  CHECK((fs::status(world.sandbox + "/run").permissions() & fs::perms::owner_exec) !=
        fs::perms::none);
}

TEST_CASE("a task gets only files of the machine that everybody or the operator allows",
          "[images][download]") {
  DownloadWorld world;
  const std::string place = world.directory.path() + "/place";
  fs::create_directory(place);
  std::ofstream(place + "/open") << "open";
  std::ofstream(place + "/secret") << "secret";
  ::chmod(world.directory.path().c_str(), 0755);
  ::chmod((place + "/secret").c_str(), 0600);
  fs::create_symlink(place + "/secret", place + "/link");
  auto code_of = [&](const std::string& name, const std::vector<std::string>& allowed) {
    world.options.host_paths = allowed;
    auto put =
        Downloads(world.options).put({.url = place + "/" + name}, world.sandbox, no_limit, {});
    return put ? Errc::ok : put.error().code;
  };
  CHECK(code_of("open", {}) == Errc::ok);
  CHECK(code_of("nothing", {}) == Errc::not_found);
  CHECK(code_of("secret", {place}) == Errc::ok);
  if (::geteuid() != 0) {
    MARK_SKIPPED("only an agent of root has more rights than its tasks");
    return;
  }
  CHECK(code_of("secret", {}) == Errc::permission);
  CHECK(code_of("link", {}) == Errc::permission);
  ::chmod(place.c_str(), 0700);
  CHECK(code_of("open", {}) == Errc::permission);
}

TEST_CASE("an extension downloads its own scheme", "[images][download]") {
  DownloadWorld world;
  world.options.schemes["test"] = [](const std::string& url, const std::string& file,
                                     const PrepareCall&) -> Result<void> {
    std::ofstream(file) << "from " << url;
    return {};
  };
  Downloads downloads(world.options);
  REQUIRE(downloads.put({.url = "test://a/b"}, world.sandbox, no_limit, {}));
  CHECK(world.file("b") == "from test://a/b");
}
