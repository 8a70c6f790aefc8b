#include "master/service_rules/changes.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <ranges>
#include <set>
#include <utility>

#include "api/model/restart_policy.hpp"
#include "api/model/service_volumes.hpp"
#include "api/rules/placement_rules.hpp"
#include "api/rules/scaling_core.hpp"
#include "api/rules/volume_growth.hpp"
#include "base/reasons/reasons.hpp"
#include "base/task/spec_rules.hpp"
#include "base/task/task_template.hpp"
#include "cluster/project_names.hpp"
#include "master/service_rules/image_mounts.hpp"
#include "master/service_rules/route_claims.hpp"
#include "master/service_rules/version_images.hpp"
#include "master/state/task_volumes.hpp"

namespace cluster::services {
namespace {

// A record and the job of its new version must fit into one entry of the log.
constexpr std::size_t record_size_max = 512u << 10;

Error wrong(std::string what) { return {Errc::invalid_argument, std::move(what)}; }

std::string job_of(const std::string& service, std::uint32_t version) {
  return service + "." + std::to_string(version);
}

// Jobs of services that were removed may still be known, and a job's id is never used again.
std::uint32_t next_version(const ClusterState& state, const ServiceRecord& service) {
  std::uint32_t number = service.versions.empty() ? 1 : service.versions.back().number + 1;
  while (state.find(JobId(job_of(service.name, number))) != nullptr) ++number;
  return number;
}

// Returns the job of a version, or null if it can't have instances any more.
const JobRecord* active_job(const ClusterState& state, const ServiceRecord& service,
                            std::uint32_t number) {
  const ServiceVersion* version = find_version(service, number);
  const JobRecord* job = version == nullptr ? nullptr : state.find(JobId(version->job));
  return job == nullptr || job->state != JobState::active ? nullptr : job;
}

// Returns the tasks of the latest version that may have instances, or null.
const TaskSettings* latest_tasks(const ClusterState& state, const ServiceRecord& service) {
  for (const ServiceVersion& version : service.versions | std::views::reverse) {
    const JobRecord* job = active_job(state, service, version.number);
    if (job != nullptr) return &job->spec.stages.front().settings;
  }
  return nullptr;
}

// A removed service leaves its volumes under the names that go with its value of `ordered`.
std::string problem_of_kept_volumes(const ClusterState& state, const std::string& service,
                                    const TaskSettings& next) {
  const ServiceVolumes& kept = registry::find_service_volumes(state, service);
  if (kept.homes.empty()) return {};
  TaskSettings other = next;
  other.ordered = !next.ordered;
  const std::vector<VolumeMount> before = mounts_of(other, service, 0);
  const std::vector<VolumeMount> after = mounts_of(next, service, 0);
  for (std::size_t i = 0; i < after.size(); ++i) {
    const VolumeHome* home = is_lone(after[i]) ? find_home(kept, 0, before[i].source) : nullptr;
    const AgentRecord* agent = home == nullptr ? nullptr : state.find(AgentId(home->agent));
    if (agent == nullptr || agent->state == AgentRecord::State::gone ||
        find_home(kept, 0, after[i].source) != nullptr)
      continue;
    return fmt::format(
        "service {0} has left its data in the volume {1}, and would start on an empty {2}; {3}, or "
        "move the data: `cluster volumes backup {1} FILE`, `cluster volumes remove {1}`, deploy, "
        "and `cluster volumes restore --force {2} FILE`",
        service, home->volume, after[i].source,
        next.ordered ? "leave out ordered" : "write ordered = true");
  }
  return {};
}

// Returns why instances of the next version would not find the data of the present ones.
std::string problem_of_volumes(const ClusterState& state, const ServiceRecord& service,
                               const TaskSettings& next) {
  const TaskSettings* latest = latest_tasks(state, service);
  if (latest == nullptr) return problem_of_kept_volumes(state, service.name, next);
  const std::string advice =
      ", or remove the service first: `cluster kill " + service.name + "` keeps its volumes";
  if (latest->ordered != next.ordered) {
    return "service " + service.name + (latest->ordered ? " is" : " is not") +
           " ordered, which cannot change while it exists, because its volumes have other names "
           "then; " +
           (latest->ordered ? "write ordered = true" : "leave out ordered") + advice;
  }
  const JobRecord* serving = active_job(state, service, service.current);
  if (serving == nullptr || !next.ordered) return {};
  for (const VolumeMount& volume : serving->spec.stages.front().settings.volumes) {
    const auto is_same = [&](const VolumeMount& other) {
      return is_lone(other) && other.source == volume.source;
    };
    if (!is_lone(volume)) continue;
    const std::string what =
        "the instances of service " + service.name + " have a volume " + volume.source;
    const auto same = std::ranges::find_if(next.volumes, is_same);
    if (same == next.volumes.end()) {
      return what + ", which is missing in this version; add it to volumes" + advice;
    }
    if (same->csi.driver != volume.csi.driver || same->csi.id != volume.csi.id) {
      return what +
             ", which they would not find with another csi.driver or csi.id; leave these as "
             "they are, and give a new volume another name" +
             advice;
    }
    if (same->size_max != 0 && same->size_max < volume.size_max) {
      return what + " of " + std::to_string(volume.size_max >> 20) +
             " MiB, whose data may not fit into " + std::to_string(same->size_max >> 20) +
             " MiB; give it at least the size that it has" + advice;
    }
  }
  return {};
}

Result<JobSpec> job_with_volumes(const ClusterState& state, const ServiceRecord* known,
                                 const wire::DeployRequest& request) {
  const TaskSettings& tasks = request.job.stages.front().settings;
  if (!tasks.image_volumes) return request.job;
  const TaskSettings* latest = known == nullptr ? nullptr : latest_tasks(state, *known);
  const ServiceVolumes recorded = registry::find_service_volumes(state, request.job.name);
  auto job = with_image_mounts(request, recorded, latest);
  if (!job || tasks.colocate.empty() || tasks.ordered) return job;
  if (auto checked = check_common_agent(state, *job, recorded, latest); !checked)
    return checked.error();
  return job;
}

// Instances that the service has given up count until they have ended.
std::uint32_t launched_instances(const ClusterState& state, const ServiceRecord& service) {
  std::uint32_t count = 0;
  for (const ServiceVersion& version : service.versions) {
    const JobRecord* job = state.find(JobId(version.job));
    if (job == nullptr) continue;
    for (const JobTask& task : job->tasks.front()) {
      if (task.state == JobTask::State::launched) ++count;
    }
  }
  return count;
}

// Databases that vote stop if most of their members disappear before the others know of it.
std::string problem_of_majority(const ClusterState& state, const ServiceRecord& service,
                                std::uint32_t instances) {
  const TaskSettings* tasks = latest_tasks(state, service);
  if (tasks == nullptr || !tasks->ordered) return {};
  const std::uint32_t present = std::max(service.instances, launched_instances(state, service));
  const std::uint32_t majority = present / 2 + 1;
  if (instances == 0 || instances >= majority || instances + 1 == present) return {};
  const std::string scale = "`cluster scale " + service.name + " ";
  return "service " + service.name + " would lose most of its " + std::to_string(present) +
         " instances at once; " +
         (service.instances < present ? "wait until those that it has given up have ended"
                                      : "begin with " + scale + std::to_string(majority) + "`") +
         ", or use " + scale + std::to_string(instances) + " --force`";
}

bool has_completed(const JobRecord& job, std::uint32_t instances) {
  std::uint32_t completed = 0;
  for (const JobTask& task : job.tasks.front()) {
    if (!is_wanted(task)) continue;
    if (effective_state(job.spec, task) != JobTask::State::succeeded) return false;
    ++completed;
  }
  return completed > 0 && completed == instances;
}

// True if the tasks of both jobs are equal, except for their number.
bool has_same_tasks(const JobRecord& a, const JobSpec& b, bool has_served) {
  StageSpec one = a.spec.stages.front();
  // These settings are no reason to repeat a command. In Compose they depend on who waits for it.
  if (const TaskSettings& next = b.stages.front().settings;
      next.restart_when != RestartCondition::always &&
      has_completed(a, b.stages.front().instances)) {
    one.settings.restart_when = next.restart_when;
    one.settings.restart_limit = next.restart_limit;
    one.settings.image_check = next.image_check;
  }
  // Other members change the size of the group, which only matters before it has an agent.
  if (has_served) one.settings.colocate_resources = b.stages.front().settings.colocate_resources;
  one.instances = b.stages.front().instances;
  return one == b.stages.front();
}

// Only a new version runs such an instance again.
bool has_failed_instance(const JobRecord& job) {
  return std::ranges::any_of(job.tasks.front(), [&](const JobTask& task) {
    return is_wanted(task) && effective_state(job.spec, task) == JobTask::State::failed;
  });
}

// `outcome`: `succeeded` if the tasks are known to work, so that the deployment needs no batches.
Result<ChangedService> add_version(const ClusterState& state, ServiceRecord service, JobSpec job,
                                   ServiceSettings settings, std::optional<std::uint32_t> instances,
                                   const ChangeOrigin& origin, VersionImages images,
                                   DeploymentState outcome = DeploymentState::running) {
  const std::uint32_t number = next_version(state, service);
  job.id = JobId(job_of(service.name, number));
  job.name = service.name;
  job.service = service.name;
  job.version = number;
  // A job has at least one instance, but none is wanted until the engine says so.
  StageSpec& stage = job.stages.front();
  stage.instances = std::max(stage.instances, 1u);
  if (std::string problem = problem_of(job); !problem.empty()) return wrong(std::move(problem));
  service.versions.push_back({.number = number,
                              .job = job.id.value(),
                              .settings = std::move(settings),
                              .deployed_at = origin.at,
                              .by = origin.by,
                              .outcome = outcome,
                              .images = std::move(images.pins),
                              .image_problem = std::move(images.problem)});
  begin_deployment(state, service, number, instances, origin.at);
  if (to_json(service).size() > record_size_max) {
    return wrong("the settings of all versions of service " + service.name +
                 " take over 512 KiB; try again when the current deployment has ended");
  }
  return ChangedService{.record = std::move(service), .jobs = {std::move(job)}};
}

using Names = std::vector<std::string>;
using FindNext = Names (*)(const ClusterState&, const ServiceRecord&);

Names dependencies_of(const ClusterState&, const ServiceRecord& service) {
  return service.versions.empty() ? Names() : service.versions.back().settings.depends_on;
}

// Returns the services whose restarts restart these tasks, if that is seen by others in turn: tasks
// without checks stay ready.
Names causes_of_restarts(const TaskSettings& tasks) {
  Names names;
  if (tasks.checks.empty() && !tasks.image_check.enabled) return names;
  for (const ConfigTemplate& one : tasks.templates) {
    if (one.on_change != "restart") continue;
    const auto parsed = parse_task_template(one.text);
    if (!parsed) continue;
    for (const TemplatePart& part : parsed->parts()) {
      if (part.kind == TemplatePart::Kind::text) continue;
      const std::string_view name = service_of_ready_list(part.text);
      if (!name.empty()) names.push_back(qualified_name(tasks.project, name));
    }
  }
  return names;
}

Names causes_of_restarts(const ClusterState& state, const ServiceRecord& service) {
  const TaskSettings* tasks = latest_tasks(state, service);
  return tasks == nullptr ? Names() : causes_of_restarts(*tasks);
}

// Returns a chain of services such as "web, db, web" if this one leads to itself.
std::string circle_of(const ClusterState& state, const std::string& name, const Names& next,
                      FindNext find_next, const std::string& chain, std::set<std::string>& seen) {
  for (const std::string& other : next) {
    if (other == name) return chain + ", " + other;
    if (!seen.insert(other).second) continue;
    const auto known = find_service(state, other);
    if (!known) continue;
    std::string circle = circle_of(state, name, find_next(state, known->record), find_next,
                                   chain + ", " + other, seen);
    if (!circle.empty()) return circle;
  }
  return {};
}

// Adds the rule on which every_agent.cpp relies. Returns why the service cannot run on every agent.
std::string limit_to_one_per_agent(const ServiceSettings& settings, TaskSettings& tasks) {
  if (tasks.ordered || tasks.gang || !tasks.colocate.empty() || !settings.scaling.rules.empty())
    return "every_agent cannot be combined with ordered, gang, colocate or scaling.rules";
  if (std::ranges::any_of(tasks.volumes, is_lone)) {
    return "with every_agent, each agent has its own persistent volumes, which belong to no "
           "instance; write shared = true for them";
  }
  const PlacementRule unique{.attribute = "agent", .rule = PlacementOperator::unique};
  for (const PlacementRule& rule : tasks.placement) {
    if (rule.rule > PlacementOperator::unlike && rule.weight == 0 && rule != unique)
      return "with every_agent, placement can only select agents; use is, like or unlike";
  }
  if (std::ranges::count(tasks.placement, unique) == 0) tasks.placement.push_back(unique);
  return {};
}

std::string problem_of_request(const ClusterState& state, const wire::DeployRequest& request) {
  const JobSpec& job = request.job;
  if (job.kind != JobKind::service) {
    return "only services are deployed; submit this batch with `cluster submit`";
  }
  if (std::string problem = rules::problem_of_scoped_id("the service's name", job.name);
      !problem.empty()) {
    return problem;
  }
  if (std::string problem = problem_of(request.settings); !problem.empty()) return problem;
  if (job.stages.size() != 1) return "a service has exactly one stage";
  if (std::string problem = problem_of_exposed_port(request.settings, job.stages.front());
      !problem.empty()) {
    return problem;
  }
  if (std::string problem = problem_of_ordered(request.settings, job.stages.front());
      !problem.empty()) {
    return problem;
  }
  std::set<std::string> seen;
  std::string circle =
      circle_of(state, job.name, request.settings.depends_on, dependencies_of, job.name, seen);
  if (!circle.empty())
    return "depends_on has a circle, in which each waits for the next: " + circle;
  seen.clear();
  circle = circle_of(state, job.name, causes_of_restarts(job.stages.front().settings),
                     causes_of_restarts, job.name, seen);
  if (circle.empty()) return {};
  return "templates with on_change \"restart\" have a circle, in which restarts would never end: " +
         circle + "; use a signal in one of them";
}

// Returns the version that the service has now or goes to; 0: a mixture.
std::uint32_t target_of(const ServiceRecord& service) {
  if (!service.deployment) return service.current;
  if (is_deploying(service)) {
    return service.deployment->state == DeploymentState::rolling_back ? service.deployment->from
                                                                      : service.deployment->to;
  }
  return service.deployment->state == DeploymentState::failed ? 0 : service.current;
}

// Returns the latest version before the current one that has served.
std::uint32_t version_before(const ServiceRecord& service) {
  std::uint32_t found = 0;
  for (const ServiceVersion& version : service.versions) {
    const bool has_served = version.outcome == DeploymentState::succeeded;
    if (version.number < service.current && has_served) found = version.number;
  }
  return found;
}

Result<void> cancel(const ClusterState& state, ServiceRecord& service, const ChangeOrigin& origin) {
  const ServiceDeployment& deployment = *service.deployment;
  if (deployment.state == DeploymentState::rolling_back) return {};
  if (deployment.from == 0) {
    return wrong(
        "there is no version before this deployment; deploy another one, or remove the "
        "service with `cluster kill " +
        service.name + "`");
  }
  if (active_job(state, service, deployment.from) == nullptr) {
    return wrong("version " + std::to_string(deployment.from) +
                 " was stopped and cannot run again; deploy another one");
  }
  go_back(service, origin.at, "cancelled by " + origin.by);
  return {};
}

// Ends the deployment of this version. All instances stay as they are.
Result<void> leave(ServiceRecord& service, const JobRecord* job, std::uint32_t version,
                   const ChangeOrigin& origin) {
  ServiceDeployment& deployment = *service.deployment;
  if (deployment.to != version) {
    return wrong("version " + std::to_string(version) + " is not being deployed");
  }
  deployment.new_instances =
      job == nullptr
          ? 0
          : static_cast<std::uint32_t>(std::ranges::count_if(job->tasks.front(), is_wanted));
  enter(service, DeploymentState::failed, origin.at,
        "ended by " + origin.by + ", with the instances as they were");
  return {};
}

Result<void> roll_back(const ClusterState& state, ServiceRecord& service, std::uint32_t number,
                       const ChangeOrigin& origin) {
  if (is_deploying(service) && (number == 0 || number == service.deployment->from)) {
    return cancel(state, service, origin);
  }
  // Whoever asks for it after a failed deployment wants the version that serves again already.
  if (number == 0 && service.deployment &&
      service.deployment->state == DeploymentState::rolled_back) {
    return wrong("version " + std::to_string(service.deployment->to) +
                 " has been rolled back already, and version " + std::to_string(service.current) +
                 " serves; name a version to go further back");
  }
  const bool is_mixed = target_of(service) == 0;  // A deployment has failed and stayed as it is.
  if (number == 0) number = is_mixed ? service.current : version_before(service);
  if (number == 0) return wrong("there is no earlier version that has served");
  if (find_version(service, number) == nullptr) {
    std::string known;
    for (const ServiceVersion& version : service.versions) {
      known += (known.empty() ? "" : ", ") + std::to_string(version.number);
    }
    return wrong("there is no version " + std::to_string(number) + "; write one of " + known);
  }
  if (number == target_of(service)) {
    return wrong(
        "version " + std::to_string(number) +
        (is_deploying(service) ? " is being deployed already" : " is the current one already"));
  }
  const JobRecord* job = active_job(state, service, number);
  if (job == nullptr) {
    return wrong("version " + std::to_string(number) + " was stopped and cannot run again");
  }
  std::string danger = problem_of_volumes(state, service, job->spec.stages.front().settings);
  if (!danger.empty()) return wrong(std::move(danger));
  begin_deployment(state, service, number, std::nullopt, origin.at);
  return {};
}

// Returns how many instances of the new version there are, as far as they are meant to stay.
std::uint32_t new_instances_of(const ClusterState& state, const ServiceRecord& service) {
  const Goal goal = goals_of(service).front();
  const JobRecord* job = active_job(state, service, goal.version);
  if (job == nullptr) return 0;
  const auto wanted = std::ranges::count_if(job->tasks.front(), is_wanted);
  return std::min(goal.count, static_cast<std::uint32_t>(wanted));
}

std::string problem_of_scale(const ClusterState& state, const ServiceRecord& service,
                             std::uint32_t instances) {
  std::size_t most = rules::instances_max;
  for (const Goal& goal : goals_of(service)) {
    const JobRecord* job = active_job(state, service, goal.version);
    if (job == nullptr) continue;
    const StageSpec& stage = job->spec.stages.front();
    if (!stage.commands.empty()) most = std::min(most, stage.commands.size());
    if (stage.settings.ordered) most = std::min<std::size_t>(most, instances_with_homes_max);
  }
  if (instances <= most) return {};
  return "service " + service.name + " has at most " + std::to_string(most) + " instances";
}

}  // namespace

Result<StoredService> find_service(const ClusterState& state, const std::string& name) {
  const auto record = documents::services.find(state, name);
  if (!record.exists()) return reasons::not_found("service", name);
  if (!record) return record.result().error();
  if (record.is_foreign()) {
    return Error{Errc::unsupported,
                 "a newer version manages service " + name + "; start all masters with it"};
  }
  return StoredService{.record = *record, .revision = record.revision()};
}

Result<ChangedService> deploy(const ClusterState& state, const ServiceRecord* known,
                              const wire::DeployRequest& request, const ChangeOrigin& origin) {
  if (std::string problem = problem_of_request(state, request); !problem.empty()) {
    return wrong(std::move(problem));
  }
  auto mounted = job_with_volumes(state, known, request);
  if (!mounted) return std::move(mounted).error();
  JobSpec job = *std::move(mounted);
  if (request.settings.every_agent) {
    std::string problem = limit_to_one_per_agent(request.settings, job.stages.front().settings);
    if (!problem.empty()) return wrong(std::move(problem));
    // The engine sets the number. Until then, the capacity check must not expect too many.
    std::uint32_t allowed = 0;
    for (const auto& [id, agent] : state.agents())
      allowed += jobs::PlacementRules::why_never(job, 0, agent).empty() ? 1U : 0U;
    job.stages.front().instances = std::min(known == nullptr ? 1U : known->instances, allowed);
  }
  ServiceRecord service = known == nullptr ? ServiceRecord{.name = job.name} : *known;
  if (service.is_stopping)
    return wrong("service " + job.name + " is being removed; try again soon");
  std::uint32_t instances = job.stages.front().instances;
  if (const ScalingSettings& scaling = request.settings.scaling; !scaling.rules.empty()) {
    // The rules decide, so the file only says with how many instances the service begins.
    instances = known == nullptr
                    ? std::clamp(instances, scaling.instances_min, scaling.instances_max)
                    : instances_to_deploy(service, scaling);
  }
  if (known == nullptr) service.instances = instances;
  std::string danger = problem_of_volumes(state, service, job.stages.front().settings);
  if (danger.empty()) danger = problem_of_majority(state, service, instances);
  if (!danger.empty()) return wrong(std::move(danger));
  const std::uint32_t target = target_of(service);
  const JobRecord* running = active_job(state, service, target);
  const ServiceVersion* version = find_version(service, target);
  const bool is_unchanged =
      running != nullptr && has_same_tasks(*running, job, service.current != 0);
  auto images = images_to_deploy(request, version, is_unchanged);
  if (!images) return std::move(images).error();
  if (!is_unchanged || images->pins != version->images || has_failed_instance(*running)) {
    auto added = add_version(state, std::move(service), job, request.settings, instances, origin,
                             *std::move(images));
    return claim_routes(state, known, std::move(added), origin.at);
  }
  // Only how the service is run has changed, so its tasks go on.
  ServiceVersion& kept = *std::ranges::find(service.versions, target, &ServiceVersion::number);
  kept.settings = request.settings;
  kept.image_problem = images->problem;
  if (std::string problem = problem_of_scale(state, service, instances); !problem.empty()) {
    return wrong(std::move(problem));
  }
  scale(service, instances, "deployed by " + origin.by, origin.at);
  const bool is_same = service == *known;
  ChangedService changed{.record = std::move(service), .jobs = {}, .is_same = is_same};
  return claim_routes(state, known, std::move(changed), origin.at);
}

Result<ChangedService> change(const ClusterState& state, const ServiceRecord& known,
                              const wire::ChangeServiceRequest& request,
                              const ChangeOrigin& origin) {
  using Action = wire::ServiceAction;
  using State = DeploymentState;
  ServiceRecord service = known;
  const bool needs_deployment =
      request.action == Action::pause || request.action == Action::resume ||
      request.action == Action::promote || request.action == Action::cancel;
  if (service.is_stopping && request.action != Action::remove) {
    return wrong("service " + service.name + " is being removed");
  }
  if (needs_deployment && !is_deploying(service)) {
    return wrong("service " + service.name + " is not being deployed");
  }
  const State now = is_deploying(service) ? service.deployment->state : State::succeeded;
  Result<void> done;
  const std::string why = "requested by " + origin.by + request.reason.substr(0, 100);
  switch (request.action) {
    case Action::scale: {
      const ServiceVersion* version = find_version(service, intended_version(service));
      if (version != nullptr && version->settings.every_agent)
        return wrong("service " + service.name + " has every_agent; change its placement instead");
      std::string problem = problem_of_scale(state, service, request.number);
      if (problem.empty() && !request.is_forced) {
        problem = problem_of_majority(state, service, request.number);
      }
      if (!problem.empty()) return wrong(std::move(problem));
      const ScalingCause cause = request.cause;
      // Rules that have scaled the service to 0 must rest too.
      if (request.cause == ScalingCause::project_stop && service.instances == 0 &&
          request.number == 0 && !stop_of_service(service))
        add_decision(service, {.at = origin.at, .why = why, .cause = cause});
      scale(service, request.number, why, origin.at, cause);
      break;
    }
    case Action::rollback: done = roll_back(state, service, request.number, origin); break;
    case Action::cancel:
      done = request.number == 0 ? cancel(state, service, origin)
                                 : leave(service, active_job(state, service, request.number),
                                         request.number, origin);
      break;
    case Action::pause:
      if (now == State::rolling_back) {
        return wrong("the deployment is being rolled back, which cannot be paused");
      }
      if (now != State::paused) {
        service.deployment->new_instances = new_instances_of(state, service);
        enter(service, State::paused, origin.at, "paused by " + origin.by);
      }
      break;
    case Action::resume:
      if (now != State::paused) return wrong("the deployment is not paused");
      enter(service, State::running, origin.at);
      break;
    case Action::promote:
      if (service.deployment->waits_for == DeploymentWait::service) {
        return wrong("the deployment " + service.deployment->message +
                     ", which nobody can replace");
      }
      if (now != State::waiting && now != State::pausing) {
        return wrong("the deployment does not wait for anybody; it is " +
                     std::string(to_string(now)));
      }
      begin_next_batch(service, origin.at);
      break;
    case Action::restart: {
      if (is_deploying(service)) {
        return wrong("service " + service.name + " is being deployed, which starts new instances");
      }
      const ServiceVersion* current = find_version(service, service.current);
      const JobRecord* job = active_job(state, service, service.current);
      if (job == nullptr) return wrong("service " + service.name + " has no current version");
      return add_version(state, service, job->spec, current->settings, std::nullopt, origin,
                         {.pins = current->images}, State::succeeded);
    }
    case Action::grow_volume: {
      const auto grown =
          deployment_to_grow(known, active_job(state, known, known.current), request);
      if (!grown) return grown.error();
      return deploy(state, &known, *grown, origin);
    }
    case Action::remove:
      if (!service.is_stopping && !request.reason.empty())
        add_decision(service, {.at = origin.at, .from = service.instances, .to = 0, .why = why});
      service.is_stopping = true;
      break;
    case Action::move_volumes:
    case Action::cancel_move:
    case Action::use_volume:
    case Action::forget_volume: return wrong("a service's volumes are not in its record");
  }
  if (!done) return std::move(done).error();
  const bool is_same = service == known;
  ChangedService changed{.record = std::move(service), .jobs = {}, .is_same = is_same};
  if (request.action != Action::rollback) return changed;
  return claim_routes(state, &known, std::move(changed), origin.at);
}

SetInstances scale_job(const JobRecord& job, std::uint32_t instances, WallTime at) {
  return {.job = job.spec.id,
          .ranges = {{.first = 0, .count = instances, .is_wanted = true},
                     {.first = instances,
                      .count = rules::instances_max - std::min(instances, rules::instances_max),
                      .is_wanted = false}},
          .at = at};
}

}  // namespace cluster::services
