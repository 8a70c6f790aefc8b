// Tests the stream in which outputs and logs move between agents.
#include "agentlib/access/job_file_stream.hpp"

#include <sys/mman.h>
#include <unistd.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>

#include "agentlib/access/stage_outputs.hpp"
#include "agentlib/retention/job_file_arrival.hpp"
#include "base/files/owned_file.hpp"
#include "base/files/whole_file.hpp"
#include "tests/catch.hpp"

namespace cluster::agentlib {
namespace {

struct MovedTaskFiles {
  MovedTaskFiles() {
    REQUIRE(::mkdtemp(root.data()) != nullptr);
    for (const char* path : {"tasks/ok/sandbox/d/out", "tasks/ok/sandbox/scratch",
                             "tasks/ok/sandbox/stdout", "archive/bad/sandbox/stderr",
                             "archive/bad/stderr.times", "archive/bad/record", "got/other"}) {
      std::filesystem::create_directories(std::filesystem::path(root + "/" + path).parent_path());
      std::ofstream(root + "/" + path) << path;
    }
    REQUIRE(list_stage_outputs(root + "/tasks/ok", {"d"}) == 0);
  }
  ~MovedTaskFiles() { std::filesystem::remove_all(root); }

  bool send() const {
    const std::vector<std::string> tasks{"bad", "removed", "ok"};
    return send_job_files(root + "/tasks", root + "/archive", tasks, stream.get(), quiet);
  }
  std::uint32_t receive() const {
    ::lseek(stream.get(), 0, SEEK_SET);
    return receive_job_files(stream.get(), root + "/got",
                             {{"bad", "a", true}, {"removed", "a"}, {"ok", "b"}}, quiet);
  }
  std::string got(const std::string& path) const {
    return read_file(root + "/got/" + path).value_or("nothing");
  }

  std::string root = std::filesystem::temp_directory_path() / "cluster-moved-XXXXXX";
  OwnedFile stream{::memfd_create("stream", MFD_CLOEXEC)};
  Complaint quiet = [](const std::string&) {};
};

TEST_CASE_METHOD(MovedTaskFiles, "only outputs and logs move, also from the archive", "[agent]") {
  REQUIRE(send());

  CHECK(receive() == 3);
  CHECK(got("0/sandbox/stderr") == "archive/bad/sandbox/stderr");
  CHECK(got("0/stderr.times") == "archive/bad/stderr.times");
  CHECK(!std::filesystem::exists(root + "/got/1"));
  CHECK(got("2/sandbox/d/out") == "tasks/ok/sandbox/d/out");
  CHECK(got("2/sandbox/scratch") == "nothing");
  CHECK(got("2/role") == "b");
  CHECK(read_stage_outputs(root + "/got/2") == std::vector<std::string>{"d"});
}

TEST_CASE_METHOD(MovedTaskFiles, "a task whose files are incomplete has not moved", "[agent]") {
  SECTION("because the stream breaks off") {
    REQUIRE(send());
    const int missing = GENERATE(1, 30, 200);
    REQUIRE(::ftruncate(stream.get(), ::lseek(stream.get(), 0, SEEK_END) - missing) == 0);
  }
  SECTION("because the sender cannot read one") {
    std::filesystem::create_symlink("loop", root + "/tasks/ok/sandbox/loop");
    REQUIRE(list_stage_outputs(root + "/tasks/ok", {"d", "loop"}) == 0);
    CHECK(!send());
  }

  CHECK(receive() == 2);
}

TEST_CASE_METHOD(MovedTaskFiles, "other files beside a moved sandbox are refused", "[agent]") {
  write_all(stream.get(), "t");
  REQUIRE(send_parts(root + "/archive/bad", {"record"}, stream.get(), quiet));
  write_all(stream.get(), "...");

  CHECK(receive() == 0);
}

}  // namespace
}  // namespace cluster::agentlib
