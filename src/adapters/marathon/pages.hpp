// Marathon's responses about apps, pods, tasks, groups, deployments and its queue. Pure.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "adapters/marathon/reading.hpp"

namespace cluster::marathon {

// Says what an app's description has beside its definition.
struct Parts {
  bool counts = false;  // Also its deployments.
  bool tasks = false;
  bool failure = false;  // The latest failure of a task.
  bool statistics = false;
  bool readiness = false;

  static Parts all() { return {.counts = true, .tasks = true, .failure = true}; }
};
// Reads the values of `embed`, such as "apps.tasks" and "app.counts".
Parts read_parts(const std::vector<std::string>& embed);

Json app_page(const Reading&, const App&, const Parts&);
Json pod_page(const App&);
Json pod_status(const App&);
Json task_page(const App&, const wire::TaskRow&);
std::string state_text(TaskState);  // "TASK_RUNNING"
// The addresses and ports of a task: {"ipAddresses": [...], "ports": [...]}. `agent` may be null.
Json task_place(const TaskRecord&, const NetworkSettings&, const AgentRecord* agent);
// Lines with the app, its service port, and the addresses of its tasks, separated by tabs.
std::string tasks_text(const Reading&);

// "/" is the root. None: no app is in this group.
std::optional<Json> group_page(const Reading&, const std::string& group, const Parts&);

// The apps that one request has changed are one deployment.
struct Deployment {
  std::string id;
  std::vector<const App*> apps;
};
std::vector<Deployment> deployments_of(const Reading&);
Json deployment_page(const Deployment&);
// As events have it: with the definitions before and after.
Json plan_page(const std::string& id, const std::vector<const App*>&);
// The same for an app that has changed again or ended meanwhile.
Json past_plan_page(const std::string& id, const char* action, const std::string& app);

Json queue_page(const Reading&, bool with_offers);

// The service ports of an app, for load balancers.
std::vector<std::uint32_t> service_ports(const Json& definition);

}  // namespace cluster::marathon
