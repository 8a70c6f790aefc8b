// Clusters are projects.
#include <algorithm>
#include <utility>

#include "adapters/ecs/definition/shared_settings.hpp"
#include "adapters/ecs/operations.hpp"

namespace cluster::ecs {
namespace {

Result<Json> describe_cluster(const Call& call, const std::string& name) {
  const auto cluster = open_cluster(call, name);
  if (!cluster) return cluster.error();
  const auto agents = call.client.agent_api().list().get();
  if (!agents) return agents.error();
  const auto tasks =
      cluster->client.task_api().list({.open_only = true, .allow_missing = true}).get();
  if (!tasks) return tasks.error();
  const auto active = cluster->client.job_api().search({.states = {"active"}}).get();
  if (!active) return active.error();
  const auto running = std::ranges::count(*tasks, TaskState::running, &TaskInfo::state);
  // Only the jobs count all waiting tasks.
  std::int64_t pending = std::ranges::count_if(*tasks, [](const TaskInfo& task) {
    return !task.agent.empty() && task.state != TaskState::running && !is_stopping(task);
  });
  for (const JobInfo& job : active->jobs) pending += static_cast<std::int64_t>(job.counts.waiting);
  const Json insights = {{"name", "containerInsights"}, {"value", "disabled"}};
  return Json{
      {"clusterArn", cluster->arn()},
      {"clusterName", cluster->name},
      {"status", cluster->project.state == ProjectState::active ? "ACTIVE" : "DEPROVISIONING"},
      {"registeredContainerInstancesCount",
       std::ssize(*agents) - std::ranges::count(*agents, AgentPresence::gone, &AgentInfo::state)},
      {"runningTasksCount", running},
      {"pendingTasksCount", pending},
      {"activeServicesCount", cluster->project.services},
      {"tags", json_of(tags_in(note_in(cluster->project.notes)))},
      {"settings", Json::array({insights})},
      {"statistics", Json::array()},
      {"capacityProviders", Json::array()},
      {"defaultCapacityProviderStrategy", Json::array()}};
}

}  // namespace

Result<Json> create_cluster(const Call& call) {
  const std::string name = call.in.text("clusterName", std::string(default_project));
  if (!is_ecs_name(name))
    call.in.fatal("clusterName", "has 1 to 255 letters, digits, hyphens and underscores");
  for (const auto& [setting, value] : pairs_of(call.in, "settings", "name", "value")) {
    if (value != "disabled")
      call.in.refuse("settings", "enables " + setting + ", which is not supported");
  }
  const Json note = {{"name", name}, {"tags", json_of(read_tags(call.in))}};
  if (auto valid = call.validate(); !valid) return valid.error();
  auto cluster = describe_cluster(call, name);
  if (!cluster) {
    const auto created = call.client.project_api()
                             .create(label_of(name), {.notes = {{ecs_note, printed(note)}}})
                             .get();
    cluster = describe_cluster(call, name);
    if (!cluster) return created ? cluster.error() : created.error();
  }
  return Json{{"cluster", *cluster}};
}

Result<Json> delete_cluster(const Call& call) {
  const auto cluster = open_cluster(call);
  if (!cluster) return cluster.error();
  if (auto valid = call.validate(); !valid) return valid.error();
  const ProjectInfo& project = cluster->project;
  const auto services = cluster->client.service_api().list().get();
  if (!services) return services.error();
  if (project.schedules > 0 || !std::ranges::all_of(*services, &ServiceInfo::is_stopping))
    return fault("ClusterContainsServicesException",
                 "the cluster cannot be deleted while it has services or schedules");
  if (project.jobs > 0)
    return fault("ClusterContainsTasksException",
                 "the cluster cannot be deleted while tasks are active");
  // A project that ECS has not created may hold the stopped containers of other APIs.
  if (!note_in(project.notes).contains("name"))
    return invalid(
        "only clusters from CreateCluster can be deleted; for others use `cluster projects "
        "remove`");
  // The project is also the account of users whose grants are limited to it.
  const auto definitions = cluster->records->list("definition/");
  if (!definitions) return definitions.error();
  if (!definitions->records.empty())
    return invalid(
        "the cluster stores task definitions of its users; delete them first, or use `cluster "
        "projects remove`");
  auto last = describe_cluster(call, cluster->name);
  if (!last) return last;
  if (auto removed = call.client.project_api()
                         .remove(project.name, {}, {.expected_revision = project.revision})
                         .get();
      !removed)
    return removed.error();
  (*last)["status"] = "INACTIVE";
  return Json{{"cluster", *last}};
}

Result<Json> describe_clusters(const Call& call) {
  const auto names = field_in(call.request, "clusters").empty()
                         ? std::vector<std::string>{"default"}
                         : call.names("clusters", 100);
  const bool has_tags = call.includes_tags();
  if (auto valid = call.validate(); !valid) return valid.error();
  Json response = {{"clusters", Json::array()}, {"failures", Json::array()}};
  for (const std::string& name : names) {
    auto cluster = describe_cluster(call, name);
    if (cluster) {
      if (!has_tags) (*cluster)["tags"] = Json::array();
      response["clusters"].push_back(*std::move(cluster));
    } else if (response_of(cluster.error()).type == "ClusterNotFoundException") {
      response["failures"].push_back(failure(ClusterName{call.region, last_part(name)}.arn()));
    } else {
      return cluster;
    }
  }
  return response;
}

Result<Json> list_clusters(const Call& call) {
  const auto projects = call.client.project_api().list().get();
  if (!projects) return projects.error();
  std::map<std::string, Json> arns;
  for (const ProjectInfo& project : *projects) {
    if (project.state == ProjectState::removed || project.notes.contains(definitions_note))
      continue;
    const std::string name = text_in(note_in(project.notes), "name");
    arns[project.name] =
        ClusterName{call.region, label_of(name) == project.name ? name : project.name}.arn();
  }
  return page(call.in, "clusterArns", arns);
}

}  // namespace cluster::ecs
