// Finds the agent's own control groups and limits, in directories that look like the kernel's.
#include "agentlib/limits/cgroup_place.hpp"

#include <sys/xattr.h>

#include <cstdlib>

#include "agentlib/limits/cgroup.hpp"
#include "tests/unit/agentlib/support.hpp"

using namespace agent_test;

namespace {

class GroupTree {
 public:
  // Makes a group with its files. An empty `path` means the root.
  void make(const std::string& path,
            const std::vector<std::pair<std::string, std::string>>& files) {
    std::filesystem::create_directories(at(path));
    for (const auto& [name, content] : files) std::ofstream(at(path) + "/" + name) << content;
  }
  // Makes a cgroup v2 group without restrictions.
  void make_v2(const std::string& path) {
    make(path, {{"cgroup.controllers", "cpu memory pids\n"},
                {"cgroup.subtree_control", ""},
                {"cgroup.procs", ""},
                {"cgroup.type", "domain\n"}});
  }
  std::string at(const std::string& path) const {
    return path.empty() ? directory_.path() : directory_.path() + "/" + path;
  }
  std::string content(const std::string& path) const { return contents_of(at(path)); }
  CgroupPlace place_v2(const std::string& path) const {
    return {.mount = {.directory = at(""), .is_v2 = true}, .directory = at(path)};
  }
  std::string mountinfo(const std::string& root, const std::string& type) const {
    return "30 20 0:1 " + root + " " + at("") + " rw - " + type + "\n";
  }

 private:
  TestDirectory directory_;
};

CgroupLimits limits_of(const GroupTree& tree, const std::string& root, const std::string& type,
                       const std::string& own) {
  return smallest_limits(find_places(tree.mountinfo(root, type), own));
}

}  // namespace

TEST_CASE("the smallest limit of a group and all around it counts, in cgroup v2",
          "[agentlib][cgroup]") {
  GroupTree tree;
  tree.make("", {});
  tree.make("a.slice", {{"cpu.max", "150000 100000\n"}, {"memory.max", "max\n"}});
  tree.make("a.slice/b.service", {{"cpu.max", "max 100000\n"}, {"memory.max", "1073741824\n"}});
  const CgroupLimits limits = limits_of(tree, "/", "cgroup2 cgroup2 rw", "0::/a.slice/b.service\n");
  CHECK(limits.cpus == Scalar::thousandths(1500));
  CHECK(limits.mem_bytes == 1 << 30);

  tree.make("a.slice", {{"memory.max", "536870912\n"}});
  CHECK(limits_of(tree, "/", "cgroup2 cgroup2 rw", "0::/a.slice/b.service\n").mem_bytes ==
        512 << 20);
}

TEST_CASE("the smallest limit of a group and all around it counts, in cgroup v1",
          "[agentlib][cgroup]") {
  GroupTree tree;
  tree.make("", {{"cpu.cfs_quota_us", "-1\n"},
                 {"cpu.cfs_period_us", "100000\n"},
                 {"memory.limit_in_bytes", "9223372036854771712\n"}});
  tree.make("docker", {{"cpu.cfs_quota_us", "400000\n"}, {"cpu.cfs_period_us", "100000\n"}});
  tree.make("docker/one", {{"cpu.cfs_quota_us", "50000\n"},
                           {"cpu.cfs_period_us", "100000\n"},
                           {"memory.limit_in_bytes", "2147483648\n"},
                           {"memory.stat", "cache 0\nhierarchical_memory_limit 1073741824\n"}});
  const std::string own = "5:memory,cpu:/docker/one\n1:name=systemd:/docker/one\n0::/\n";
  const CgroupLimits limits = limits_of(tree, "/", "cgroup cgroup rw,memory,cpu", own);
  CHECK(limits.cpus == Scalar::thousandths(500));
  CHECK(limits.mem_bytes == 1 << 30);
}

TEST_CASE("a container that sees only its own group finds that group's limits",
          "[agentlib][cgroup]") {
  GroupTree tree;
  tree.make("", {{"memory.limit_in_bytes", "268435456\n"}});
  const std::string type = "cgroup cgroup ro,memory";
  const CgroupLimits expected{.cpus = {}, .mem_bytes = 256 << 20};
  // The mount may show the container's group while paths are those of the machine. All paths may be
  // relative to the container. Or the path may lead outside of the visible tree.
  CHECK(limits_of(tree, "/docker/abc", type, "4:memory:/docker/abc\n") == expected);
  CHECK(limits_of(tree, "/", type, "4:memory:/\n") == expected);
  CHECK(limits_of(tree, "/", type, "4:memory:/docker/abc\n") == expected);
  CHECK(limits_of(tree, "/..", type, "4:memory:/../other\n") == expected);
}

TEST_CASE("without limits nothing is limited", "[agentlib][cgroup]") {
  GroupTree tree;
  tree.make("", {{"memory.limit_in_bytes", "9223372036854771712\n"}, {"cpu.cfs_quota_us", "-1\n"}});
  CHECK(limits_of(tree, "/", "cgroup cgroup rw,memory,cpu", "4:memory,cpu:/\n") == CgroupLimits{});
  CHECK(smallest_limits({}) == CgroupLimits{});
}

TEST_CASE("a service with a delegated group limits its tasks there, and moves out of the way",
          "[agentlib][cgroup]") {
  GroupTree tree;
  tree.make_v2("");
  tree.make_v2("system.slice");
  const std::string service = "system.slice/agent.service";
  tree.make_v2(service);
  tree.make(service, {{"cgroup.procs", "4711\n"}});
  for (const char* below : {"/cluster.processes", "/cluster", "/cluster/agent-x"}) {
    tree.make_v2(service + below);
  }
  if (::setxattr(tree.at(service).c_str(), "user.delegate", "1", 1, 0) != 0) {
    MARK_SKIPPED("the file system here has no user attributes");
    return;
  }

  auto cgroups = open_cgroups_v2(tree.place_v2(service), {.root = "cluster", .agent = "agent-x"});

  REQUIRE(cgroups);
  CHECK((*cgroups)->roots() == std::vector{tree.at(service + "/cluster/agent-x")});
  CHECK(tree.content(service + "/cluster.processes/cgroup.procs") == "4711");
  for (const char* group : {"", "/cluster", "/cluster/agent-x"}) {
    CHECK(tree.content(service + group + "/cgroup.subtree_control") == "+cpu +memory +pids");
  }
  CHECK(tree.content("system.slice/cgroup.subtree_control").empty());

  // systemd restarts the service only in a group that delegates no controllers.
  (*cgroups)->leave();
  CHECK(tree.content(service + "/cgroup.subtree_control") == "-cpu -memory -pids");
}

TEST_CASE("a service whose processes have a group below the delegated one uses that around them",
          "[agentlib][cgroup]") {
  GroupTree tree;
  for (const char* group : {"", "agent.service", "agent.service/main"}) tree.make_v2(group);
  if (::setxattr(tree.at("agent.service").c_str(), "user.delegate", "1", 1, 0) != 0) {
    MARK_SKIPPED("the file system here has no user attributes");
    return;
  }
  CHECK(delegated_group(tree.place_v2("agent.service/main")) == tree.at("agent.service"));
}

TEST_CASE("supervisors get groups outside the agent's service, and there are none before a task",
          "[agentlib][cgroup]") {
  GroupTree tree;
  tree.make("system.slice/agent.service", {});
  const CgroupPlace place{.mount = {.directory = tree.at(""), .controllers = "rw,name=systemd"},
                          .directory = tree.at("system.slice/agent.service")};
  auto groups = find_supervisor_groups({place}, {.root = "cluster", .agent = "agent-x"});
  REQUIRE(groups == std::vector{tree.at("cluster/agent-x.supervisors")});
  CHECK(service_that_kills({place}, groups).empty());
  CHECK_FALSE(std::filesystem::exists(tree.at("cluster")));
}

TEST_CASE("a service that would kill the tasks with the agent is named", "[agentlib][cgroup]") {
  GroupTree tree;
  tree.make("system.slice/no-such-cluster-agent.service", {});
  CgroupPlace place{.mount = {.directory = tree.at(""), .is_v2 = true},
                    .directory = tree.at("system.slice/no-such-cluster-agent.service")};
  CHECK(service_that_kills({place}, {}) == "no-such-cluster-agent.service");
  CHECK(service_that_kills({place}, {place.directory + "/cluster/agent-x.supervisors"}) ==
        "no-such-cluster-agent.service");
  place.directory = tree.at("user.slice/session-1.scope");
  CHECK(service_that_kills({place}, {}).empty());
}

TEST_CASE("a service whose KillMode spares the tasks is not named", "[agentlib][cgroup]") {
  GroupTree tree;
  tree.make("bin", {{"systemctl", R"(#!/bin/sh
    case "$*" in
      "show --property=KillMode --value -- a.service") echo process ;;
      "--user show --property=KillMode --value -- b.service") echo none ;;
      *) echo control-group ;;
    esac)"}});
  std::filesystem::permissions(tree.at("bin/systemctl"), std::filesystem::perms::owner_all);
  const std::string path = std::getenv("PATH");
  ::setenv("PATH", tree.at("bin").c_str(), 1);

  CHECK(service_that_kills({tree.place_v2("system.slice/a.service")}, {}).empty());
  CHECK(service_that_kills({tree.place_v2("user@1.service/b.service")}, {}).empty());
  CHECK(service_that_kills({tree.place_v2("system.slice/b.service")}, {}) == "b.service");
  ::setenv("PATH", path.c_str(), 1);
}
