// Tests what the kernel is told about a task's class. tests/guest repeats this with cgroup v2.
#include "api/model/task_class.hpp"

#include <sched.h>
#include <sys/syscall.h>

#include "agentlib/monitor/task_throttle.hpp"
#include "tests/unit/agentlib/launcher_world.hpp"

using namespace agent_test;

namespace {

struct ClassWorld : LauncherWorld {
  explicit ClassWorld(bool with_cgroups = true) : LauncherWorld(with_cgroups) { open(); }

  bool lacks_cgroups() const {
    if (!why_no_cgroups.empty()) {
      MARK_SKIPPED("cgroups are not writable here: " << why_no_cgroups);
    }
    return !why_no_cgroups.empty();
  }
  bool is_v2() const { return roots().size() == 1; }

  // The task has the name of its class. Returns its process.
  pid_t start(const std::string& name, double mem_max = 0) {
    TaskSpec spec = shell_task(name, "exec sleep 1000");
    spec.resources = Resources::parse("cpus:2;mem:64").value();
    spec.labels[task_class_label] = name;
    spec.settings.mem_max = mem_max;
    launch(spec);
    REQUIRE(eventually([&] { return seen->has_started(name); }));
    return read_mark(run_directory(path(), key_of(name)), started_file).value().pid;
  }

  // Returns the first line of a file of the task's groups, or "" if the kernel lacks it.
  std::string control(const std::string& task, const std::string& file) const {
    const LaunchOrder order = read_order(run_directory(path(), key_of(task))).value();
    for (const std::string& group : order.cgroups) {
      if (const auto text = read_file(group + "/" + file)) return text->substr(0, text->find('\n'));
    }
    return {};
  }
};

int oom_score_of(pid_t pid) {
  return std::stoi(contents_of("/proc/" + std::to_string(pid) + "/oom_score_adj"));
}

}  // namespace

TEST_CASE("the class sets weights and memory protection", "[agentlib][cgroup][class]") {
  ClassWorld world;
  if (world.lacks_cgroups()) return;

  world.start("production", 128);
  world.start("batch");
  world.start("best-effort");

  if (const std::string idle = world.control("best-effort", "../cpu.idle"); !idle.empty()) {
    CHECK(idle == "1");
    CHECK(world.control("production", "../cpu.idle") == "0");
  }
  if (!world.is_v2()) {
    CHECK(world.control("production", "cpu.shares") == "2048");
    CHECK(world.control("batch", "cpu.shares") == "512");
    CHECK(std::stoi(world.control("best-effort", "../cpu.shares")) <= 3);
    CHECK(world.control("production", "memory.limit_in_bytes") == "134217728");
    return;
  }
  CHECK(world.control("production", "cpu.weight") == "200");
  CHECK(world.control("batch", "cpu.weight") == "50");
  CHECK(std::stoi(world.control("best-effort", "../cpu.weight")) <= 1);
  if (const std::string weight = world.control("production", "io.weight"); !weight.empty()) {
    CHECK(weight == "default 200");
    CHECK(world.control("batch", "io.weight") == "default 50");
    CHECK(world.control("best-effort", "../io.weight") == "default 1");
  }
  CHECK(world.control("production", "memory.max") == "134217728");
  CHECK(world.control("production", "memory.low") == "67108864");
  CHECK(world.control("batch", "memory.low") == "33554432");
  CHECK(eventually([&] { return world.control("batch", "../../memory.low") == "100663296"; }));
  CHECK(world.control("best-effort", "../memory.low") == "0");
}

// Recent kernels discard soft limits, so plain files stand in for the hierarchy.
TEST_CASE("the class sets the soft memory limits of cgroup v1", "[agentlib][class]") {
  TestDirectory directory;
  const CgroupPlace place{.mount = {.directory = directory.path(), .controllers = "cpu,memory"},
                          .directory = directory.path()};
  const auto cgroups = open_cgroups_v1({place}, {.root = "cluster", .agent = "a"});
  REQUIRE(cgroups);
  const auto soft_limit = [&](TaskClass task_class, const std::string& place_of_limit) {
    const std::string group = (*cgroups)->at("t", task_class).directories.at(0);
    const std::string file = group + place_of_limit + "memory.soft_limit_in_bytes";
    std::filesystem::create_directories(group);
    for (const auto& path : {file, group + "/cpu.shares", group + "/memory.limit_in_bytes"})
      std::ofstream(path).flush();
    TaskLimits limits(Resources::parse("mem:64").value());
    limits.task_class = task_class;
    REQUIRE((*cgroups)->make("t", limits));
    return contents_of(file);
  };

  CHECK(soft_limit(TaskClass::production, "/") == "67108864");
  CHECK(soft_limit(TaskClass::batch, "/") == "33554432");
  CHECK(soft_limit(TaskClass::best_effort, "/../") == "0");
}

TEST_CASE("the class orders CPU, IO and OOM kills without cgroups", "[agentlib][class]") {
  ClassWorld world(false);

  const pid_t service = world.start("production", 128);
  const pid_t batch = world.start("batch");
  const pid_t filler = world.start("best-effort");

  CHECK(::sched_getscheduler(service) == ::sched_getscheduler(0));
  CHECK(::sched_getscheduler(filler) == SCHED_IDLE);
  CHECK(::syscall(SYS_ioprio_get, 1, batch) == ProcessPriority::io_low);
  CHECK(::syscall(SYS_ioprio_get, 1, filler) == ProcessPriority::io_idle);
  CHECK(oom_score_of(service) < oom_score_of(batch));
  CHECK(oom_score_of(batch) < oom_score_of(filler));
}

TEST_CASE("a throttled task gets its quota back, also from another agent",
          "[agentlib][cgroup][class]") {
  ClassWorld world;
  if (world.lacks_cgroups()) return;
  const TaskKey key = key_of("best-effort");
  world.start("best-effort");
  const std::vector<TaskUsage> tasks{{.framework = key.framework, .task = key.task}};
  const auto quota = [&] {
    return std::stoi(world.control("best-effort", world.is_v2() ? "cpu.max" : "cpu.cfs_quota_us"));
  };
  std::optional<TaskThrottle> throttle(world.path());

  for (int round = 0; round < 2; ++round)
    throttle->apply(tasks, {.throttled = {key}, .memory_ceiling = 32 << 20});
  CHECK(quota() == 5'000);
  if (world.is_v2()) CHECK(world.control("best-effort", "../memory.high") == "33554432");

  SECTION("the pressure ends") { throttle->apply(tasks, {}); }
  SECTION("the agent stops") { throttle.reset(); }
  SECTION("the agent was killed") { TaskThrottle(world.path()).apply(tasks, {}); }
  CHECK(quota() == 200'000);
  if (world.is_v2()) CHECK(world.control("best-effort", "../memory.high") == "max");

  world.call([&](Launcher& launcher) { launcher.destroy(key); });
  REQUIRE(world.await_end("best-effort"));
  for (const std::string& root : world.roots())
    CHECK_FALSE(std::filesystem::exists(root_for(root, TaskClass::best_effort)));
}

TEST_CASE("each OOM kill of a child is reported once, and the task goes on",
          "[agentlib][cgroup][class]") {
  ClassWorld world;
  if (world.lacks_cgroups()) return;
  const std::string child = "dd if=/dev/zero of=/dev/null bs=64M count=1; ";
  TaskSpec spec = shell_task("t", child + "until [ -e go ]; do sleep 0.1; done; " + child + "true");
  spec.resources = Resources::parse("cpus:1;mem:16").value();

  world.launch(spec);
  REQUIRE(eventually([&] { return world.seen->oom_kills == 1; }));
  world.close();
  world.open({known_row(spec)});
  std::ofstream(sandbox_directory(world.path(), key_of("t")) + "/go").put('\n');

  CHECK(world.await_end("t") == TaskEnd{.exit = TaskExit{}});
  CHECK(world.seen->oom_kills == 1);
}
