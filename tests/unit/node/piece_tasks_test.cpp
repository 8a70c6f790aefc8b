// Tests pieces of shared work that are programs, on the agents of two nodes.
#include <signal.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <chrono>
#include <filesystem>
#include <fstream>
#include <thread>

#include "cluster/node.hpp"
#include "tests/catch.hpp"
#include "tests/unit/sockets.hpp"

using namespace cluster;

namespace {

struct Folder {
  Folder() {
    std::string name = std::filesystem::temp_directory_path() / "cluster-pieces-XXXXXX";
    REQUIRE(::mkdtemp(name.data()) != nullptr);
    path = name;
  }
  ~Folder() {
    std::error_code ignored;  // A supervisor may still record the end of its task.
    std::filesystem::remove_all(path, ignored);
  }
  // Returns the process that runs a piece, which it writes to a file. 0: none yet.
  pid_t process_of(int piece) const {
    pid_t process = 0;
    std::ifstream(path / std::to_string(piece)) >> process;
    return process;
  }
  std::filesystem::path path;
};

template <class Condition>
bool soon(Condition holds) {
  const auto end = std::chrono::steady_clock::now() + std::chrono::seconds(60);
  while (!holds()) {
    if (std::chrono::steady_clock::now() > end) return false;
    std::this_thread::sleep_for(std::chrono::milliseconds(10));  // To poll.
  }
  return true;
}

bool is_running(pid_t process) { return process != 0 && ::kill(process, 0) == 0; }

}  // namespace

#ifdef CLUSTER_TEST_SUPERVISOR
TEST_CASE("pieces that are programs run, are started again, and end with their node", "[node]") {
  Folder folder;
  Runtime runtime = Runtime::threads({.security = cluster::Insecure{}});
  NodeOptions options{.directory = folder.path / "node",
                      .listen = {"127.0.0.1", test::free_port()},
                      .formation = Formation::single(),
                      .agent = AgentOptions{.resources = Resources::parse("cpus:1").value(),
                                            .supervisor = CLUSTER_TEST_SUPERVISOR,
                                            .cgroups = false}};
  auto node = Node::open(runtime, options);
  REQUIRE(node);
  auto work = node->open_work();
  REQUIRE(work);
  auto made = [&](const Piece& piece) {
    TaskSpec task;
    task.command.shell = "echo $$ > " + (folder.path / std::to_string(piece.number())).string() +
                         "; exec sleep 1000";
    task.resources = Resources::parse("cpus:0.1").value();
    return task;
  };
  auto kind = work->provide("a/program", {.count = 2}, node->run_as_tasks(made));
  REQUIRE(kind);
  REQUIRE(soon([&] { return kind->status().is_known; }));
  REQUIRE(soon([&] { return kind->status().ready == 2; }));
  REQUIRE(
      soon([&] { return is_running(folder.process_of(0)) && is_running(folder.process_of(1)); }));

  const pid_t first = folder.process_of(0);
  ::kill(first, SIGKILL);
  CHECK(soon([&] { return is_running(folder.process_of(0)) && folder.process_of(0) != first; }));

  // A piece that is withdrawn is killed. The others end with the node.
  REQUIRE(kind->declare({.count = 1}).get());
  const pid_t second = folder.process_of(1);
  CHECK(soon([&] { return !is_running(second); }));
  const pid_t last = folder.process_of(0);
  CHECK(is_running(last));
  kind = Error{Errc::closed, ""};
  work = Error{Errc::closed, ""};
  node->close();
  CHECK(soon([&] { return !is_running(last); }));
}

TEST_CASE("the task of a piece outlasts renewals, and is killed while its copy is paused",
          "[node]") {
  const Folder folder;
  const Endpoint listen{"127.0.0.1", test::free_port()};
  const pid_t copy = ::fork();
  REQUIRE(copy >= 0);
  if (copy == 0) {
    ::prctl(PR_SET_PDEATHSIG, SIGKILL);
    Runtime runtime = Runtime::threads({.security = cluster::Insecure{}});
    auto node = Node::open(
        runtime, {.directory = folder.path / "node",
                  .listen = listen,
                  .formation = Formation::single(),
                  .agent = AgentOptions{.supervisor = CLUSTER_TEST_SUPERVISOR, .cgroups = false}});
    auto work = node.value().open_work({.ttl = std::chrono::seconds(2)});
    // The task reports only after its first lease would have ended.
    const auto kind = work.value().provide("program", {}, node->run_as_tasks([&](const Piece&) {
      TaskSpec task;
      task.command.shell =
          "sleep 3; echo $$ > " + (folder.path / "0").string() + "; exec sleep 1000";
      task.resources = Resources::parse("cpus:0.1").value();
      return task;
    }));
    for (;;) ::pause();
  }
  CHECK(soon([&] { return is_running(folder.process_of(0)); }));

  ::kill(copy, SIGSTOP);

  CHECK(soon([&] { return !is_running(folder.process_of(0)); }));
  ::kill(copy, SIGKILL);
  ::waitpid(copy, nullptr, 0);
}
#endif
