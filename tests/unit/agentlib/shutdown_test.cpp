// Tests what a shutdown of the machine does to real tasks. Scripts stand in for systemd's tools;
// `tools/acceptance systemd` uses the real ones.
#include "tests/unit/agentlib/launcher_world.hpp"

using namespace agent_test;

namespace {

// Launches the task, waits for its first output, and returns its supervisor.
pid_t launch_until_ready(LauncherWorld& world, const TaskSpec& spec) {
  world.launch(spec);
  const std::string id = spec.id.value();
  REQUIRE(eventually([&] { return world.seen->has_started(id) && !world.output(id).empty(); }));
  return read_mark(run_directory(world.path(), key_of(id)), supervisor_file).value().pid;
}

// A directory with the tools, which is also the manager's cgroup.
class FakeSystemd {
 public:
  FakeSystemd() {
    add_tool("systemctl", "exit 0");
    add_tool("systemd-run", R"(
      [ "$2" = --scope ] || exit 0
      until [ "$1" = -- ]; do shift; done
      mkdir -p "$4" && : >"$4/cgroup.procs" && echo $$ >"$here/holder"
      shift && exec "$@")");
    ::setenv("PATH", (directory_.path() + ":" + path_).c_str(), 1);
  }
  FakeSystemd(const FakeSystemd&) = delete;
  ~FakeSystemd() { ::setenv("PATH", path_.c_str(), 1); }

  std::unique_ptr<agentlib::TaskScope> scope() const {
    return std::make_unique<agentlib::TaskScope>(
        TaskScopeOptions{.systemd = {.group = directory_.path()},
                         .cgroup_root = "cluster",
                         .agent = "agent-test",
                         .supervisor = CLUSTER_TEST_SUPERVISOR});
  }
  pid_t holder() const { return pid_in(contents_of(directory_.path() + "/holder")); }
  void remove_scope() const { std::filesystem::remove_all(directory_.path() + "/cluster.slice"); }
  void reject_calls() const { std::ofstream(directory_.path() + "/rejects").put('\n'); }
  void accept_calls() const { std::filesystem::remove(directory_.path() + "/rejects"); }

 private:
  void add_tool(const std::string& name, const std::string& script) const {
    const std::string file = directory_.path() + "/" + name;
    std::ofstream(file) << "#!/bin/sh\nhere=${0%/*}\n"
                        << "[ -e \"$here/rejects\" ] && echo rejected >&2 && exit 1\n"
                        << script;
    ::chmod(file.c_str(), 0755);
  }

  TestDirectory directory_;
  const std::string path_ = tool_environment()["PATH"];
};

}  // namespace

TEST_CASE("a task that exits with 0 in a shutdown has not succeeded", "[agentlib][shutdown]") {
  LauncherWorld world;
  world.open();
  const TaskSpec spec = shell_task("t", "trap 'exit 0' TERM; echo ready; sleep 600 & wait", 60s);
  const pid_t supervisor = launch_until_ready(world, spec);
  const pid_t task = read_mark(run_directory(world.path(), key_of("t")), started_file).value().pid;
  world.close();

  SECTION("systemd stops its scope") { ::kill(supervisor, shutdown_signal); }
  SECTION("all processes get SIGTERM, and the task is the fastest") {
    ::kill(supervisor, SIGSTOP);
    ::kill(supervisor, SIGTERM);
    ::kill(task, SIGTERM);
    CHECK(eventually([&] { return !has_process(task); }));
    ::kill(supervisor, SIGCONT);
  }
  REQUIRE(eventually([&] { return !has_process(supervisor); }));
  world.open({known_row(spec)});

  const TaskEnd end = world.await_end("t").value();
  CHECK(end.exit == TaskExit{});
  CHECK(end.reason == "machine_restarted");
}

TEST_CASE("in a shutdown a task gets its stop signal once, and is killed after its grace period",
          "[agentlib][shutdown]") {
  LauncherWorld world;
  world.open();
  TaskSpec spec = shell_task(
      "t",
      "trap 'echo INT' INT; trap 'echo TERM' TERM; echo ready; sleep 600 & while :; do wait; done",
      3s);
  spec.settings.stop_signal = "SIGINT";
  const pid_t supervisor = launch_until_ready(world, spec);
  const auto began = std::chrono::steady_clock::now();

  ::kill(supervisor, shutdown_signal);
  REQUIRE(eventually([&] { return world.output("t") == "ready\nINT\n"; }));
  world.call([](Launcher& launcher) { launcher.terminate(key_of("t")); });

  CHECK(world.await_end("t").value().exit == TaskExit{.signal = SIGKILL});
  CHECK(std::chrono::steady_clock::now() - began >= 2900ms);
  CHECK(world.output("t") == "ready\nINT\n");
}

TEST_CASE("a stopping scope gets no tasks, and is held until the end of its tasks is known",
          "[agentlib][shutdown]") {
  const FakeSystemd systemd;
  LauncherWorld world;
  world.scope = systemd.scope();
  REQUIRE(world.scope->hold());
  const pid_t holder = systemd.holder();
  world.open();
  const pid_t supervisor = launch_until_ready(world, shell_task("t", "echo ready; exec sleep 600"));

  systemd.reject_calls();
  ::kill(holder, shutdown_signal);

  REQUIRE(eventually([&] { return world.seen->has_problem("shutdown"); }));
  world.launch(shell_task("late", "true"));
  CHECK(world.await_end("late").value().reason == "shutdown");
  CHECK(has_process(holder));
  ::kill(supervisor, shutdown_signal);
  CHECK(world.await_end("t").value().reason == "machine_restarted");
  CHECK(eventually([&] { return !has_process(holder); }));  // Although no master has answered.
  CHECK(world.seen->has_problem("shutdown"));

  // Only the scope was stopped, not the machine.
  systemd.remove_scope();
  systemd.accept_calls();
  REQUIRE(eventually([&] { return !world.seen->has_problem("shutdown"); }));
  world.launch(shell_task("next", "true"));
  CHECK(world.await_end("next") == TaskEnd{.exit = TaskExit{}});
}

TEST_CASE("a killed holder is replaced, and that is no shutdown", "[agentlib][shutdown]") {
  const FakeSystemd systemd;
  LauncherWorld world;
  world.scope = systemd.scope();
  REQUIRE(world.scope->hold());
  world.open();
  const pid_t supervisor = launch_until_ready(world, shell_task("t", "echo ready; exec sleep 600"));

  systemd.reject_calls();
  ::kill(systemd.holder(), SIGKILL);

  REQUIRE(eventually([&] { return world.seen->has_problem("scope"); }));
  CHECK_FALSE(world.seen->has_problem("shutdown"));
  systemd.accept_calls();
  CHECK(eventually([&] { return !world.seen->has_problem("scope"); }));
  CHECK(has_process(supervisor));
}

TEST_CASE("a scope that systemd rejects has systemd's reason", "[agentlib][shutdown]") {
  const FakeSystemd systemd;
  systemd.reject_calls();

  const auto held = systemd.scope()->hold();

  REQUIRE_FALSE(held);
  CHECK(held.error().context == "systemd-run: rejected");
}
