// Tests copies of files through a stream, also from a sender that tries to write elsewhere.
#include "base/files/file_stream.hpp"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <thread>

#include "base/files/file_records.hpp"
#include "tests/unit/agentlib/support.hpp"

using namespace agent_test;
namespace fs = std::filesystem;

namespace {

struct Copied {
  bool is_sent = false;
  bool is_received = false;
  std::vector<std::string> complaints{};  // Of the receiver.
};

template <class Send>
Copied copy_with(Send send, const FileDestination& to) {
  int ends[2];
  REQUIRE(::pipe2(ends, O_CLOEXEC) == 0);
  Copied copied;
  std::thread sender([&] {
    copied.is_sent = send(ends[1]);
    ::close(ends[1]);
  });
  copied.is_received = receive_files(
      ends[0], to, [&](const std::string& what) { copied.complaints.push_back(what); });
  // The rest is read, so that the sender does not wait or get a signal.
  char rest[4096];
  while (::read(ends[0], rest, sizeof rest) > 0) {
  }
  sender.join();
  ::close(ends[0]);
  return copied;
}

Copied copy(const std::string& from, const FileDestination& to) {
  return copy_with([&](int out) { return send_files(from, out, [](const std::string&) {}); }, to);
}

void write(const std::string& path, const std::string& content) {
  std::ofstream(path, std::ios::binary) << content;
}

}  // namespace

TEST_CASE("a directory arrives with its files, modes, times, links and holes", "[agentlib][copy]") {
  TestDirectory from;
  TestDirectory to;
  const std::string source = from.path() + "/site";
  fs::create_directories(source + "/deep/er");
  const std::string binary = std::string("a\0b\n\xff", 5) + std::string(600'000, 'x');
  write(source + "/deep/er/data", binary);
  write(source + "/empty", "");
  write(source + "/run.sh", "#!/bin/sh\n");
  ::chmod((source + "/run.sh").c_str(), 04755);
  ::chmod((source + "/deep").c_str(), 0555);
  fs::create_symlink("deep/er/data", source + "/link");
  const int file = ::open((source + "/sparse").c_str(), O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
  REQUIRE(::ftruncate(file, 64 << 20) == 0);
  REQUIRE(::pwrite(file, "end", 3, 32 << 20) == 3);
  ::close(file);

  const Copied copied = copy(source, {.path = to.path()});

  CHECK(copied.is_sent);
  CHECK(copied.is_received);
  CHECK(copied.complaints.empty());
  const std::string target = to.path() + "/site";
  CHECK(contents_of(target + "/deep/er/data") == binary);
  CHECK(fs::file_size(target + "/empty") == 0);
  CHECK(fs::read_symlink(target + "/link") == "deep/er/data");
  CHECK(fs::file_size(target + "/sparse") == 64 << 20);
  CHECK(occupied(target + "/sparse") <= occupied(source + "/sparse") + (1 << 20));
  struct stat info {};
  REQUIRE(::stat((target + "/run.sh").c_str(), &info) == 0);
  CHECK((info.st_mode & 07777) == 0755);  // Without the set-user-id bit.
  REQUIRE(::stat((target + "/deep").c_str(), &info) == 0);
  CHECK((info.st_mode & 07777) == 0555);
  for (const std::string& root : {source, target}) ::chmod((root + "/deep").c_str(), 0755);
}

TEST_CASE("parts of a directory arrive at their places, and nothing else", "[agentlib][copy]") {
  TestDirectory from;
  TestDirectory to;
  fs::create_directories(from.path() + "/deep/er");
  ::chmod((from.path() + "/deep").c_str(), 0500);
  write(from.path() + "/deep/er/a", "a");
  write(from.path() + "/deep/er/b", "b");
  write(from.path() + "/deep/er/c", "c");
  write(from.path() + "/own", "own");
  REQUIRE(::mkfifo((from.path() + "/deep/er/pipe").c_str(), 0600) == 0);
  fs::create_directory_symlink("deep/er", from.path() + "/link");
  fs::create_symlink("/etc/passwd", from.path() + "/out");
  const auto send = [&](const std::vector<std::string>& paths) {
    return copy_with(
        [&](int out) { return send_parts(from.path(), paths, out, [](const std::string&) {}); },
        {.path = to.path(), .takes_all_links = true});
  };

  Copied copied = send({"deep/er/a", "deep/er/b", "link"});
  CHECK(copied.is_sent);
  CHECK(copied.is_received);
  CHECK(contents_of(to.path() + "/deep/er/a") == "a");
  CHECK(contents_of(to.path() + "/deep/er/b") == "b");
  CHECK_FALSE(fs::exists(to.path() + "/deep/er/c"));
  CHECK_FALSE(fs::exists(to.path() + "/own"));
  CHECK(contents_of(to.path() + "/link/c") == "c");
  CHECK_FALSE(fs::exists(to.path() + "/link/pipe"));

  copied = send({"out", "missing", "../own"});
  CHECK_FALSE(copied.is_sent);
  CHECK_FALSE(fs::exists(to.path() + "/out"));
  ::chmod((from.path() + "/deep").c_str(), 0700);
}

TEST_CASE("a copy gets the name that its destination says", "[agentlib][copy]") {
  TestDirectory from;
  TestDirectory to;
  write(from.path() + "/a", "text");
  CHECK(copy(from.path() + "/a", {.path = to.path() + "/b"}).is_received);
  CHECK(contents_of(to.path() + "/b") == "text");
  CHECK(copy(from.path() + "/a", {.path = to.path()}).is_received);
  CHECK(contents_of(to.path() + "/a") == "text");
  CHECK(copy(from.path() + "/.", {.path = to.path() + "/new"}).is_received);
  CHECK(contents_of(to.path() + "/new/a") == "text");
  fs::create_directory(to.path() + "/old");
  CHECK(copy(from.path() + "/.", {.path = to.path() + "/old"}).is_received);
  CHECK(contents_of(to.path() + "/old/a") == "text");
  CHECK_FALSE(copy(from.path() + "/a", {.path = to.path() + "/no/such/b"}).is_received);
  CHECK_FALSE(copy(from.path() + "/missing", {.path = to.path()}).is_sent);
}

TEST_CASE("no stream writes outside of its destination", "[agentlib][copy]") {
  TestDirectory to;
  const std::string target = to.path() + "/target";
  const std::string outside = to.path() + "/outside";
  fs::create_directory(target);
  fs::create_directory(outside);
  const auto send = [&](const std::vector<FileRecord>& records) {
    return copy_with(
        [&](int out) {
          RecordWriter writer(out);
          for (const FileRecord& record : records) {
            writer.put(record);
            if (record.kind != FileRecord::file) continue;
            writer.put_piece("x", 1);
            writer.put_piece(nullptr, 0);
          }
          return writer.error() == 0;
        },
        {.path = target});
  };
  using Kind = FileRecord::Kind;
  const FileRecord end{.kind = Kind::end};
  const FileRecord directory{.kind = Kind::directory, .mode = 0755, .name = "d"};
  for (const std::string& name :
       {std::string("../outside/f"), std::string(".."), std::string("/etc/f"), std::string("a/b"),
        std::string("f\0g", 3), std::string()}) {
    CAPTURE(name);
    CHECK_FALSE(send({{.kind = Kind::file, .name = name}, end}).is_received);
    CHECK_FALSE(send({directory, {.kind = Kind::file, .name = name}, end}).is_received);
  }
  // A link that exists already is not followed either.
  fs::create_directory_symlink(outside, target + "/trap");
  write(outside + "/kept", "kept");
  fs::create_symlink(outside + "/kept", target + "/file-trap");
  send({{.kind = Kind::directory, .mode = 0755, .name = "trap"},
        {.kind = Kind::file, .name = "f"},
        {.kind = Kind::up},
        end});
  send({{.kind = Kind::file, .name = "file-trap"}, end});
  CHECK(contents_of(outside + "/kept") == "kept");
  CHECK(std::distance(fs::directory_iterator(outside), fs::directory_iterator()) == 1);
  // Links that lead out are left out.
  for (const char* leads_to : {"/etc", "..", "../..", "a/../.."}) {
    CAPTURE(leads_to);
    const Copied copied = send({directory,
                                {.kind = Kind::link, .name = "l", .target = leads_to},
                                {.kind = Kind::up},
                                end});
    CHECK_FALSE(copied.is_received);
    CHECK_FALSE(fs::is_symlink(target + "/d/l"));
  }
}

TEST_CASE("a stream that ends early or holds nonsense is refused", "[agentlib][copy]") {
  TestDirectory to;
  for (const std::string& bytes :
       {std::string(), std::string("d"), std::string(13, 'f'), std::string(40, '\xff')}) {
    const Copied copied = copy_with(
        [&](int out) {
          return ::write(out, bytes.data(), bytes.size()) == static_cast<ssize_t>(bytes.size());
        },
        {.path = to.path()});
    CHECK_FALSE(copied.is_received);
    CHECK_FALSE(copied.complaints.empty());
  }
}

TEST_CASE("only links to places inside the copy stay inside", "[agentlib][copy]") {
  CHECK(stays_inside("a/b", 0));
  CHECK(stays_inside("../a", 1));
  CHECK_FALSE(stays_inside("../a", 0));
  CHECK_FALSE(stays_inside("/a", 5));
  CHECK_FALSE(stays_inside("", 5));
  CHECK_FALSE(stays_inside("a/../b", 5));  // `a` may itself be a link.
}

TEST_CASE("a file is replaced only by a complete one", "[agentlib][copy]") {
  const bool is_complete = GENERATE(false, true);
  TestDirectory to;
  write(to.path() + "/data", "precious");

  const Copied copied = copy_with(
      [&](int out) {
        RecordWriter writer(out);
        writer.put({.kind = FileRecord::file, .mode = 0644, .name = "data"});
        writer.put_piece("new", 3);
        if (!is_complete) return false;
        writer.put_piece(nullptr, 0);
        writer.put({.kind = FileRecord::end});
        return true;
      },
      {.path = to.path()});

  CHECK(copied.is_received == is_complete);
  CHECK(contents_of(to.path() + "/data") == (is_complete ? "new" : "precious"));
  CHECK(std::distance(fs::directory_iterator(to.path()), {}) == 1);
}

TEST_CASE("a file with hard links gets its new content under all names", "[agentlib][copy]") {
  TestDirectory from;
  TestDirectory to;
  write(from.path() + "/data", "new");
  write(to.path() + "/data", "longer and old");
  fs::create_hard_link(to.path() + "/data", to.path() + "/other");

  CHECK(copy(from.path() + "/data", {.path = to.path()}).is_received);

  CHECK(contents_of(to.path() + "/other") == "new");
}
