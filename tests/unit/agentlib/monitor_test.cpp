// Tests how the agent measures its tasks, and what it does with the result.
#include <sys/stat.h>

#include <future>

#include "agentlib/limits/cgroup.hpp"
#include "agentlib/monitor/load_reporter.hpp"
#include "agentlib/monitor/persistent_volumes.hpp"
#include "agentlib/monitor/unused_resources.hpp"
#include "agentlib/monitor/usage_metrics.hpp"
#include "agentlib/monitor/usage_text.hpp"
#include "cluster/agent.hpp"
#include "cluster/runtime.hpp"
#include "tests/unit/agentlib/support.hpp"

using namespace agent_test;

namespace {

constexpr std::uint64_t megabyte = 1 << 20;

TaskUsage usage_of(const std::string& task, const std::string& resources, Duration cpu,
                   std::uint64_t megabytes, WallTime at = {}) {
  return {.framework = framework,
          .task = TaskId(task),
          .resources = Resources::parse(resources).value(),
          .at = at,
          .cpu_user = cpu,
          .memory_bytes = megabytes * megabyte};
}

// An agent without masters.
struct MonitorWorld {
  explicit MonitorWorld(bool cgroups) {
    AgentOptions options;
    options.directory = directory.path();
    options.resources = Resources::parse("cpus:4;mem:1000").value();
    options.supervisor = CLUSTER_TEST_SUPERVISOR;
    options.cgroups = cgroups;
    auto started = Agent::start(runtime, std::move(options));
    REQUIRE(started);
    agent.emplace(*std::move(started));
  }
  ~MonitorWorld() { static_cast<void>(agent->stop(true).get()); }

  TaskUsage usage() {
    auto all = agent->usage().get();
    REQUIRE(all);
    return all->size() == 1 ? all->front() : TaskUsage{};
  }

  TestDirectory directory;
  Runtime runtime = Runtime::threads({.security = cluster::Insecure{}});
  std::optional<Agent> agent;
};

}  // namespace

TEST_CASE("numbers are found in the kernel's texts", "[agentlib][monitor]") {
  CHECK(number_of("nr_periods 12\nnr_throttled 3\n", "nr_throttled") == 3);
  CHECK(number_of("nr_periods 12\n", "nr") == 0);
  CHECK(number_of("read_bytes: 4096\n", "read_bytes:") == 4096);
  CHECK(first_number("max\n") == 0);
  CHECK(sum_of_devices("8:0 rbytes=10 wbytes=1\n8:16 rbytes=5 wbytes=2\n", "rbytes") == 15);
  CHECK(some_pressure("some avg10=1.50 avg60=0\nfull avg10=0.00\n") == 1.5);
  const NetworkUsage network = network_usage(
      "Inter-|   Receive                                                |  Transmit\n"
      " face |bytes    packets errs drop fifo frame compressed multicast|bytes    packets\n"
      "    lo:  99 9 0 0 0 0 0 0 99 9 0 0 0 0 0 0\n"
      "  eth0: 100 2 3 4 0 0 0 0 500 6 7 8 0 0 0 0\n");
  CHECK(network.received_bytes == 100);
  CHECK(network.received_dropped == 4);
  CHECK(network.sent_bytes == 500);
  CHECK(network.sent_errors == 7);
  CHECK(process_numbers("7 (a) b) S 1 7 7 0 -1 0 0 0 0 0 10 20 30 40 20 0 5 0 99 0") ==
        ProcessNumbers{.user_ticks = 40, .system_ticks = 60, .threads = 5});
  CHECK(process_numbers("7 (a") == std::nullopt);
}

TEST_CASE("an agent tells what its tasks use", "[agentlib][monitor]") {
  const bool cgroups = GENERATE(false, true);
  MonitorWorld world(cgroups);
  if (cgroups && world.agent->isolation().starts_with("none")) {
    MARK_SKIPPED(world.agent->isolation());
    return;
  }
  CHECK(world.usage() == TaskUsage{});
  // Two processes, one of which is busy, and 30 MB of memory.
  TaskSpec spec = shell_task("busy",
                             "(while :; do :; done) & x=$(head -c 30000000 /dev/zero | "
                             "tr '\\0' x); echo ready; wait");
  spec.resources = Resources::parse("cpus:0.5;mem:200").value();
  REQUIRE(world.agent->launch(spec).get());
  REQUIRE(eventually([&] {
    const TaskUsage usage = world.usage();
    return usage.cpu_user >= 100ms && usage.memory_bytes >= 25'000'000;
  }));

  const TaskUsage usage = world.usage();
  CHECK(usage.task == spec.id);
  CHECK(usage.name == spec.name);
  CHECK(usage.resources == spec.resources);
  CHECK(usage.processes >= 2);
  CHECK(usage.threads >= usage.processes);
  CHECK(usage.network == std::nullopt);
  CHECK(usage.memory_limit_bytes == (cgroups ? 200 * megabyte : 0));
  CHECK((usage.cpu_periods > 0) == cgroups);
  const std::string text = to_prometheus(world.agent->metrics());
  CHECK(text.find("cluster_task_cpu_seconds_total{framework=\".host\",job=\"\",task=\"busy\","
                  "mode=\"user\"}") != std::string::npos);
}

TEST_CASE("a task in its own network has its own traffic", "[agentlib][monitor]") {
  MonitorWorld world(false);
  TaskSpec spec = shell_task("lonely", "exec sleep 1000");
  spec.settings.network.mode = NetworkMode::none;
  if (auto launched = world.agent->launch(spec).get(); !launched) {
    MARK_SKIPPED(launched.error().context);
    return;
  }
  REQUIRE(eventually([&] { return world.usage().processes > 0; }));
  CHECK(world.usage().network == NetworkUsage{});
}

TEST_CASE("memory beyond one task's request reduces what others leave idle",
          "[agentlib][monitor][reclaim]") {
  UnusedResources unused(1s);
  const auto estimate = [&](WallTime at) {
    return unused.estimate(
        {usage_of("idle", "mem:1024", 0s, 0, at), usage_of("large", "mem:64", 0s, 320, at)});
  };
  CHECK(estimate(WallTime(0s)).empty());
  CHECK(estimate(WallTime(5s)).to_string() == "mem:768");
}

TEST_CASE("a load report omits small changes, but no loss of idle capacity",
          "[agentlib][monitor][reclaim]") {
  LoadReporter reporter;
  const auto report = [&](Duration at, std::uint64_t megabytes, const char* idle) {
    const TaskUsage lender = usage_of("web", "cpus:8", at / 2, megabytes);
    const TaskUsage guest = usage_of("guest", "revocable_cpus:1", 0s, 0);
    return reporter.update(Time(at), {lender, guest}, {lender}, Resources::parse(idle).value());
  };
  report(0s, 100, "");
  const wire::LoadReport first = report(5s, 100, "cpus:6");
  CHECK(first.measured.to_string() == "cpus:0.5;mem:100");
  CHECK(first.reserved.to_string() == "cpus:8");
  CHECK(first.idle.to_string() == "cpus:5");
  CHECK(report(10s, 105, "cpus:6.1") == first);
  CHECK(report(15s, 105, "cpus:5.9").idle.to_string() == "cpus:4.9");
}

TEST_CASE("what tasks have not used for some minutes counts as unused", "[agentlib][monitor]") {
  UnusedResources unused;
  const auto estimate = [&](std::chrono::seconds at, Duration cpu, std::uint64_t megabytes) {
    return unused.estimate({usage_of("t", "cpus:2;mem:1024", cpu, megabytes, WallTime(at))});
  };
  CHECK(estimate(0s, 0s, 100).empty());
  CHECK(estimate(30s, 30s, 100).empty());  // Too early to tell.
  // It used one processor at most, and may need a quarter more.
  CHECK(estimate(60s, 30s, 100) == Resources::parse("cpus:0.7;mem:896").value());
  for (int minute = 2; minute <= 9; ++minute) estimate(std::chrono::minutes(minute), 30s, 50);
  CHECK(estimate(20min, 30s, 50) == Resources::parse("cpus:2;mem:960").value());
  CHECK(differs_much({}, Resources::parse("mem:64").value()));
  CHECK_FALSE(
      differs_much(Resources::parse("cpus:2").value(), Resources::parse("cpus:1.9").value()));
}

TEST_CASE("volumes are listed with their size, and removed with their contents",
          "[agentlib][monitor]") {
  TestDirectory directory;
  std::filesystem::create_directories(directory.path() + "/data/deep");
  std::ofstream(directory.path() + "/data/deep/file") << std::string(100'000, 'x');
  std::filesystem::create_directory(directory.path() + "/other");
  VolumeUses uses;
  uses["data"] = {.tasks = 2, .bytes_max = 1 << 20};
  const auto rows = list_volumes(directory.path(), uses);
  REQUIRE(rows.size() == 2);
  CHECK(rows[0].name == "data");
  CHECK(rows[0].bytes >= 100'000);
  CHECK(rows[0].tasks == 2);
  CHECK(rows[0].bytes_max == 1 << 20);
  CHECK(rows[0].used_at > WallTime{});
  CHECK(rows[1].tasks == 0);

  CHECK(remove_volume(directory.path(), "../data").error().code == Errc::invalid_argument);
  CHECK(remove_volume(directory.path(), "missing").error().code == Errc::not_found);
  REQUIRE(remove_volume(directory.path(), "data"));
  CHECK(list_volumes(directory.path(), {}).size() == 1);
  CHECK(std::filesystem::exists(directory.path() + "/other"));
  CHECK_FALSE(std::filesystem::exists(directory.path() + "/data"));
}
