// Tests when the agent throttles and evicts best-effort tasks.
#include "agentlib/monitor/eviction.hpp"

#include "tests/unit/agentlib/support.hpp"

using namespace agent_test;

namespace {

// An agent that offers 2 CPUs and 1000 MiB of a machine with 8 GiB.
struct PressureWorld {
  static TaskUsage task(const char* name, const std::string& resources, std::uint64_t mebibytes) {
    return {.framework = framework,
            .task = TaskId(name),
            .resources = Resources::parse(resources).value(),
            .memory_bytes = mebibytes << 20};
  }

  // Lets a second pass in which the service uses this much, and describes the verdict.
  std::string step(std::uint64_t mebibytes, Duration cpu = {}) {
    service.memory_bytes = mebibytes << 20;
    service.cpu_user += cpu;
    verdict = eviction.judge(now += 1s, load, {service}, best_effort);
    std::string text;
    for (const auto& victim : verdict.victims) text += "evict " + victim.key.task.value() + ";";
    for (const TaskKey& key : verdict.throttled) text += "throttle " + key.task.value() + ";";
    return text;
  }

  Eviction eviction{Resources::parse("cpus:2;mem:1000").value()};
  MachineLoad load{.cpus = 8, .memory_bytes = 8192ULL << 20, .available_bytes = 4096ULL << 20};
  TaskUsage service = task("service", "cpus:2;mem:1000", 0);
  std::vector<TaskUsage> best_effort{task("large", "cpus:1;mem:400", 400),
                                     task("small", "cpus:0.5;mem:100", 100)};
  Time now{};
  Eviction::Verdict verdict;
};

}  // namespace

TEST_CASE_METHOD(PressureWorld, "a growing service throttles best-effort tasks, then evicts one",
                 "[agentlib][eviction]") {
  CHECK(step(300).empty());
  CHECK(verdict.memory_ceiling == 700U << 20);
  CHECK(step(480) == "throttle large;throttle small;");
  CHECK(verdict.is_under_pressure);
  CHECK(step(300).empty());  // A short peak costs no work.
  CHECK_FALSE(verdict.is_under_pressure);

  CHECK(step(480) == "throttle large;throttle small;");
  CHECK(step(480) == "throttle large;throttle small;");
  REQUIRE(step(480) == "evict large;");
  CHECK_THAT(verdict.victims[0].why, Catch::Contains("480 of the agent's 1000 MiB"));
  for (int second = 0; second < 5; ++second) CHECK(step(480).empty());  // It is still stopping.
}

TEST_CASE_METHOD(PressureWorld, "an acute shortage evicts enough tasks at once",
                 "[agentlib][eviction]") {
  CHECK(step(950) == "evict large;evict small;");
}

TEST_CASE_METHOD(PressureWorld, "tasks above their request are evicted first",
                 "[agentlib][eviction]") {
  best_effort[1].memory_bytes = 300 << 20;
  CHECK(step(400) == "evict small;");
}

TEST_CASE_METHOD(PressureWorld, "on unreserved capacity only the machine's memory evicts",
                 "[agentlib][eviction]") {
  service = task("service", "cpus:0.5;mem:500", 0);
  for (int second = 0; second < 20; ++second) CHECK(step(900, 2s).empty());

  load.available_bytes = 300 << 20;
  REQUIRE(step(900) == "evict large;");
  CHECK_THAT(verdict.victims[0].why, Catch::Contains("300 MB"));
  CHECK(step(900).empty());
  best_effort.erase(best_effort.begin());
  CHECK(step(900) == "evict small;");
  best_effort.clear();
  CHECK(step(900).empty());
  CHECK(verdict.is_under_pressure);
  load.available_bytes = 1000 << 20;
  step(900);
  CHECK_FALSE(verdict.is_under_pressure);
}

TEST_CASE_METHOD(PressureWorld, "memory stalls evict only when the machine is nearly full",
                 "[agentlib][eviction]") {
  load.memory_pressure = 30;
  CHECK(step(100).empty());
  load.available_bytes = 1000 << 20;
  CHECK(step(100) == "throttle large;throttle small;");
  step(100);
  CHECK(step(100) == "evict large;");
}

TEST_CASE_METHOD(PressureWorld, "borrowed CPUs are returned when their owner keeps using them",
                 "[agentlib][eviction]") {
  const std::string cpus = GENERATE("cpus:1", "revocable_cpus:1");
  service = task("service", "cpus:1.5", 0);
  best_effort[0] = task("large", cpus, 1);
  for (int second = 0; second < 30; ++second) CHECK(step(1, 1s).empty());
  for (int second = 0; second < 9; ++second) CHECK(step(1, 2s) == "throttle large;throttle small;");
  CHECK(step(1, 2s) == "evict large;");
}
