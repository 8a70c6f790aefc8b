// Tests the limits of real tasks, and how exceeding them is reported.
#include "tests/unit/agentlib/launcher_world.hpp"

using namespace agent_test;

TEST_CASE("a task for processors that the machine lacks fails, and the agent is not blamed",
          "[agentlib][process]") {
  LauncherWorld world;
  world.open();
  TaskSpec spec = shell_task("t", "true");
  spec.settings.cpuset = "0,5000-5001";
  world.launch(spec);
  const std::optional<TaskEnd> end = world.await_end("t");
  REQUIRE(end);
  CHECK(end->reason == "launch_failed");
  CHECK(end->message.starts_with("cpuset is \"0,5000-5001\", but the processors of this machine"));
}

TEST_CASE("a task is held to its memory where cgroups are writable, and its groups go with it",
          "[agentlib][process][cgroup]") {
  LauncherWorld world(true);
  if (!world.why_no_cgroups.empty()) {
    MARK_SKIPPED("cgroups are not writable here: " << world.why_no_cgroups);
    return;
  }
  world.open();
  TaskSpec hungry = shell_task("hungry", "x=a; while :; do x=$x$x; done");
  hungry.resources = Resources::parse("cpus:1;mem:16").value();
  world.launch(hungry);
  auto end = world.await_end("hungry");
  REQUIRE(end);
  CHECK(end->reason == "memory_limit");

  world.launch(shell_task("placed", "cat /proc/self/cgroup"));
  REQUIRE(world.await_end("placed") == TaskEnd{.exit = TaskExit{}});
  CHECK(world.output("placed").find(test_cgroup_root + "/agent-test/placed-") != std::string::npos);

  world.launch(shell_task("long", "sleep 1000"));
  REQUIRE(eventually([&] { return world.seen->has_started("long"); }));
  auto supervisor = read_mark(run_directory(world.path(), key_of("long")), supervisor_file);
  REQUIRE(supervisor);
  for (const std::string& group : world.supervisor_groups()) {
    const std::string members = "\n" + contents_of(group + "/cgroup.procs");
    CHECK(members.find("\n" + std::to_string(supervisor->pid) + "\n") != std::string::npos);
  }
  world.call([](Launcher& launcher) { launcher.destroy(key_of("long")); });
  REQUIRE(world.await_end("long"));

  // The groups are also removed if the last task ends without its agent.
  auto left = [&] {
    std::size_t count = 0;
    for (const auto& groups : {world.roots(), world.supervisor_groups()}) {
      for (const std::string& group : groups) {
        if (std::filesystem::exists(std::filesystem::path(group).parent_path())) count += 1;
      }
    }
    return count;
  };
  world.launch(shell_task("last", "until [ -e go ]; do sleep 0.01; done"));
  REQUIRE(eventually([&] { return world.seen->has_started("last"); }));
  world.close();
  CHECK(left() > 0);
  std::ofstream(sandbox_directory(world.path(), key_of("last")) + "/go").put('\n');
  CHECK(eventually([&] { return left() == 0; }));
}

namespace {

// Has no limits, but the counters that the kernel would keep.
class PlayedCgroups final : public Cgroups {
 public:
  explicit PlayedCgroups(std::string directory) : directory_(std::move(directory)) {}
  Result<TaskCgroup> make(const std::string& name, const TaskLimits&) override {
    return at(name, {});
  }
  TaskCgroup at(const std::string&, TaskClass) const override {
    return {.directories = {}, .oom_file = directory_ + "/memory.events"};
  }
  bool has(std::string_view) const override { return false; }
  const std::vector<std::string>& roots() const override { return roots_; }
  std::string describe() const override { return "played"; }
  void leave() override {}

 private:
  std::string directory_;
  std::vector<std::string> roots_;
};

}  // namespace

TEST_CASE("a kill because the machine ran out of memory is not the task's own limit",
          "[agentlib][process]") {
  struct Case {
    std::string events;
    std::string most;  // Only for v1.
    std::string reason;
  };
  auto [events, most, reason] = GENERATE(values<Case>({
      {"max 0\noom 0\noom_kill 0\n", "", ""},
      {"max 9\noom 1\noom_kill 1\n", "", "memory_limit"},
      {"max 0\noom 0\noom_kill 1\n", "", "machine_memory"},
      {"oom_kill_disable 0\nunder_oom 0\noom_kill 1\n", "16777216\n", "memory_limit"},
      {"oom_kill_disable 0\nunder_oom 0\noom_kill 1\n", "9000000\n", "machine_memory"},
  }));
  TestDirectory counts;
  std::ofstream(counts.path() + "/memory.events") << events;
  if (!most.empty()) std::ofstream(counts.path() + "/memory.max_usage_in_bytes") << most;
  std::ofstream(counts.path() + "/memory.limit_in_bytes") << "16777216\n";
  LauncherWorld world;
  world.use(std::make_unique<PlayedCgroups>(counts.path()));
  world.open();
  TaskSpec spec = shell_task("t", "kill -9 $$");
  spec.resources = Resources::parse("mem:16").value();
  spec.settings.task_class = GENERATE(TaskClass::standard, TaskClass::best_effort);
  if (spec.settings.task_class == TaskClass::best_effort && reason == "machine_memory")
    reason = "evicted";
  world.launch(spec);
  auto end = world.await_end("t");
  REQUIRE(end);
  CHECK(end->exit == TaskExit{.signal = SIGKILL});
  CHECK(end->reason == reason);
  CHECK(world.seen->oom_kills == 0);
}

TEST_CASE("a job's task does not succeed after an OOM kill", "[agentlib][process]") {
  const auto [events, is_of_job, reason] = GENERATE(table<std::string, bool, std::string>({
      {"oom 0\noom_kill 0\n", true, ""},
      {"oom 1\noom_kill 1\n", true, "memory_limit"},
      {"oom 0\noom_kill 1\n", true, "machine_memory"},
      {"oom 1\noom_kill 1\n", false, ""},
  }));
  TestDirectory counts;
  std::ofstream(counts.path() + "/memory.events") << events;
  LauncherWorld world;
  world.use(std::make_unique<PlayedCgroups>(counts.path()));
  world.open();
  TaskSpec spec = shell_task("t", "true");
  if (is_of_job) spec.job = JobRef{JobId("j"), 0, 0, 1};

  world.launch(spec);

  const TaskEnd end = world.await_end("t").value();
  CHECK(end.exit == TaskExit{});
  CHECK(end.reason == reason);
}

TEST_CASE("an OOM kill that a task has survived is not the reason of its later failure",
          "[agentlib][process]") {
  struct Case {
    std::chrono::seconds age;
    std::string last_command;
    std::string reason;
  };
  const auto [age, last_command, reason] = GENERATE(values<Case>({
      {0s, "exit 3", "memory_limit"},
      {30s, "exit 3", ""},
      {30s, "exit 137", "memory_limit"},
      {30s, "kill -9 $$", "memory_limit"},
      {1h, "kill -9 $$", ""},
      {1h, "sed -i s/1/2/ memory.events; exit 3", "memory_limit"},
  }));
  TestDirectory counts;
  LauncherWorld world;
  world.use(std::make_unique<PlayedCgroups>(counts.path()));
  world.open();
  const TaskSpec spec = shell_task(
      "t", "cd " + counts.path() + "; until [ -e go ]; do sleep 0.01; done; " + last_command);
  world.launch(spec);
  REQUIRE(eventually([&] { return world.seen->has_started("t"); }));
  world.close();  // The next launcher reads the counters at once.
  std::ofstream(counts.path() + "/memory.events") << "oom 1\noom_kill 1\n";
  world.open({known_row(spec)});
  REQUIRE(eventually([&] { return world.seen->oom_kills == 1; }));

  std::filesystem::last_write_time(
      run_directory(world.path(), key_of("t")) + "/" + reported_oom_kills_file,
      std::filesystem::file_time_type::clock::now() - age);
  std::ofstream(counts.path() + "/go").put('\n');

  CHECK(world.await_end("t").value().reason == reason);
}
