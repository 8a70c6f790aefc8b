// Tests the driver with a checkpoint whose disk fills up.
#include "agentlib/driver.hpp"

#include <mutex>

#include "runtime/net/threads/threads_host.hpp"
#include "tests/unit/agentlib/support.hpp"

using namespace agent_test;

namespace {

class PlayedCheckpoint final : public Checkpoint {
 public:
  Result<void> commit(const std::vector<Change>& changes) override {
    if (is_full) return Error{Errc::disk_full, "no space left"};
    for (const Change& change : changes) {
      if (const auto* put = std::get_if<PutTask>(&change)) rows_[put->row.key] = put->row;
      if (const auto* remove = std::get_if<RemoveTask>(&change)) rows_.erase(remove->key);
    }
    return {};
  }
  Result<Saved> reload() override {
    reloads += 1;
    Saved saved{.identity = {.agent = AgentId("agent-1")}, .tasks = {}};
    for (const auto& [key, row] : rows_) saved.tasks.push_back(row);
    return saved;
  }

  std::atomic<bool> is_full{false};
  std::atomic<int> reloads{0};

 private:
  std::map<TaskKey, TaskRow> rows_;
};

// Node thread only.
class PlayedLauncher final : public Launcher {
 public:
  explicit PlayedLauncher(runtime::Host& host) : host_(host) {}

  void start(LaunchObserver& observer, const std::vector<TaskRow>& known) override {
    starts += 1;
    found = known.size();
    if (!ends_known) return;
    for (const TaskRow& row : known) {
      host_.post([&observer, key = row.key] { observer.on_task_ended(key, {.exit = TaskExit{}}); });
    }
  }
  void launch(const TaskKey& key, const Bytes&, bool) override {
    launched.push_back(key.task.value());
  }
  void restart(const TaskKey& key, const Bytes&, bool, std::uint32_t) override {
    launched.push_back(key.task.value());
  }
  void terminate(const TaskKey&) override {}
  void destroy(const TaskKey&) override {}
  void forget(const TaskKey&) override {}
  std::string isolation() const override { return "none"; }

  // Like a real launcher, reports at each start that the known tasks have ended.
  bool ends_known = false;
  int starts = 0;
  std::size_t found = 0;
  std::vector<std::string> launched;

 private:
  runtime::Host& host_;
};

class NoProber final : public Prober {
 public:
  void begin(const TaskKey&, std::uint64_t, const HealthCheck&, Done) override {}
  void abandon(const TaskKey&, std::uint64_t) override {}
  void abandon_all() override {}
};

struct DriverWorld {
  net::ThreadsHost host{RuntimeOptions{.security = Insecure{}}};
  std::shared_ptr<PlayedCheckpoint> checkpoint = std::make_shared<PlayedCheckpoint>();
  PlayedLauncher launcher{host};
  NoProber prober;
  std::vector<TaskStatus> reports;
  std::unique_ptr<AgentDriver> driver;

  explicit DriverWorld(Duration disk_pause) {
    runtime::run_on_node(host, [&] {
      driver = std::make_unique<AgentDriver>(
          host, launcher, prober, checkpoint, CoreOptions{.disk_pause = disk_pause},
          Saved{.identity = {.agent = AgentId("agent-1")}, .tasks = {}},
          AgentDriver::Observers{
              .on_registration = [](bool) {},
              .on_failed = [](const Error& error) { FAIL("failed: " << error.message()); },
              .on_stopped = [] {},
              .on_report = [this](const TaskStatus& status) { reports.push_back(status); }});
    });
  }
  ~DriverWorld() {
    runtime::run_on_node(host, [&] { driver.reset(); });
  }

  template <class F>
  auto on_node(F f) {
    decltype(f()) value{};
    runtime::run_on_node(host, [&] { value = f(); });
    return value;
  }
  Result<void> launch(const std::string& task) {
    return on_node([&] { return driver->launch(shell_task(task, "true"), false); });
  }
  std::size_t launched() {
    return on_node([&] { return launcher.launched.size(); });
  }
};

}  // namespace

TEST_CASE("an agent whose disk was full goes on with what is durable once there is room",
          "[agentlib][driver]") {
  DriverWorld world(20ms);
  REQUIRE(world.launch("before"));
  REQUIRE(eventually([&] { return world.launched() == 1; }));

  world.checkpoint->is_full = true;
  CHECK(world.launch("during"));  // The driver accepts the task and then cannot write it.
  REQUIRE(eventually([&] { return world.on_node([&] { return world.launcher.starts; }) == 2; }));
  CHECK(world.on_node([&] { return world.launcher.found; }) == 1);
  REQUIRE(eventually([&] {
    return world.on_node(
        [&] { return !world.reports.empty() && world.reports.back().task == TaskId("during"); });
  }));
  CHECK(world.on_node([&] { return world.reports.back().state; }) == TaskState::dropped);
  CHECK(world.on_node([&] { return world.reports.back().reason; }) == "disk");

  world.checkpoint->is_full = false;
  REQUIRE(eventually([&] { return world.launch("after").has_value(); }));
  REQUIRE(eventually([&] { return world.launched() == 2; }));
  CHECK(world.on_node([&] { return world.launcher.launched; }) ==
        std::vector<std::string>{"before", "after"});
}

TEST_CASE("an agent whose disk stays full waits before it opens its checkpoint once more",
          "[agentlib][driver]") {
  constexpr Duration pause = 300ms;
  DriverWorld world(pause);
  REQUIRE(world.launch("t"));
  REQUIRE(eventually([&] { return world.launched() == 1; }));

  const Time begin = world.host.now();
  world.checkpoint->is_full = true;
  world.on_node([&] { return world.launcher.ends_known = true; });
  CHECK(world.launch("during"));  // This fails first, and then the end of `t`, again and again.
  REQUIRE(eventually([&] { return world.checkpoint->reloads >= 2; }));
  CHECK(world.host.now() - begin >= pause);

  world.checkpoint->is_full = false;
  CHECK(eventually([&] {
    return world.on_node([&] {
      return world.reports.back().task == TaskId("t") &&
             world.reports.back().state == TaskState::finished;
    });
  }));
}
