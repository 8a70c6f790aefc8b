#include "agentlib/container/cgroup_view.hpp"

#include <sched.h>

#include <algorithm>
#include <set>
#include <string>

namespace cluster::agentlib {

void add_cgroup_view(ContainerPlan& plan, const std::vector<CgroupPlace>& places) {
  if (places.empty()) return;
  plan.namespaces |= CLONE_NEWCGROUP;
  const std::string top = cgroup_view_path;
  if (std::ranges::none_of(places, [](const auto& one) { return one.mount.has("memory"); })) {
    plan.mounts.push_back(
        {.target = top, .type = "cgroup2", .read_only = true, .is_optional = true});
    return;
  }
  plan.mounts.push_back(
      {.target = top, .type = "tmpfs", .options = "mode=755,size=4k", .read_only = true});
  std::set<std::string> shown;
  for (const CgroupPlace& place : places) {
    std::vector<std::string> controllers;
    std::string all;
    // The JVM ignores its limits unless it also finds cpuacct and cpuset.
    for (const char* name : {"cpu", "cpuacct", "cpuset", "memory", "pids"}) {
      if (!place.mount.has(name) || !shown.insert(name).second) continue;
      controllers.emplace_back(name);
      all.append(all.empty() ? "" : ",").append(name);
    }
    if (all.empty()) continue;
    plan.mounts.push_back({.target = top + "/" + all,
                           .type = "cgroup",
                           .options = all,
                           .read_only = true,
                           .is_optional = true});
    for (const std::string& name : controllers) {
      if (name != all) plan.links.push_back({.target = top + "/" + name, .leads_to = all});
    }
  }
}

}  // namespace cluster::agentlib
