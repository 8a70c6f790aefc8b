// Tests how the agent uses the machine's cgroups.
#include "agentlib/limits/cgroup.hpp"

#include <filesystem>
#include <fstream>
#include "agentlib/limits/machine.hpp"
#include "agentlib/limits/process_budget.hpp"
#include "cluster/agent.hpp"
#include "tests/unit/agentlib/support.hpp"

using namespace agent_test;

TEST_CASE("hierarchies are found among the mounts", "[agentlib][cgroup]") {
  auto mounts = parse_mounts(
      "23 1 0:21 / /proc rw - proc proc rw\n"
      "32 31 0:29 / /sys/fs/cgroup/cpu rw,relatime shared:5 - cgroup cgroup rw,cpu,cpuacct\n"
      "41 31 0:38 / /sys/fs/cgroup/unified rw,relatime - cgroup2 cgroup2 rw\n"
      "broken line\n");
  REQUIRE(mounts.size() == 2);
  CHECK(mounts[0].directory == "/sys/fs/cgroup/cpu");
  CHECK_FALSE(mounts[0].is_v2);
  CHECK(mounts[0].has("cpuacct"));
  CHECK_FALSE(mounts[0].has("memory"));
  CHECK(mounts[1].is_v2);
}

TEST_CASE("cpus become the kernel's numbers, within its bounds", "[agentlib][cgroup]") {
  CHECK(cpu_quota_us(Scalar::whole(2)) == 200'000);
  CHECK(cpu_quota_us(Scalar::thousandths(1)) == 1000);
  CHECK(cpu_shares(Scalar::thousandths(500)) == 512);
  CHECK(cpu_shares(Scalar::thousandths(1)) == 2);
  CHECK(cpu_weight(Scalar::whole(1)) == 100);
  CHECK(cpu_weight(Scalar::whole(1000)) == 10000);
}

TEST_CASE("where a hierarchy can't be used, the reason is told", "[agentlib][cgroup]") {
  TestDirectory directory;
  CgroupOptions options{.root = "cluster", .agent = "agent-x"};
  CgroupPlace place{.mount = {.directory = directory.path(), .is_v2 = true},
                    .directory = directory.path()};
  auto v2 = open_cgroups_v2(place, options);
  REQUIRE_FALSE(v2);
  CHECK(v2.error().context.find("has no cpu controller") != std::string::npos);
  place.mount = {.directory = "/no/such/mount", .controllers = "cpu,memory"};
  auto v1 = open_cgroups_v1({place}, options);
  REQUIRE_FALSE(v1);
  CHECK(v1.error().context.find("cannot make /no/such/mount/cluster") != std::string::npos);
}

TEST_CASE("cgroup v2 gets all limits of a task", "[agentlib][cgroup]") {
  std::string why = "no cgroup v2 is mounted";
  for (const CgroupPlace& place : own_places()) {
    if (!place.mount.is_v2) continue;
    auto cgroups = open_cgroups_v2(
        place, {.root = "cluster-test-" + std::to_string(::getpid()), .agent = "agent-test"});
    if (!cgroups) {
      why = cgroups.error().context;
      continue;
    }
    TaskLimits limits(Resources::parse("cpus:0.5;mem:64").value());
    if ((*cgroups)->has("pids")) limits.processes_max = 7;
    if ((*cgroups)->has("cpuset")) limits.cpuset = "0";
    const auto group = (*cgroups)->make("t", limits);
    REQUIRE(group);
    const std::string& directory = group->directories.at(0);
    CHECK(contents_of(directory + "/cpu.max") == "50000 100000\n");
    CHECK(contents_of(directory + "/cpu.weight") == "50\n");
    CHECK(contents_of(directory + "/memory.max") == "67108864\n");
    if (limits.processes_max != 0) CHECK(contents_of(directory + "/pids.max") == "7\n");
    if (!limits.cpuset.empty()) CHECK(contents_of(directory + "/cpuset.cpus") == "0\n");
    CHECK(remove_cgroup(*group));
    (*cgroups)->leave();
    return;
  }
  MARK_SKIPPED(why);
}

TEST_CASE("a machine keeps some of its processes for itself", "[agentlib][cgroup]") {
  TestDirectory directory;
  const std::string top = directory.path();
  std::filesystem::create_directories(top + "/cluster/agent");
  std::ofstream(top + "/cluster/pids.max") << "max";
  for (const char* file : {"/pid_max", "/threads-max"}) std::ofstream(top + file) << "200000\n";
  std::ofstream(top + "/pids.max") << "max\n";
  const std::string lowest = GENERATE("/pid_max", "/threads-max", "/pids.max");
  std::ofstream(top + lowest) << "32768\n";
  TaskLimits limits;
  limits.processes_max = 4'000'000;

  CHECK(share_processes(top + "/cluster/agent", limits, top) == 4'000'000);
  CHECK(contents_of(top + "/cluster/pids.max") == "28672");
  limits.is_confined = true;
  CHECK(share_processes(top + "/cluster/agent", limits, top) == 7168);
  limits.processes_max = 4096;
  CHECK(share_processes(top + "/cluster/agent", limits, top) == 4096);
}

TEST_CASE("a machine keeps some of its memory for itself", "[agentlib]") {
  CHECK(usable_mem_mib(2048) == 1536);
  CHECK(usable_mem_mib(65536) == 64512);
  CHECK(detect_resources().cpus() > Scalar());
  CHECK(detect_resources().mem() > Scalar());
}

TEST_CASE("ids that could lead out of a directory are not safe", "[agentlib]") {
  CHECK(is_safe({FrameworkId("a.b_c-9"), TaskId("t")}));
  CHECK(is_safe(hosts_key(TaskId("t"))));
  for (const char* id : {"..", "a/b", ""}) {
    CHECK_FALSE(is_safe({FrameworkId(id), TaskId("t")}));
    CHECK_FALSE(is_safe({FrameworkId("f"), TaskId(id)}));
  }
  CHECK_FALSE(is_safe({FrameworkId(std::string(201, 'f')), TaskId("t")}));
}
