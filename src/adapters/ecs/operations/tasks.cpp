// Finds, lists and stops tasks. Those of services have their native ids, which contain dots.
#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "adapters/ecs/operations.hpp"
#include "base/text/parse.hpp"
#include "cluster/rules.hpp"

namespace cluster::ecs {
namespace {

struct FoundTask {
  TaskDescription description{};
  Json fixed{};
};

Error unknown_task() { return {Errc::not_found, "The referenced task was not found."}; }

bool is_standalone(const std::string& id) { return id.find('.') == id.npos; }

Result<FoundTask> find_standalone_task(const EcsCluster& cluster, const std::string& id) {
  const auto run = load(*cluster.records, "run/" + id.substr(0, run_id_size));
  if (!run) return run.error();
  FoundTask task{.fixed = object_in(field_in(run->value, "tasks"), id)};
  if (task.fixed.empty()) return unknown_task();
  const auto job = cluster.client.job_api().get(job_of_task(id)).get();
  if (!job) return job.error();
  if (job->stages.empty() || job->stages.front().tasks.empty()) return unknown_task();
  const JobTaskInfo& only = job->stages.front().tasks.front();
  const bool has_ended = is_terminal(job->state);
  // The job also knows about a task that was never launched, or that the masters have forgotten.
  task.description.info = {.state = has_ended ? TaskState::failed : TaskState::staging,
                           .exit = only.exit,
                           .message = job->message,
                           .launched_at = job->submitted_at,
                           .updated_at = job->ended_at};
  if (only.task.empty()) return task;
  const auto launched = cluster.client.task_api().get(only.task).get();
  if (!launched && launched.error().code != Errc::not_found) return launched.error();
  if (launched && (has_ended || launched->info.state != TaskState::dropped))
    task.description = *launched;
  return task;
}

// A deployment succeeds while the replaced tasks are still in their stop delay.
Json task_of_service(const ServiceInfo& service, const ServiceVersion& version) {
  Json fixed = task_of_version(version);
  const auto& deployment = service.deployment;
  const bool is_settled = deployment && (deployment->state == DeploymentState::succeeded ||
                                         deployment->state == DeploymentState::rolled_back);
  if (is_settled && version.number != service.version) fixed["desiredStatus"] = "STOPPED";
  return fixed;
}

// Returns the tasks that a service no longer wants. They run until their stop delay has passed.
Result<std::set<std::string>> retired_tasks(const EcsCluster& cluster, const std::string& version) {
  std::set<std::string> retired;
  const auto job = cluster.client.job_api().get(version, {.tasks = true}).get();
  if (!job && job.error().code != Errc::not_found) return job.error();
  if (!job || job->stages.empty()) return retired;
  for (const JobTaskInfo& one : job->stages.front().tasks) {
    if (one.retired_at != WallTime()) retired.insert(one.task);
  }
  return retired;
}

Result<FoundTask> find_service_task(const EcsCluster& cluster, const std::string& id) {
  if (split<std::string>(id, ".", EmptyFields::drop).size() != 5) return unknown_task();
  const auto task = cluster.client.task_api().get(id).get();
  if (!task) return task.error();
  const std::string name = id.substr(0, id.find('.'));
  const auto service = cluster.client.service_api().get(name).get();
  if (service) {
    const auto version = std::ranges::find(service->versions, task->info.job, &ServiceVersion::job);
    if (version != service->versions.end() && version->settings.notes.contains(ecs_note))
      return FoundTask{*task, task_of_service(*service, *version)};
  } else if (service.error().code != Errc::not_found) {
    return service.error();
  }
  const auto deleted = load(*cluster.records, "service/" + name);
  if (!deleted) return deleted.error();
  const Json fixed = object_in(field_in(deleted->value, "versions"), task->info.job);
  if (fixed.empty()) return unknown_task();
  return FoundTask{*task, fixed};
}

// Returns `Launch::task` for each job of ECS in the cluster.
Result<std::map<std::string, Json>> tasks_by_job(const EcsCluster& cluster) {
  std::map<std::string, Json> jobs;
  for (const char* prefix : {"run/", "service/"}) {
    const auto found = cluster.records->list(prefix);
    if (!found) return found.error();
    for (const hosting::Record& record : found->records) {
      const Json value = parse_object(record.value);
      for (const auto& task : field_in(value, "tasks").items()) {
        Json& fixed = jobs[qualified_name(cluster.project.name, job_of_task(task.key()))] =
            task.value();
        fixed["id"] = task.key();
      }
      for (const auto& version : field_in(value, "versions").items())
        jobs[version.key()] = version.value();
    }
  }
  const auto services = cluster.client.service_api().list().get();
  if (!services) return services.error();
  for (const ServiceInfo& service : *services) {
    for (const ServiceVersion& version : service.versions) {
      if (version.settings.notes.contains(ecs_note))
        jobs[version.job] = task_of_service(service, version);
    }
  }
  return jobs;
}

// May also return other tasks. Of the waiting ones, ECS shows only those with an id, and a long
// queue must not hide these.
Result<std::vector<TaskInfo>> tasks_of_jobs(const EcsCluster& cluster,
                                            const std::map<std::string, Json>& jobs,
                                            bool open_only) {
  auto tasks = cluster.client.task_api().list({.open_only = open_only}).get();
  if (tasks || tasks.error().code != Errc::truncated) return tasks;
  tasks = cluster.client.task_api().list({.open_only = open_only, .allow_missing = true}).get();
  if (!tasks) return tasks;
  std::set<std::string> listed;
  for (const TaskInfo& task : *tasks) listed.insert(task.job);
  for (const auto& [job, fixed] : jobs) {
    if (!fixed.contains("id") || listed.contains(job)) continue;
    const auto its = cluster.client.task_api().list({.job = job, .open_only = true}).get();
    if (!its && its.error().code != Errc::not_found) return its;
    if (its) tasks->insert(tasks->end(), its->begin(), its->end());
  }
  return tasks;
}

}  // namespace

Result<Json> describe_task(const EcsCluster& cluster, const std::string& id) {
  if (!rules::is_id(id)) return unknown_task();
  auto task =
      is_standalone(id) ? find_standalone_task(cluster, id) : find_service_task(cluster, id);
  if (!task) return task.error();
  const auto changes = load(*cluster.records, "task/" + id);
  if (!changes) return changes.error();
  task->fixed.update(changes->value);
  if (const TaskInfo& info = task->description.info; !is_standalone(id) && !is_stopping(info)) {
    const auto retired = retired_tasks(cluster, info.job);
    if (!retired) return retired.error();
    if (retired->contains(info.id)) task->fixed["desiredStatus"] = "STOPPED";
  }
  return task_json(cluster, id, task->description, task->fixed);
}

Result<Json> describe_tasks(const Call& call) {
  return describe_all(call, "tasks", "task", 100, describe_task);
}

Result<Json> stop_task(const Call& call) {
  const auto cluster = open_cluster(call);
  if (!cluster) return cluster.error();
  const std::string id = last_part(call.in.text("task"));
  const std::string reason = call.in.text("reason", "Task stopped by user").substr(0, 255);
  if (auto valid = call.validate(); !valid) return valid.error();
  auto task = describe_task(*cluster, id);
  if (!task)
    return task.error().code == Errc::not_found ? invalid(unknown_task().context) : task.error();
  if ((*task)["lastStatus"] == "STOPPED") return Json{{"task", *task}};
  if (is_standalone(id)) {
    if (auto stopped = cluster->client.job_api().stop(job_of_task(id)).get(); !stopped)
      return stopped.error();
  } else if (auto killed = cluster->client.task_api().kill(id).get(); !killed) {
    return killed.error();
  }
  auto changes = load(*cluster->records, "task/" + id);
  if (!changes) return changes.error();
  changes->value.emplace("stoppedReason", reason);
  // A caller who may only kill tasks leaves no reason.
  if (auto saved = save(*cluster->records, *changes, call.now);
      !saved && saved.error().code != Errc::permission)
    return saved.error();
  task = describe_task(*cluster, id);
  if (!task) return task;
  return Json{{"task", *task}};
}

Result<Json> list_tasks(const Call& call) {
  const auto cluster = open_cluster(call);
  if (!cluster) return cluster.error();
  const std::string agent = last_part(call.in.text("containerInstance"));
  const std::string service = last_part(call.in.text("serviceName"));
  if (!service.empty()) {
    const auto known = describe_service(*cluster, service);
    if (!known) return service_error(known.error());
  }
  const std::string family = call.in.text("family");
  const std::string status =
      read_choice(call.in, "desiredStatus", "RUNNING PENDING STOPPED", "RUNNING");
  const Tags wanted{
      {"startedBy", call.in.text("startedBy")},
      {"launchType", read_choice(call.in, "launchType", "EC2 FARGATE EXTERNAL MANAGED_INSTANCES")},
      {"group", service.empty() ? "" : "service:" + service}};
  const auto jobs = tasks_by_job(*cluster);
  if (!jobs) return jobs.error();
  const auto tasks = tasks_of_jobs(*cluster, *jobs, status != "STOPPED");
  if (!tasks) return tasks.error();
  std::map<std::string, Json> arns;
  std::map<std::string, std::set<std::string>> retired;  // The keys are jobs.
  for (const TaskInfo& task : *tasks) {
    if (!jobs->contains(task.job) || task.state == TaskState::dropped) continue;
    const Json& fixed = jobs->at(task.job);
    const bool matches =
        (!task.agent.empty() || fixed.contains("id")) && (agent.empty() || agent == task.agent) &&
        (family.empty() ||
         last_part(text_in(fixed, "taskDefinitionArn")).starts_with(family + ":")) &&
        std::ranges::all_of(wanted, [&](const auto& one) {
          return one.second.empty() || text_in(fixed, one.first) == one.second;
        });
    if (!matches) continue;
    if (!fixed.contains("id") && !is_stopping(task) && !retired.contains(task.job)) {
      auto found = retired_tasks(*cluster, task.job);
      if (!found) return found.error();
      retired[task.job] = *std::move(found);
    }
    const bool must_stop =
        is_stopping(task) || fixed.contains("desiredStatus") || retired[task.job].contains(task.id);
    const std::string id =
        fixed.contains("id") ? text_in(fixed, "id") : std::string(unqualified_name(task.id));
    if (status == (must_stop ? "STOPPED" : "RUNNING")) arns[id] = cluster->arn("task", id);
  }
  return page(call.in, "taskArns", arns);
}

}  // namespace cluster::ecs
