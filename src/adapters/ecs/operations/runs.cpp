// RunTask and StartTask. The client token determines the ids of the jobs, and each step is recorded
// before it is taken, so any master can continue a repeated request.
#include <fmt/format.h>

#include <algorithm>
#include <thread>
#include <utility>

#include "adapters/ecs/launch.hpp"
#include "adapters/ecs/operations.hpp"
#include "base/bytes/sha256.hpp"

namespace cluster::ecs {
namespace {

constexpr std::size_t run_tasks_max = 10;
constexpr int port_choices_max = 5;
constexpr int polls_max = 50;
constexpr std::chrono::milliseconds poll_interval{100};

// ECS does not queue tasks. Returns its Failure if the job would wait, and otherwise null.
Result<Json> check_capacity(const EcsCluster& cluster, const JobSpec& job,
                            const std::string& agent) {
  for (int polls = 0;; ++polls) {
    const auto plan = cluster.client.job_api().plan(job).get();
    if (!plan) return plan.error();
    const auto wait = std::ranges::find_if(plan->steps, [&](const PlannedStep& step) {
      return step.action == "wait" && unqualified_name(step.job).starts_with(job.name);
    });
    if (wait == plan->steps.end()) return Json();
    auto agents = cluster.client.agent_api().list().get();
    if (!agents) return agents.error();
    std::erase_if(*agents,
                  [&](const AgentInfo& one) { return !agent.empty() && one.id.value() != agent; });
    const std::string reason =
        agents->empty() ? "MISSING" : placement_failure(job.stages.front().resources, *agents);
    // Agents reconnect shortly after a failover, perhaps between the two queries.
    if (polls == polls_max || (reason != "AGENT" && (reason != "ATTRIBUTE" || polls > 0)))
      return Json{{"reason", reason}, {"detail", wait->why}};
    std::this_thread::sleep_for(poll_interval);
  }
}

class TaskRun {
 public:
  TaskRun(const Call& call, EcsCluster cluster) : call_(call), cluster_(std::move(cluster)) {}

  // Starts a task on each of the agents. An empty name means any agent.
  Result<Json> run(const std::vector<std::string>& agents) {
    if (auto opened = open_record(); !opened) return opened.error();
    if (!record_.value.contains("done")) {
      const auto launch = read_launch();
      if (!launch) return launch.error();
      for (std::size_t i = 0; i < agents.size(); ++i) {
        const std::string id = fmt::format("{}{:02}", last_part(record_.key), i);
        if (auto started = start(*launch, id, last_part(agents[i])); !started)
          return started.error();
      }
      record_.value["done"] = true;
      if (auto saved = save(*cluster_.records, record_, call_.now); !saved) return saved.error();
    }
    return response();
  }

 private:
  Result<void> open_record() {
    const std::string token = call_.in.text("clientToken");
    auto found =
        load(*cluster_.records,
             "run/" + sha256_hex(token.empty() ? call_.invocation : token).substr(0, run_id_size));
    if (!found) return found.error();
    record_ = *std::move(found);
    const std::string digest = sha256_hex(printed(call_.request));
    record_.value.emplace("request", digest);
    if (record_.value["request"] == digest) return {};
    return fault("ConflictException", "this clientToken was used with other parameters");
  }

  Result<Launch> read_launch() {
    // A repetition uses the same revision, even if the family has a newer one by now.
    record_.value.emplace("taskDefinition", call_.in.text("taskDefinition"));
    const auto found = find_definition(call_, text_in(record_.value, "taskDefinition"));
    if (!found) return found.error();
    if (record_.revision == 0 && text_in(found->definition(), "status") != "ACTIVE")
      return invalid("TaskDefinition is inactive");
    record_.value["taskDefinition"] = text_in(found->definition(), "taskDefinitionArn");
    Launch launch = task_launch(found->definition(), call_.in);
    Tags tags = read_tags(call_.in);
    if (read_choice(call_.in, "propagateTags", "TASK_DEFINITION NONE") == "TASK_DEFINITION")
      tags.merge(tags_in(found->record.value));
    launch.task["tags"] = json_of(tags);
    launch.task["createdAt"] = seconds_of(call_.now);
    if (auto valid = call_.validate(); !valid) return valid.error();
    if (auto admitted = admit_launch(cluster_, launch); !admitted) return admitted.error();
    return launch;
  }

  Result<void> start(Launch launch, const std::string& id, const std::string& agent) {
    if (record_.value["failures"].contains(id)) return {};
    launch.job.id = JobId(job_of_task(id));
    if (!agent.empty())
      launch.job.stages.front().settings.placement.push_back(
          {.attribute = "agent", .value = agent});
    Json& tasks = record_.value["tasks"];
    auto refusal = tasks.contains(id) ? Json() : check_capacity(cluster_, launch.job, agent);
    if (refusal && refusal->is_null()) refusal = submit(launch, id);
    if (!refusal) return refusal.error();
    if (refusal->is_null()) return {};
    if (tasks.contains(id)) tasks.erase(id);
    (*refusal)["arn"] = agent.empty() ? cluster_.arn() : cluster_.arn("container-instance", agent);
    record_.value["failures"][id] = *refusal;
    return save(*cluster_.records, record_, call_.now);
  }

  // Returns null, or a Failure if a port is taken. Dynamic ports get several tries.
  Result<Json> submit(const Launch& unbound, const std::string& id) {
    Json& task = record_.value["tasks"][id];
    for (int choice = task.is_object() ? task.value("choice", 1) : 1;; ++choice) {
      Launch launch = unbound;
      bind_ports(launch, cluster_.project.name, std::to_string(choice) + id);
      if (field_in(task, "choice") != choice) {
        task = launch.task;
        task["choice"] = choice;
        if (auto saved = save(*cluster_.records, record_, call_.now); !saved) return saved.error();
      }
      const auto submitted = cluster_.client.job_api().submit(launch.job).get();
      if (submitted) return Json();
      if (submitted.error().code != Errc::already_exists) return submitted.error();
      const auto earlier = cluster_.client.job_api().get(job_of_task(id)).get();
      if (earlier) return Json();
      if (earlier.error().code != Errc::not_found) return earlier.error();
      if (choice >= port_choices_max)
        return Json{{"reason", "RESOURCE:PORTS"}, {"detail", submitted.error().context}};
    }
  }

  Result<Json> response() const {
    Json body = {{"tasks", Json::array()}, {"failures", Json::array()}};
    for (const Json& one : field_in(record_.value, "failures")) body["failures"].push_back(one);
    int polls = 0;
    for (const auto& entry : field_in(record_.value, "tasks").items()) {
      auto task = describe_task(cluster_, entry.key());
      // Clients expect the container instance in the response.
      while (task && !task->contains("containerInstanceArn") &&
             (*task)["lastStatus"] == "PENDING" && ++polls < polls_max) {
        std::this_thread::sleep_for(poll_interval / 4);
        task = describe_task(cluster_, entry.key());
      }
      if (!task && task.error().code != Errc::not_found) return task;
      body[task ? "tasks" : "failures"].push_back(
          task ? *task : failure(cluster_.arn("task", entry.key())));
    }
    return body;
  }

  const Call& call_;
  const EcsCluster cluster_;
  Stored record_;
};

}  // namespace

Result<Json> run_task(const Call& call) {
  const auto cluster = open_cluster(call);
  if (!cluster) return cluster.error();
  const std::uint32_t count = call.in.whole("count", 1, INT32_MAX);
  if (count == 0 || count > run_tasks_max) return invalid("count is from 1 to 10");
  return TaskRun(call, *cluster).run(std::vector<std::string>(count));
}

Result<Json> start_task(const Call& call) {
  const auto cluster = open_cluster(call);
  if (!cluster) return cluster.error();
  return TaskRun(call, *cluster).run(call.names("containerInstances", run_tasks_max));
}

}  // namespace cluster::ecs
