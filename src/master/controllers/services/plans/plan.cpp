#include "master/controllers/services/plans/plan.hpp"

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "api/model/evacuation.hpp"
#include "api/model/image_pins.hpp"
#include "api/model/importance.hpp"
#include "api/rules/placement_rules.hpp"
#include "master/controllers/services/plans/simulation.hpp"
#include "master/job_file_places.hpp"
#include "master/jobs/homes.hpp"
#include "master/planner/quota_notes.hpp"
#include "master/service_rules/capacity_check.hpp"
#include "master/service_rules/changes.hpp"
#include "master/service_rules/instances.hpp"
#include "master/state/access_objects.hpp"
#include "master/state/quota_rules.hpp"
#include "master/state/size_rules.hpp"

namespace cluster::planner {
namespace {

using Kind = Happening::Kind;

constexpr std::size_t steps_max = 1000;  // In an answer.

// Returns the time of the view. An earlier leader's clock may have been ahead of it.
WallTime time_of(const ClusterView& view, const master::LiveView& live) {
  WallTime latest = live.at;
  for (const auto& [id, job] : view.jobs) {
    latest = std::max({latest, job.submitted_at, job.ended_at});
  }
  for (const auto& [key, task] : view.tasks) latest = std::max(latest, task.launched_at);
  return latest;
}

Error wrong(std::string what) { return {Errc::invalid_argument, std::move(what)}; }

std::string count_of_tasks(std::size_t n, const std::string& verb) {
  return std::to_string(n) + (n == 1 ? " task " + verb + "s" : " tasks " + verb);
}

// Returns the agents that are meant: one by its id, or all with an attribute, as in "rack=3".
Result<std::vector<AgentId>> agents_named(const ClusterState& state, const std::string& name) {
  std::vector<AgentId> found;
  const std::size_t equals = name.find('=');
  for (const auto& [id, agent] : state.agents()) {
    if (agent.state == AgentRecord::State::gone) continue;
    bool is_meant = id.value() == name || agent.hostname == name;
    if (equals != std::string::npos) {
      const std::string* value = jobs::attribute_of(agent, name.substr(0, equals));
      is_meant = value != nullptr && *value == name.substr(equals + 1);
    }
    if (is_meant) found.push_back(id);
  }
  if (!found.empty()) return found;
  return Error{Errc::not_found, equals == std::string::npos
                                    ? "there is no agent " + name +
                                          "; write an id, a host name, or an attribute as in rack=3"
                                    : "no agent has " + name};
}

Result<std::set<AgentId>> drain(Simulation& simulation, const std::vector<std::string>& names) {
  std::set<AgentId> agents;
  for (const std::string& name : names) {
    auto found = agents_named(simulation.state(), name);
    if (!found) return std::move(found).error();
    agents.insert(found->begin(), found->end());
    if (name.find('=') == std::string::npos) continue;
    for (const AgentId& agent : *found)
      simulation.apply(LabelAgent{agent, {.labels = {{evacuation_label, evacuated_by_operator}}}});
  }
  // None of them may get the tasks of another one.
  for (AgentRecord::Service service :
       {AgentRecord::Service::deactivated, AgentRecord::Service::draining}) {
    for (const AgentId& agent : agents) {
      simulation.apply(SetService{.agent = agent, .service = service, .at = simulation.now()});
    }
  }
  return agents;
}

// Sets `rejection` if the deployment would have to be forced.
Result<void> deploy(Simulation& simulation, const wire::DeployRequest& request,
                    const master::LiveView& live, std::string& rejection) {
  const JobSpec& job = request.job;
  std::string too_important = problem_of_importance(job, simulation.state().roles());
  if (!too_important.empty()) return wrong(std::move(too_important));
  if (auto problem = registry::problem_of_quota(simulation.state(), job); !problem.empty()) {
    return wrong(std::move(problem));
  }
  if (job.kind == JobKind::batch) {
    JobSpec batch = job;
    batch.settings.deadline.clear();  // A schedule has a time of day there until a run begins.
    if (std::string problem = problem_of(batch); !problem.empty()) return wrong(std::move(problem));
    if (simulation.state().find(job.id) != nullptr) {
      return wrong("there is a job " + job.id.value() + " already");
    }
    if (auto fits = registry::check_growth(simulation.state(), registry::growth_by_job(job)); !fits)
      return fits;
    std::string refusal =
        simulation.apply(SubmitJob{.job = std::move(batch), .at = simulation.now()});
    return refusal.empty() ? Result<void>() : wrong(std::move(refusal));
  }
  const auto known = services::find_service(simulation.state(), job.name);
  if (!known && known.error().code != Errc::not_found) return known.error();
  auto changed = services::deploy(simulation.state(), known ? &known->record : nullptr, request,
                                  {.by = "plan", .at = simulation.now()});
  if (!changed) return std::move(changed).error();
  if (changed->is_same) return {};
  const auto growth = registry::growth_by_service(simulation.state(), job.name,
                                                  changed->record.instances, changed->jobs);
  if (auto fits = registry::check_growth(simulation.state(), growth); !fits) return fits;
  if (known)
    rejection =
        services::problem_of_capacity(simulation.state(), live.features, known->record, *changed);
  std::string refusal = simulation.apply(SetDocument{.name = document_of_service(job.name),
                                                     .value = Bytes(to_json(changed->record)),
                                                     .replaces = known ? known->revision : 0,
                                                     .jobs = std::move(changed->jobs),
                                                     .at = simulation.now()});
  return refusal.empty() ? Result<void>() : wrong(std::move(refusal));
}

// Says how the deployment would end.
std::string outcome_of(const ClusterState& state, const std::string& name) {
  const auto service = services::find_service(state, name);
  if (!service || !service->record.deployment) return {};
  const ServiceDeployment& deployment = *service->record.deployment;
  const std::string version = "version " + std::to_string(deployment.to) + " of " + name;
  const std::string why = deployment.message.empty() ? "" : ": " + deployment.message;
  switch (deployment.state) {
    case DeploymentState::succeeded:
      return deployment.from == 0
                 ? version + " would serve"
                 : version + " would replace version " + std::to_string(deployment.from);
    case DeploymentState::rolled_back:
    case DeploymentState::rolling_back: return version + " would fail and be rolled back" + why;
    case DeploymentState::failed: return version + " would fail" + why;
    case DeploymentState::running:
    case DeploymentState::pausing:
    case DeploymentState::waiting:
    case DeploymentState::paused:
    case DeploymentState::cancelled: break;
  }
  return version + " would not be deployed completely" + why;
}

// Says what would help a deployment that does not succeed.
std::string update_advice_of(const ClusterView& before, const ClusterState& after, JobSpec next) {
  const auto service = documents::services.find(after, next.name);
  if (!service || !service->deployment || service->deployment->state == DeploymentState::succeeded)
    return {};
  next.version = service->deployment->to;
  const std::string advice = full_quota_advice(before, *service, next);
  return advice.empty() ? "" : "; " + advice;
}

// A task that is stopped on a drained agent moves if another one of its stage starts, whether
// before or after that.
std::vector<wire::PlannedStep> steps_of(const std::vector<Happening>& happenings,
                                        const std::set<std::string>& waited_before,
                                        const ClusterState& state) {
  using Stage = std::pair<JobId, std::uint32_t>;
  std::vector<std::optional<wire::PlannedStep>> steps;
  std::map<Stage, std::vector<std::size_t>> stops;  // Those on drained agents.
  std::map<Stage, std::vector<std::size_t>> starts;
  for (const Happening& one : happenings) {
    wire::PlannedStep step{
        .job = one.job ? one.job->job.value() : "", .task = one.name, .why = one.why};
    const Stage stage = one.job ? Stage(one.job->job, one.job->stage) : Stage();
    if (one.kind == Kind::wait) {
      if (waited_before.contains(one.name)) continue;
      step.action = "wait";
    } else if (one.kind == Kind::stop) {
      step.action = "stop";
      step.from = one.agent.value();
      const AgentRecord* agent = state.find(one.agent);
      const bool is_drained = agent != nullptr && agent->service != AgentRecord::Service::active;
      if (one.job && is_drained) stops[stage].push_back(steps.size());
      if (is_drained) step.why = "its agent is drained";
    } else {
      step.action = "start";
      step.to = one.agent.value();
      starts[stage].push_back(steps.size());
    }
    steps.emplace_back(std::move(step));
  }
  for (const auto& [stage, its] : stops) {
    const std::vector<std::size_t>& started = starts[stage];
    for (std::size_t i = 0; i < std::min(its.size(), started.size()); ++i) {
      wire::PlannedStep& stop = *steps[its[i]];
      stop.action = "move";
      stop.to = steps[started[i]]->to;
      steps[started[i]].reset();
    }
  }
  std::vector<wire::PlannedStep> result;
  for (auto& step : steps) {
    if (step) result.push_back(*std::move(step));
  }
  return result;
}

std::string summary_of(const std::vector<wire::PlannedStep>& steps) {
  std::string text;
  for (const char* action : {"start", "stop", "move", "wait"}) {
    const auto count = static_cast<std::size_t>(std::ranges::count_if(
        steps, [&](const auto& step) { return step.action == action && !step.job.empty(); }));
    if (count > 0) text += (text.empty() ? "" : ", ") + count_of_tasks(count, action);
  }
  return text.empty() ? "nothing would change" : text;
}

// Names the services that are interrupted, because an instance ends before another one replaces it.
std::string interruptions_of(const std::vector<wire::PlannedStep>& steps,
                             const ClusterState& state) {
  struct Replacement {
    bool starts = false;
    bool stops = false;
    bool is_alone = false;
  };
  std::map<std::string, Replacement> services;
  for (const wire::PlannedStep& step : steps) {
    const JobRecord* job = step.job.empty() ? nullptr : state.find(JobId(step.job));
    if (job == nullptr || job->spec.service.empty()) continue;
    Replacement& its = services[job->spec.service];
    its.starts = its.starts || step.action == "start" || step.action == "move";
    its.stops = its.stops || step.action == "stop" || step.action == "move";
    its.is_alone = its.is_alone || services::writes_alone(job->spec.stages.front().settings);
  }
  std::string names;
  for (const auto& [name, its] : services) {
    if (its.starts && its.stops && its.is_alone) names += (names.empty() ? "" : ", ") + name;
  }
  if (names.empty()) return {};
  return "; instances of " + names +
         " end before others replace them, because they write to a persistent volume";
}

// Warns of tasks that move to another machine while their volumes stay behind.
std::string abandoned_volumes_of(const std::vector<wire::PlannedStep>& steps,
                                 const ClusterState& state) {
  std::set<std::string> warnings;
  for (const wire::PlannedStep& step : steps) {
    const JobRecord* job = step.action == "move" ? state.find(JobId(step.job)) : nullptr;
    if (job == nullptr || job->spec.kind != JobKind::service) continue;
    const TaskSettings& settings = job->spec.stages.front().settings;
    for (const VolumeMount& volume : settings.volumes) {
      if (volume.kind != VolumeKind::persistent || !volume.csi.driver.empty()) continue;
      if (is_lone(volume)) continue;
      warnings.insert("; warning: " + job->spec.name +
                      " would start with an empty or different volume " + volume.source +
                      ", because its data stays on the drained machine");
    }
  }
  std::string text;
  for (const std::string& warning : warnings) text += warning;
  return text;
}

bool leaves_volumes(const std::vector<wire::PlannedStep>& steps, const ClusterState& state) {
  return std::ranges::any_of(steps, [&](const wire::PlannedStep& step) {
    const JobRecord* job = state.find(JobId(step.job));
    return job != nullptr && !local_volumes_of(job->spec, 0).empty() &&
           !job->spec.stages.front().settings.ordered;
  });
}

void note_job_files(const std::vector<wire::JobFileHolder>& holders, wire::PlanAnswer& answer) {
  if (!holders.empty() && answer.steps.empty()) answer.summary = "no task would change";
  for (const wire::JobFileHolder& one : holders) {
    answer.summary +=
        one.problem.empty()
            ? "; " + one.files + " move from " + one.agent + " to another agent"
            : "; warning: " + one.files + " would be lost with " + one.agent + ": " + one.problem;
  }
}

// Names one volume set of each evacuated agent that has found no other agent.
std::string unmoved_sets_of(const ClusterState& state) {
  const jobs::Evacuations evacuations(state);
  std::string text;
  for (const auto& [agent, record] : evacuations.all()) {
    if (!record.sets.empty()) text += "; " + progress_of(record.sets.front());
  }
  return text;
}

// Names the services whose instances wait, because they return to their volumes.
std::string stays_of(const std::vector<Happening>& happenings,
                     const std::set<std::string>& waited_before, const ClusterState& state,
                     const registry::CallerRights& rights) {
  const jobs::Homes homes(state);
  std::set<std::string> services;
  for (const Happening& one : happenings) {
    if (one.kind != Kind::wait || !one.job || waited_before.contains(one.name)) continue;
    const JobRecord* job = state.find(one.job->job);
    if (job == nullptr || !homes.home_of(job->spec, one.job->index, one.job->stage)) continue;
    if (rights.allows(Right::view, registry::object_of(job->spec))) {
      services.insert(job->spec.service.empty() ? job->spec.name : job->spec.service);
    }
  }
  std::string names;
  for (const std::string& name : services) names += (names.empty() ? "" : ", ") + name;
  if (names.empty()) return {};
  return "; instances of " + names +
         " cannot run elsewhere, because their volumes stay on their machines";
}

void note_images(const ClusterView& view, const wire::DeployRequest& request,
                 wire::PlanAnswer& answer) {
  std::string problem;  // The text comes from a registry.
  for (const char c : request.image_problem) problem += c < ' ' || c > '~' ? ' ' : c;
  for (const auto& [image, digest] : request.images) {
    if (is_digest(digest)) answer.image_digests[image] = digest;
    if (digest.empty()) answer.lookup_problem = problem;
  }
  // A deployed service keeps its digests while a registry is down.
  if (!request.is_image_missing && documents::services.find(view, request.job.name)) return;
  if (!problem.empty()) answer.summary += "; warning: " + problem;
  if (request.is_image_missing) answer.missing_image = problem;
}

}  // namespace

Result<wire::PlanAnswer> plan(const ClusterView& view, const master::LiveView& live,
                              const wire::PlanRequest& request,
                              const registry::CallerRights& rights) {
  if (!request.deploy && request.drain.empty()) {
    return wrong("there is nothing to plan; name a job file, or agents to drain");
  }
  Simulation simulation(view, live, time_of(view, live));
  if (live.held) simulation.inherit(*live.held);
  simulation.run();  // The plan leaves out what happens anyway.
  std::set<std::string> waited_before;
  for (const Happening& one : simulation.take_happenings()) {
    if (one.kind == Kind::wait) waited_before.insert(one.name);
  }
  const auto drained = drain(simulation, request.drain);
  if (!drained) return drained.error();
  std::string rejection;
  if (request.deploy) {
    if (auto done = deploy(simulation, *request.deploy, live, rejection); !done)
      return std::move(done).error();
  }
  simulation.run();
  const std::vector<Happening> happenings = simulation.take_happenings();
  wire::PlanAnswer answer{.steps = steps_of(happenings, waited_before, simulation.state())};
  std::map<JobId, bool> hidden_owners;  // Finding the role of a job reads all its stages.
  std::erase_if(answer.steps, [&](const wire::PlannedStep& step) {
    // Without a job, it is a service that waits, or the task of a framework.
    const JobId owner(step.job.empty() ? step.task : step.job);
    const auto [known, is_new] = hidden_owners.try_emplace(owner);
    if (is_new)
      known->second = !rights.allows(Right::view, registry::object_of(simulation.state(), owner));
    return known->second;
  });
  answer.summary = summary_of(answer.steps);
  if (!drained->empty())
    note_job_files(master::job_file_holders(view, live, *drained, rights), answer);
  if (request.deploy && request.deploy->job.kind == JobKind::service && !answer.steps.empty()) {
    const std::string outcome = outcome_of(simulation.state(), request.deploy->job.name);
    if (!outcome.empty()) answer.summary = outcome + "; " + answer.summary;
    answer.summary += update_advice_of(view, simulation.state(), request.deploy->job);
  }
  answer.summary += interruptions_of(answer.steps, simulation.state());
  const auto is_site = [](const std::string& name) { return name.find('=') != std::string::npos; };
  if (request.drain.empty() || !std::ranges::all_of(request.drain, is_site))
    answer.summary += abandoned_volumes_of(answer.steps, simulation.state());
  if (!request.drain.empty() && rights.allows(Right::agents, {}))
    answer.summary += unmoved_sets_of(simulation.state());
  answer.summary += stays_of(happenings, waited_before, simulation.state(), rights);
  if (!std::ranges::all_of(request.drain, is_site) &&
      leaves_volumes(answer.steps, simulation.state()))
    answer.summary += "; `cluster agents drain --move-volumes` takes volumes along";
  answer.refusal = rejection;
  if (!rejection.empty()) answer.summary = rejection + ". If forced, " + answer.summary;
  if (answer.steps.size() > steps_max) {
    answer.summary += "; the first " + std::to_string(steps_max) + " steps are listed";
    answer.steps.resize(steps_max);
  }
  if (request.deploy) note_images(view, *request.deploy, answer);
  return answer;
}

}  // namespace cluster::planner
