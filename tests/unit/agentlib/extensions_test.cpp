// Tests the extensions of the host program: GPUs, log sinks and launchers.
#include <unistd.h>

#include <mutex>

#include "agentlib/extensions/gpu_launcher.hpp"
#include "agentlib/extensions/gpu_pool.hpp"
#include "agentlib/limits/cgroup.hpp"
#include "agentlib/limits/device_filter.hpp"
#include "cluster/agent.hpp"
#include "cluster/runtime.hpp"
#include "runtime/net/threads/threads_host.hpp"
#include "tests/unit/agentlib/support.hpp"

using namespace agent_test;

namespace {

// An agent without masters, and the latest status of its tasks.
class ExtendedAgent {
 public:
  ExtendedAgent(const std::string& directory, AgentOptions options) {
    options.directory = directory;
    options.supervisor = CLUSTER_TEST_SUPERVISOR;
    auto started = Agent::start(runtime_, std::move(options));
    REQUIRE(started);
    agent.emplace(*std::move(started));
    agent->on_task([this](const TaskStatus& status) {
      std::lock_guard lock(mutex_);
      latest_[status.task.value()] = status;
    });
  }
  ~ExtendedAgent() { agent.reset(); }

  TaskStatus latest(const std::string& task) {
    std::lock_guard lock(mutex_);
    return latest_[task];
  }
  TaskStatus end_of(const std::string& task) {
    REQUIRE(eventually([&] { return is_terminal(latest(task).state); }));
    return latest(task);
  }
  std::string output_of(const std::string& task) {
    return contents_of(agent->sandbox_of(TaskId(task)) + "/stdout");
  }

  std::optional<Agent> agent;

 private:
  std::mutex mutex_;
  std::map<std::string, TaskStatus> latest_;
  Runtime runtime_ = Runtime::threads({.security = cluster::Insecure{}});
};

// Two devices that exist on every machine and that tasks here do not need.
Gpus fake_gpus() {
  return {
      .all = {{.id = "first", .files = {"/dev/full"}}, {.id = "second", .files = {"/dev/zero"}}},
      .variable = "FAKE_DEVICES"};
}

TaskSpec gpu_task(const std::string& id, const std::string& gpus, const std::string& shell) {
  TaskSpec spec = shell_task(id, shell, 100ms);
  spec.resources = Resources::parse("cpus:0.1;mem:64;gpus:" + gpus).value();
  return spec;
}

// Says for each device whether the task may open it.
const std::string try_devices =
    "for file in full zero; do (: < /dev/$file) 2>/dev/null && echo $file; done; ";

// Runs tasks as functions of this program.
class FunctionLauncher final : public TaskLauncher {
 public:
  void launch(const LaunchedTask& task, LaunchEvents events) override {
    if (task.spec.command.argv.at(0) != "greet") {
      return events.on_ended({.reason = "launch_failed", .message = "there is no such function"});
    }
    events.on_started();
    std::ofstream(task.sandbox + "/stdout") << "hello\n";
    if (task.spec.command.argv.size() == 1) return events.on_ended({.exit = TaskExit{.code = 3}});
    std::lock_guard lock(mutex);
    waiting[task.spec.id] = std::move(events);
  }
  void recover(const LaunchedTask& task, LaunchEvents events) override {
    events.on_started();
    std::lock_guard lock(mutex);
    waiting[task.spec.id] = std::move(events);
  }
  void terminate(const FrameworkId&, const TaskId& task) override {
    std::lock_guard lock(mutex);
    if (auto events = waiting.extract(task)) {
      events.mapped().on_ended({.exit = TaskExit{.signal = 15}});
    }
  }
  void destroy(const FrameworkId& framework_id, const TaskId& task) override {
    terminate(framework_id, task);
  }

  std::mutex mutex;
  std::map<TaskId, LaunchEvents> waiting;
};

class NoLauncher final : public Launcher {
 public:
  void start(LaunchObserver&, const std::vector<TaskRow>&) override {}
  void launch(const TaskKey&, const Bytes& spec, bool) override { launched = spec; }
  void restart(const TaskKey&, const Bytes&, bool, std::uint32_t) override {}
  void terminate(const TaskKey&) override {}
  void destroy(const TaskKey&) override {}
  void forget(const TaskKey&) override {}

  Bytes launched;
  std::string isolation() const override { return "none"; }
};

}  // namespace

TEST_CASE("a launch looks for GPUs again only if the task gets some", "[agentlib][extensions]") {
  int looks = 0;
  int looks_without = 0;
  net::ThreadsHost host{RuntimeOptions{.security = cluster::Insecure{}}};
  runtime::run_on_node(host, [&] {
    const auto pool = std::make_shared<GpuPool>(fake_gpus(), [&] {
      ++looks;
      return fake_gpus();
    });
    GpuLauncher launcher(host, std::make_unique<NoLauncher>(), pool, GpuOptions{});
    launcher.launch(key_of("none"), wire::encode(shell_task("none", "true")), false);
    looks_without = looks;
    launcher.launch(key_of("one"), wire::encode(gpu_task("one", "1", "true")), false);
  });
  CHECK(looks_without == 0);
  CHECK(looks == 1);
}

TEST_CASE("a GPU belongs to one task at a time, and an ended task gives way",
          "[agentlib][extensions]") {
  GpuPool pool(fake_gpus());
  CHECK(pool.take("a", Scalar::whole(1))->at(0).id == "first");
  CHECK(pool.take("a", Scalar::whole(1))->at(0).id == "first");  // For a restart.
  CHECK(pool.take("b", Scalar::whole(2)) == std::nullopt);
  CHECK(pool.take("b", Scalar::whole(1))->at(0).id == "second");
  CHECK(pool.hidden_files("a") == std::vector<std::string>{"/dev/zero"});
  CHECK(pool.hidden_files("other").size() == 2);
  pool.end("a");
  CHECK(pool.take("c", Scalar::whole(1))->at(0).id == "first");
  GpuPool later(fake_gpus());
  later.keep("b", {"second"}, Scalar::whole(1));
  CHECK(later.take("d", Scalar::whole(2)) == std::nullopt);
  CHECK(later.take("b", Scalar::whole(1))->at(0).id == "second");
}

TEST_CASE("parts of GPUs fill those that others share", "[agentlib][extensions]") {
  GpuPool pool(fake_gpus());
  const auto take = [&](const std::string& task, std::int64_t thousandths) -> std::string {
    const auto gpus = pool.take(task, Scalar::thousandths(thousandths));
    return gpus ? gpus->at(0).id : "none";
  };
  CHECK(take("a", 500) == "first");
  CHECK(take("b", 600) == "second");
  CHECK(take("c", 400) == "second");
  CHECK(take("d", 600) == "none");
  CHECK(take("e", 1000) == "none");
  pool.end("a");
  CHECK(take("f", 300) == "first");
  CHECK(take("a", 500) == "first");  // It starts again.
  pool.end("a");
  CHECK(take("g", 600) == "first");
  CHECK(take("a", 500) == "none");
}

TEST_CASE("NVIDIA's GPUs are found by their driver", "[agentlib][extensions]") {
  TestDirectory root;
  CHECK(find_nvidia_gpus(root.path()).all.empty());
  const std::string gpu = root.path() + "/proc/driver/nvidia/gpus/0000:00:1e.0";
  std::filesystem::create_directories(gpu);
  std::filesystem::create_directories(root.path() + "/dev");
  std::ofstream(root.path() + "/dev/nvidiactl").put('x');
  std::ofstream(gpu + "/information") << "Model: \t\t Tesla T4\nGPU UUID: \t GPU-5d3f\n"
                                         "Bus Type: \t PCIe\nDevice Minor: \t 3\n";
  const Gpus found = find_nvidia_gpus(root.path());
  CHECK(found.all == std::vector<Gpu>{{.id = "GPU-5d3f", .files = {"/dev/nvidia3"}}});
  CHECK(found.shared_files == std::vector<std::string>{"/dev/nvidiactl"});
}

TEST_CASE("GPUs have numbers until their driver knows their ids, and files that appear later",
          "[agentlib][extensions]") {
  TestDirectory root;
  const std::string gpu = root.path() + "/proc/driver/nvidia/gpus/0000:00:1e.0";
  std::filesystem::create_directories(gpu);
  std::filesystem::create_directories(root.path() + "/dev");
  std::ofstream(gpu + "/information") << "GPU UUID: \t GPU-?"
                                         "?-?"
                                         "?\nDevice Minor: \t 3\n";
  const auto find = [&] { return find_nvidia_gpus(root.path()); };
  GpuPool pool(find(), find);
  CHECK(pool.take("a", Scalar::whole(1))->at(0).id == "3");
  CHECK(pool.gpus().shared_files.empty());

  std::ofstream(gpu + "/information") << "GPU UUID: \t GPU-5d3f\nDevice Minor: \t 3\n";
  std::ofstream(root.path() + "/dev/nvidia-uvm").put('x');
  pool.look_again();
  CHECK(pool.take("a", Scalar::whole(1))->at(0).id == "GPU-5d3f");
  CHECK(pool.gpus().shared_files == std::vector<std::string>{"/dev/nvidia-uvm"});
  CHECK(pool.hidden_files("b") == std::vector<std::string>{"/dev/nvidia3", "/dev/nvidia-uvm"});

  GpuPool later(find(), find);  // An agent that finds the task again.
  later.keep("a", {"3"}, Scalar::whole(1));
  CHECK(later.take("b", Scalar::whole(1)) == std::nullopt);
}

TEST_CASE("CUDA gets the UUID of a GPU, or no variable", "[agentlib][extensions]") {
  std::vector<std::map<std::string, std::string>> seen;
  net::ThreadsHost host{RuntimeOptions{.security = cluster::Insecure{}}};
  runtime::run_on_node(host, [&] {
    const Gpus gpus{.all = {{"1", {"/dev/nvidia1"}}, {"GPU-5d3f", {"/dev/nvidia2"}}}};
    auto inner = std::make_unique<NoLauncher>();
    const Bytes& launched = inner->launched;
    GpuLauncher launcher(host, std::move(inner), std::make_shared<GpuPool>(gpus), GpuOptions{});
    for (const char* id : {"a", "b"}) {
      launcher.launch(key_of(id), wire::encode(gpu_task(id, "1", "true")), false);
      seen.push_back(wire::decode_task_spec(launched.view())->command.environment);
    }
  });
  CHECK(seen.at(0).at("CLUSTER_GPUS") == "1");
  CHECK(!seen.at(0).contains("CUDA_VISIBLE_DEVICES"));
  CHECK(seen.at(1).at("CUDA_VISIBLE_DEVICES") == "GPU-5d3f");
}

TEST_CASE("a task can use only its own GPUs, also after a restart of the agent",
          "[agentlib][extensions]") {
  TestDirectory directory;
  AgentOptions options;
  options.find_gpus = fake_gpus;
  {
    ExtendedAgent world(directory.path(), options);
    CHECK(world.agent->resources().scalar("gpus") == Scalar::whole(2));
    if (!world.agent->isolation().starts_with("cgroup") || ::geteuid() != 0) {
      MARK_SKIPPED("devices cannot be refused here: " << world.agent->isolation());
      return;
    }
    REQUIRE(world.agent->launch(shell_task("none", try_devices + "echo $FAKE_DEVICES")).get());
    REQUIRE(world.agent->launch(gpu_task("half", "1.5", "true")).get());
    REQUIRE(world.agent
                ->launch(gpu_task("one", "1",
                                  try_devices + "echo $FAKE_DEVICES; exec sleep "
                                                "1000"))
                .get());
    CHECK(world.end_of("none").state == TaskState::finished);
    CHECK(world.output_of("none") == "\n");
    CHECK(world.end_of("half").message.find("whole GPUs") != std::string::npos);
    REQUIRE(eventually([&] { return world.output_of("one") == "full\nfirst\n"; }));
  }
  ExtendedAgent world(directory.path(), options);
  REQUIRE(world.agent->launch(gpu_task("two", "1", try_devices + "echo $FAKE_DEVICES")).get());
  CHECK(world.end_of("two").state == TaskState::finished);
  CHECK(world.output_of("two") == "zero\nsecond\n");
  REQUIRE(world.agent->launch(gpu_task("many", "2", "true")).get());
  CHECK(world.end_of("many").message.find("fewer than 2 are free") != std::string::npos);
  REQUIRE(world.agent->stop(true).get());
}

TEST_CASE("cgroup v2 refuses devices with a program in the kernel", "[agentlib][extensions]") {
  for (const CgroupPlace& place : own_places()) {
    if (!place.mount.is_v2 || ::geteuid() != 0) continue;
    const std::string group = place.mount.directory + "/cluster-test-" + std::to_string(::getpid());
    if (!make_group_directory(group)) break;
    const auto refused = refuse_devices_v2(group, {"/dev/full"});
    if (refused) CHECK(refuse_devices_v2(group, {"/dev/zero"}, DeviceAccess::write));
    const int code = refused ? std::system(("/bin/sh -c 'echo $$ > " + group +
                                            "/cgroup.procs; (: < /dev/zero) && ! (: < /dev/full) "
                                            "2>/dev/null && ! (: > /dev/zero) 2>/dev/null'")
                                               .c_str())
                             : 0;
    REQUIRE(eventually([&] { return remove_cgroup({.directories = {group}}); }));
    if (!refused) break;
    CHECK(code == 0);
    return;
  }
  MARK_SKIPPED("this machine has no cgroup v2 that this user may use");
}

TEST_CASE("a sink gets all output of a task in order, also what it refused at first",
          "[agentlib][extensions]") {
  TestDirectory directory;
  std::mutex mutex;
  std::string texts[2];
  int ends = 0;
  bool has_refused = false;
  bool is_in_order = true;
  AgentOptions options;
  options.cgroups = false;
  options.output_sink = [&](const TaskOutput& output) -> Result<void> {
    std::lock_guard lock(mutex);
    if (!std::exchange(has_refused, true)) return Error{Errc::overloaded, "later"};
    std::string& text = texts[output.standard_error ? 1 : 0];
    is_in_order = is_in_order && output.task == TaskId("t") && output.offset == text.size();
    text += output.data;
    if (output.ended) ++ends;
    return {};
  };
  ExtendedAgent world(directory.path(), options);
  REQUIRE(world.agent->launch(shell_task("t", "echo one; echo wrong >&2; echo two")).get());
  REQUIRE(eventually([&] {
    std::lock_guard lock(mutex);
    return ends == 2;
  }));
  CHECK(is_in_order);
  CHECK(texts[0] == "one\ntwo\n");
  CHECK(texts[1] == "wrong\n");
}

TEST_CASE("a sink gets the output of each container of a task", "[agentlib][extensions]") {
  TestDirectory directory;
  std::mutex mutex;
  std::map<std::string, std::string> texts;
  AgentOptions options;
  options.cgroups = false;
  options.output_sink = [&](const TaskOutput& output) -> Result<void> {
    std::lock_guard lock(mutex);
    texts[output.container + (output.standard_error ? " error" : "")] += output.data;
    return {};
  };
  ExtendedAgent world(directory.path(), options);
  TaskSpec spec = shell_task("t", "echo own");
  spec.settings.containers = {
      {.name = "setup", .kind = ContainerKind::init, .command = {"sh", "-c", "echo ready >&2"}}};
  REQUIRE(world.agent->launch(spec).get());
  CHECK(eventually([&] {
    std::lock_guard lock(mutex);
    return texts[""] == "own\n" && texts["setup error"] == "ready\n";
  }));
}

TEST_CASE("the host program can run tasks in its own way", "[agentlib][extensions]") {
  TestDirectory directory;
  const auto launcher = std::make_shared<FunctionLauncher>();
  AgentOptions options;
  options.launcher = launcher;
  const auto task = [](const std::string& id, std::vector<std::string> command) {
    TaskSpec spec = shell_task(id, "");
    spec.command = {.argv = std::move(command)};
    return spec;
  };
  {
    ExtendedAgent world(directory.path(), options);
    REQUIRE(world.agent->launch(task("short", {"greet"})).get());
    CHECK(world.end_of("short").exit == TaskExit{.code = 3});
    CHECK(world.output_of("short") == "hello\n");
    REQUIRE(world.agent->launch(task("wrong", {"unknown"})).get());
    CHECK(world.end_of("wrong").reason == "launch_failed");
    TaskSpec isolated = task("isolated", {"greet"});
    isolated.settings.read_only = true;
    CHECK(world.agent->launch(isolated).get().error().code == Errc::unsupported);
    REQUIRE(world.agent->launch(task("long", {"greet", "forever"})).get());
    REQUIRE(eventually([&] { return world.latest("long").state == TaskState::running; }));
  }
  launcher->waiting.clear();
  ExtendedAgent world(directory.path(), options);
  REQUIRE(eventually([&] {
    std::lock_guard lock(launcher->mutex);
    return launcher->waiting.contains(TaskId("long"));
  }));
  world.agent->kill(TaskId("long"));
  CHECK(world.end_of("long").state == TaskState::killed);
}
