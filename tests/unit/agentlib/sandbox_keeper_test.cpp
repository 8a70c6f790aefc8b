// Tests which files of ended tasks an agent keeps.
#include "agentlib/process/sandbox_keeper.hpp"

#include <sys/stat.h>

#include "agentlib/access/stage_outputs.hpp"
#include "agentlib/process/log_reader.hpp"
#include "agentlib/process/output_parts.hpp"
#include "agentlib/process/task_directory.hpp"
#include "agentlib/retention/archive_files.hpp"
#include "tests/unit/agentlib/support.hpp"

using namespace agent_test;

namespace {

class EndedTasks {
 public:
  // A task that ended `age` ago, and wrote this to stderr.
  void add(const std::string& name, SandboxKeeper::Clock::duration age, bool has_failed,
           const std::string& output = "why it failed") {
    const std::string its_sandbox = sandbox(name);
    std::filesystem::create_directories(its_sandbox + "/data");
    std::ofstream(its_sandbox + "/stderr") << output;
    keeper->add(key_of(name), now - age, has_failed);
  }
  bool has(const std::string& path) const { return std::filesystem::exists(task(path)); }
  std::string sandbox(const std::string& name) const {
    return sandbox_directory(directory.path(), key_of(name));
  }
  std::string logs(const std::string& name) const {
    return output_directory(directory.path(), key_of(name));
  }
  std::string errors(const std::string& name) const {
    const auto read = read_log(logs(name), "stderr", 0, 100);
    return read ? std::string(read->data.view()) : "removed";
  }
  std::string task(const std::string& path) const {
    return tasks_directory(directory.path()) + "/" + framework.value() + "/" + path;
  }
  void start_again() { keeper.emplace(directory.path(), 2, 24h); }

  TestDirectory directory;
  const SandboxKeeper::Clock::time_point now = SandboxKeeper::Clock::now();
  std::optional<SandboxKeeper> keeper{std::in_place, directory.path(), 2u, 24h};
};

}  // namespace

TEST_CASE("many later tasks do not remove the output of a failure", "[agentlib][output]") {
  EndedTasks tasks;
  tasks.add("bad", 10min, true);
  for (int i = 0; i < 5; ++i) tasks.add("good" + std::to_string(i), 9min - i * 1min, false);
  tasks.keeper->collect(tasks.now);
  CHECK(tasks.has("bad/sandbox/data"));  // The oldest of all, but no success.
  CHECK_FALSE(tasks.has("good3"));
  CHECK(tasks.has("good4/sandbox/data"));

  // The oldest of several failures keep only their output.
  for (int i = 0; i < 3; ++i) tasks.add("worse" + std::to_string(i), 1min, true);
  tasks.keeper->collect(tasks.now);
  CHECK_FALSE(tasks.has("good4"));
  CHECK_FALSE(tasks.has("bad/sandbox/data"));
  const auto read = read_log(tasks.logs("bad"), "stderr", 0, 100);
  REQUIRE(read);
  CHECK(read->data.view() == "why it failed");
  CHECK(tasks.keeper->kept() == 2);
  CHECK(tasks.errors("good0") == "why it failed");
}

TEST_CASE("of a failure's long output, the end stays at its place", "[agentlib][output]") {
  EndedTasks tasks;
  tasks.add("bad", 8 * 24h, true, std::string(1 << 20, 'x') + "the end");
  tasks.keeper->collect(tasks.now);
  struct stat info {};
  REQUIRE(::stat((tasks.logs("bad") + "/stderr").c_str(), &info) == 0);
  CHECK(info.st_size == (1 << 20) + 7);
  CHECK(info.st_blocks * 512 <= 32 << 10);
  const auto read = read_log(tasks.logs("bad"), "stderr", 1 << 20, 100);
  REQUIRE(read);
  CHECK(read->data.view() == "the end");

  tasks.keeper->collect(tasks.now + 24h * 30);
  CHECK_FALSE(tasks.has("bad"));
  CHECK(tasks.errors("bad") == "removed");
}

TEST_CASE("another process of the agent knows which tasks failed", "[agentlib][output]") {
  EndedTasks tasks;
  tasks.add("bad", 10min, true);
  tasks.start_again();
  tasks.keeper->add(key_of("bad"), tasks.now - 10min);
  for (int i = 0; i < 4; ++i) tasks.add("good" + std::to_string(i), 1min, false);
  tasks.keeper->collect(tasks.now);
  CHECK(tasks.has("bad/sandbox/stderr"));
}

TEST_CASE("a failure's output goes last when the disk fills up", "[agentlib][output]") {
  EndedTasks tasks;
  tasks.add("bad", 10min, true);
  tasks.add("good", 5min, false);
  tasks.keeper->make_room(tasks.now, [&] { return !tasks.has("good"); });
  CHECK(tasks.has("bad/sandbox/stderr"));
  tasks.keeper->make_room(tasks.now, [&] { return !tasks.has("bad"); });
  CHECK(tasks.keeper->kept() == 0);
}

TEST_CASE("files that later stages may need stay for a day, unless the disk fills up",
          "[agentlib][output][stages]") {
  EndedTasks tasks;
  for (int i = 0; i < 5; ++i) {
    const std::string name = "maker" + std::to_string(i);
    std::filesystem::create_directories(tasks.task(name));
    REQUIRE(list_stage_outputs(tasks.task(name), {"data"}) == 0);
    tasks.add(name, 23h - i * 1h, false);
  }
  tasks.add("other", 1min, false);
  tasks.keeper->collect(tasks.now);
  CHECK(tasks.keeper->kept() == 6);

  tasks.keeper->collect(tasks.now + 2h);
  CHECK_FALSE(tasks.has("maker1"));
  CHECK(tasks.has("maker2/sandbox/data"));

  tasks.keeper->make_room(tasks.now, [&] { return !tasks.has("maker2"); });
  CHECK_FALSE(tasks.has("other"));
  CHECK(read_stage_outputs(tasks.task("maker3")).size() == 1);
}

TEST_CASE("the output of a success stays for a while among many failures", "[agentlib][output]") {
  EndedTasks tasks;
  for (int i = 0; i < 4; ++i) tasks.add("bad" + std::to_string(i), 9min - i * 1min, true);
  tasks.add("good", 1min, false);
  tasks.keeper->collect(tasks.now);
  CHECK(tasks.has("good/sandbox/data"));
  CHECK(tasks.has("bad3/sandbox/data"));
  CHECK_FALSE(tasks.has("bad2/sandbox/data"));
}

TEST_CASE("for another process of the agent, the end of an output takes no task's place",
          "[agentlib][output]") {
  EndedTasks tasks;
  for (int i = 0; i < 3; ++i) tasks.add("bad" + std::to_string(i), 9min - i * 1min, true);
  tasks.keeper->collect(tasks.now);
  REQUIRE_FALSE(tasks.has("bad0/sandbox/data"));
  tasks.start_again();
  for (int i = 0; i < 2; ++i) tasks.add("good" + std::to_string(i), 2min - i * 1min, false);
  tasks.keeper->collect(tasks.now);
  CHECK(tasks.has("good0/sandbox/data"));
  CHECK(tasks.has("good1/sandbox/data"));
  CHECK(tasks.errors("bad0") == "why it failed");
}

TEST_CASE("a failure's files are removed in the way that the keeper was told",
          "[agentlib][output]") {
  EndedTasks tasks;
  std::vector<std::string> removed;
  tasks.keeper.emplace(tasks.directory.path(), 2u, 24h,
                       [&](const std::string& path) { removed.push_back(path); });
  tasks.add("bad", 25h, true);
  tasks.keeper->collect(tasks.now);
  CHECK(removed == std::vector<std::string>{tasks.task("bad")});
}

TEST_CASE("the end of a failure's output can be in two files", "[agentlib][output]") {
  EndedTasks tasks;
  if (!can_release(tasks.directory.path())) return;
  tasks.add("bad", 8 * 24h, true, "end");
  constexpr std::uint64_t begin = 1 << 20;
  constexpr std::uint64_t end = 2 << 20;
  const std::string first = output_part_path(tasks.sandbox("bad"), "stderr", 0, begin);
  const std::string last = output_part_path(tasks.sandbox("bad"), "stderr", begin, end);
  std::ofstream(first) << std::string(begin, 'x');
  std::ofstream(last) << std::string(end - begin - 4, 'x') << "the ";
  tasks.keeper->collect(tasks.now);
  CHECK_FALSE(std::filesystem::exists(output_part_path(tasks.logs("bad"), "stderr", 0, begin)));
  CHECK(occupied(output_part_path(tasks.logs("bad"), "stderr", begin, end)) <= 32 << 10);
  CHECK(read_log(tasks.logs("bad"), "stderr", end - 4, 100)->data.view() == "the ");
  CHECK(read_log(tasks.logs("bad"), "stderr", end, 100)->data.view() == "end");
}

TEST_CASE("the ends that an agent without an archive has kept move there", "[agentlib][output]") {
  EndedTasks tasks;
  std::filesystem::create_directories(tasks.task("bad"));
  std::ofstream(tasks.task("bad/failed")) << "end";
  tasks.add("bad", 20 * 24h, false);
  tasks.keeper->collect(tasks.now);
  CHECK(tasks.keeper->kept() == 0);
  CHECK(tasks.errors("bad") == "why it failed");
}

TEST_CASE("a layer outlasts its sandbox and its log", "[agentlib][output]") {
  EndedTasks tasks;
  std::filesystem::create_directories(tasks.task("db/layer"));
  tasks.add("db", 25h, true);
  tasks.keeper->collect(tasks.now);
  tasks.start_again();
  tasks.keeper->add(key_of("db"), tasks.now - 25h);
  CHECK_FALSE(tasks.has("db/sandbox/stderr"));
  CHECK(tasks.errors("db") == "why it failed");

  tasks.keeper->make_room(tasks.now, [&] { return tasks.errors("db") == "removed"; });
  CHECK(tasks.errors("db") == "removed");
  CHECK(tasks.has("db/layer"));
  tasks.keeper->collect(tasks.now + 30 * 24h);
  CHECK_FALSE(tasks.has("db"));
}

TEST_CASE("a task does not show the archived log of an earlier one with its id",
          "[agentlib][output]") {
  EndedTasks tasks;
  tasks.add("t", 25h, false);
  tasks.keeper->collect(tasks.now);
  tasks.start_again();
  tasks.keeper->drop(key_of("t"));
  CHECK(tasks.logs("t") == tasks.sandbox("t"));
}
