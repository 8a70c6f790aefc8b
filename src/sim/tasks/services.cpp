#include "sim/tasks/services.hpp"

#include <algorithm>
#include <array>
#include <initializer_list>
#include <ranges>
#include <utility>

#include "sim/tasks/service_rules.hpp"

namespace cluster::sim {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;
using Action = wire::ServiceAction;

constexpr const char* names[] = {"db", "web"};
// So long it may take until the leader knows of a loss and its next stop is applied.
constexpr Duration blindness = seconds(5);
// The report of a start reaches the leader within this time, unless something fails.
constexpr Duration report_delay = milliseconds(20);

// A rule that keeps as many instances as share this load: `ServiceUsers::answer` tells it.
constexpr const char* load_url = "http://load";

const Scalar too_many_cpus = Scalar::whole(100);

ScalingSettings scaling_settings(Random& random) {
  ScalingSettings scaling;
  scaling.instances_min = static_cast<std::uint32_t>(random.below(3));
  scaling.instances_max = scaling.instances_min + 1 + static_cast<std::uint32_t>(random.below(3));
  scaling.interval = seconds(1);
  scaling.down_after = seconds(2);
  scaling.rules = {{.name = "load",
                    .metric = ScalingMetric::prometheus,
                    .target = 100,
                    .query = "load",
                    .url = load_url}};
  return scaling;
}

bool is_spread_over_zones(const StageSpec& stage) {
  return std::ranges::find(stage.settings.placement, PlacementOperator::spread,
                           &PlacementRule::rule) != stage.settings.placement.end();
}

// The end of an instance that the service has stopped excuses no further stop.
bool is_loss(const ClusterState& state, const JobRecord& job, const TaskKey& key) {
  const TaskRecord* task = state.find(key);
  return task == nullptr || is_wanted(job.tasks.front()[task->job->index]);
}

}  // namespace

ServiceUsers::ServiceUsers(World& world, TaskCluster& cluster, Coverage& coverage, bool has_volumes)
    : world_(world), cluster_(cluster), coverage_(coverage), has_volumes_(has_volumes) {
  for (SimAgent& agent : cluster.agents()) {
    agent.machine->on_process = [this](const TaskKey& key, bool is_running) {
      (is_running ? started_at_ : ended_at_)[key] = world_.now();
    };
  }
  act();
}

TaskPlan ServiceUsers::plan(const TaskKey& key, const Bytes&) {
  // The id of a task begins with that of its job: "web.3.main.0.1".
  const std::string& id = key.task.value();
  const auto known = behaviour_.find(JobId(id.substr(0, id.find(".main."))));
  return known == behaviour_.end() ? TaskPlan() : known->second;
}

void ServiceUsers::act() {
  SimMaster* master = cluster_.leader();
  if (master != nullptr) {
    const ClusterState& state = master->registry->state();
    for (const char* name : names) act_on(state, name, master->host->wall_now());
  }
  world_.after(milliseconds(100 + world_.random().below(400)), [this] { act(); });
}

void ServiceUsers::act_on(const ClusterState& state, const std::string& name, WallTime now) {
  Random& random = world_.random();
  const auto known = documents::services.find(state, name);
  if (is_removing_) {
    if (known && !known->is_stopping) change(state, name, Action::remove, 0, now);
    return;
  }
  if (!known) return deploy(state, name, true, now);
  const ServiceRecord& service = *known;
  if (is_stopped_) {
    if (is_deploying(service)) {
      change(state, name, Action::resume, 0, now);
      return change(state, name, Action::promote, 0, now);
    }
    if (!has_good_version(state, service) || service.deployment->state == DeploymentState::failed) {
      deploy(state, name, true, now);
    }
    return;
  }
  switch (random.below(12)) {
    case 0:
    case 1: return deploy(state, name, random.chance(1, 2), now);
    case 2:
      return change(state, name, Action::scale, static_cast<std::uint32_t>(random.below(5)), now);
    case 3: return change(state, name, Action::rollback, 0, now);
    case 4: return change(state, name, Action::cancel, 0, now);
    case 5: return change(state, name, Action::pause, 0, now);
    case 6: return change(state, name, Action::resume, 0, now);
    case 7:
    case 8: return change(state, name, Action::promote, 0, now);
    case 9: return change(state, name, Action::restart, 0, now);
    default: return;
  }
}

ServiceSettings ServiceUsers::settings() {
  Random& random = world_.random();
  ServiceSettings settings;
  DeploymentSettings& deployment = settings.deployment;
  deployment.healthy_min = static_cast<std::uint32_t>(one_of(random, {100, 100, 50, 0}));
  deployment.extra_max = static_cast<std::uint32_t>(one_of(random, {100, 50, 0}));
  deployment.deadline = seconds(4);
  deployment.failures_max = static_cast<std::uint32_t>(one_of(random, {1, 3}));
  if (random.chance(1, 4)) deployment.kind = DeploymentKind::blue_green;
  if (deployment.kind == DeploymentKind::rolling && random.chance(1, 2)) {
    deployment.batches = {"1", "50%"};
  }
  if (deployment.kind == DeploymentKind::blue_green || !deployment.batches.empty()) {
    deployment.is_manual = random.chance(1, 4);
    if (random.chance(1, 3)) deployment.pause = milliseconds(200);
    if (random.chance(1, 3)) deployment.approval_url = "http://checks";
  }
  if (random.chance(1, 3)) settings.scaling = scaling_settings(random);
  return settings;
}

Result<services::HttpAnswer> ServiceUsers::answer(const services::HttpRequest& question) {
  Random& random = world_.random();
  if (!question.url.starts_with(load_url)) {  // An approval is requested.
    const bool is_refused = random.chance(1, 10);
    return services::HttpAnswer{.status = is_refused ? 403 : random.chance(1, 2) ? 503 : 200};
  }
  if (!is_stopped_ && random.chance(1, 10)) return Error{Errc::unreachable, "connection refused"};
  if (!is_stopped_ && random.chance(1, 3)) {
    constexpr std::array<int, 5> loads = {0, 50, 150, 450, 5000};
    load_ = loads[random.below(loads.size())];
  }
  return services::HttpAnswer{
      .status = 200,
      .body = R"({"status": "success", "data": {"resultType": "vector", "result": [)"
              R"({"metric": {}, "value": [0, ")" +
              std::to_string(load_) + R"("]}]}})"};
}

void ServiceUsers::deploy(const ClusterState& state, const std::string& name, bool is_good,
                          WallTime now) {
  StageSpec stage{.name = "main", .instances = 1 + static_cast<std::uint32_t>(proposals_ % 4)};
  // Each version has tasks of its own.
  stage.command.argv = {"run", std::to_string(++proposals_)};
  stage.resources = Resources::parse("cpus:0.5;mem:50").value();
  stage.kill_grace = milliseconds(100);
  if (world_.random().chance(1, 3)) {
    stage.settings.unreachable_max = milliseconds(500 + world_.random().below(4000));
  }
  if (world_.random().chance(1, 3)) {
    stage.settings.placement = {{"zone", PlacementOperator::spread, ""}};
  }
  if (has_volumes_ && world_.random().chance(2, 3)) {
    stage.settings.volumes = {{.kind = VolumeKind::persistent,
                               .source = name + "-data",
                               .target = "/data",
                               .shared = world_.random().chance(1, 4)}};
    // There may be more instances than agents.
    stage.settings.volumes.front().per_instance = !stage.settings.volumes.front().shared;
  }
  // No agent is large enough, so only its deadline ends the deployment.
  if (!is_good && world_.random().chance(1, 4)) stage.resources.set("cpus", too_many_cpus);
  const auto known = documents::services.find(state, name);
  auto changed = services::deploy(
      state, known.get(),
      {.job = {.id = {}, .name = name, .kind = JobKind::service, .stages = {stage}},
       .settings = settings()},
      {.by = "an operator", .at = now});
  if (changed && !is_good) {
    // It can't start, or it ends after a while.
    TaskPlan plan;
    if (world_.random().chance(1, 3)) plan.fails = "launch_failed";
    plan.runs = milliseconds(world_.random().below(500));
    plan.exit.code = 1;
    for (const JobSpec& job : changed->jobs) behaviour_[job.id] = plan;
  }
  save(state, name, std::move(changed), now);
}

void ServiceUsers::change(const ClusterState& state, const std::string& name, Action action,
                          std::uint32_t number, WallTime now) {
  const auto known = documents::services.find(state, name);
  if (!known) return;
  save(state, name, services::change(state, *known, {name, action, number}, {"an operator", now}),
       now);
}

void ServiceUsers::save(const ClusterState& state, const std::string& name,
                        Result<services::ChangedService> changed, WallTime now) {
  if (!changed || changed->is_same) return;
  const DocumentRecord* document = state.documents().get(document_of_service(name));
  const bool is_proposed =
      cluster_.propose(SetDocument{.name = document_of_service(name),
                                   .value = Bytes(to_json(changed->record)),
                                   .replaces = document == nullptr ? 0 : document->revision,
                                   .jobs = std::move(changed->jobs),
                                   .at = now});
  proposals_ += is_proposed ? 1 : 0;
}

void ServiceUsers::on_entry(Position at, const std::vector<ClusterEvent>& events,
                            const ClusterState& state) {
  if (at <= newest_) return;
  newest_ = at;
  if (cluster_.leader() != nullptr) led_at_ = world_.now();
  for (const ClusterEvent& event : events) {
    if (event.kind == ClusterEvent::Kind::document_changed) {
      const auto changed = service_of_document(event.document);
      if (!changed) continue;
      const std::string& name = *changed;
      const auto known = documents::services.find(state, name);
      Service& service = services_[name];
      const std::optional<ServiceRecord> before = std::exchange(service.record, std::nullopt);
      if (!known) continue;
      service.record = *known;
      on_record(state, before ? &*before : nullptr, *known);
      const std::uint32_t least = ready_min_of(*known);
      if (least == service.least) continue;
      service.least_before = std::exchange(service.least, least);
      service.changed = world_.now();
      continue;
    }
    if (event.kind == ClusterEvent::Kind::agent_lost) on_lost(state, event.agent);
    const JobRecord* job = event.job ? state.find(event.job) : nullptr;
    if (job == nullptr || job->spec.service.empty()) continue;
    const bool is_over = event.kind == ClusterEvent::Kind::task_ended ||
                         event.kind == ClusterEvent::Kind::task_kill_requested;
    if (is_over && is_loss(state, *job, event.task) && lost_.insert(event.task).second) {
      services_[job->spec.service].losses.push_back(world_.now());
    }
    if (event.kind == ClusterEvent::Kind::instances_changed) on_stop(state, *job);
    if (event.kind == ClusterEvent::Kind::task_launched) on_launch(state, *job);
  }
}

void ServiceUsers::on_record(const ClusterState& state, const ServiceRecord* before,
                             const ServiceRecord& service) {
  if (const auto& deployment = service.deployment) {
    coverage_.count("a deployment was " + std::string(to_string(deployment->state)));
  }
  if (before != nullptr && is_scaled_by_rules(*before, service)) {
    coverage_.count("a service was scaled by its rules");
  }
  const std::string problem = problem_of_change(state, before, service);
  if (!problem.empty()) cluster_.checker().violated("service " + service.name + " " + problem);
}

// Some tasks go on while nobody can reach their agent, so they do not end.
void ServiceUsers::on_lost(const ClusterState& state, const AgentId& agent) {
  const TasksOfAgent* its = state.tasks_of(agent);
  if (its == nullptr) return;
  for (const TaskKey& key : its->keys) {
    const TaskRecord& task = *state.find(key);
    const JobRecord* job = task.job ? state.find(task.job->job) : nullptr;
    if (job != nullptr) services_[job->spec.service].losses.push_back(world_.now());
  }
}

void ServiceUsers::on_launch(const ClusterState& state, const JobRecord& job) {
  for (const auto& [id, other] : state.jobs()) {
    if (other.spec.service != job.spec.service || other.spec.version == job.spec.version) continue;
    if (!runs_alone(job) && !runs_alone(other)) continue;
    for (const JobTask& task : other.tasks.front()) {
      if (task.state != JobTask::State::launched) continue;
      return cluster_.checker().violated(
          "service " + job.spec.service + " runs versions " + std::to_string(other.spec.version) +
          " and " + std::to_string(job.spec.version) + " at once, which share a volume");
    }
  }
}

// True if the leader could know that the instance ran when it proposed to stop it.
bool ServiceUsers::had_started(const JobTask& task) {
  const SimMaster* leader = cluster_.leader();
  if (leader == nullptr) return true;
  const Duration since_proposal = leader->host->wall_now() - task.retired_at;
  const Time proposed = world_.now() - std::clamp(since_proposal, Duration::zero(), blindness);
  return started_at_.at({jobs_framework(), task.task}) + report_delay <= proposed;
}

// Compares which instances are wanted with what was wanted before.
void ServiceUsers::on_stop(const ClusterState& state, const JobRecord& job) {
  const std::string& name = job.spec.service;
  Service& service = services_[name];
  // A drain whose time is over kills instances, also those on agents that do not hear it yet.
  const auto is_doomed = [&](const JobTask& task) {
    const TaskRecord* record = state.find(TaskKey{jobs_framework(), task.task});
    return record != nullptr && record->kill_requested;
  };
  const auto serves = [&](const JobTask& task) {
    const TaskKey key{jobs_framework(), task.task};
    const TaskRecord* record = state.find(key);
    const AgentRecord* agent = record == nullptr ? nullptr : state.find(record->agent);
    return task.state == JobTask::State::launched && agent != nullptr &&
           agent->state == AgentRecord::State::registered && cluster_.checker().is_running(key);
  };
  std::vector<bool>& before = service.wanted[job.spec.id];
  const JobTasks& tasks = job.tasks.front();
  before.resize(tasks.size());
  std::uint32_t stopped = 0;
  for (std::size_t i = 0; i < tasks.size(); ++i) {
    const bool is_stopped =
        before[i] && !is_wanted(tasks[i]) && serves(tasks[i]) && !is_doomed(tasks[i]);
    stopped += is_stopped && had_started(tasks[i]) ? 1 : 0;
    if (is_stopped) cluster_.checker().logger().info("instance retired", "task", tasks[i].task);
    before[i] = is_wanted(tasks[i]);
  }
  const auto known = documents::services.find(state, name);
  if (stopped == 0 || !known || !is_used(*known, job.spec.version)) return;
  coverage_.count("an instance was stopped", stopped);
  if (has_lone_version(state, *known)) {
    return coverage_.count("an instance was stopped before another one replaced it", stopped);
  }
  // An entry that is applied while nobody leads was proposed before the election, however long that
  // took.
  const Time since = (cluster_.leader() == nullptr ? led_at_ : world_.now()) - blindness;
  std::uint32_t left = 0;
  for (const ServiceVersion& version : known->versions) {
    const JobRecord* one = state.find(JobId(version.job));
    if (one == nullptr || !is_used(*known, version.number)) continue;
    for (const JobTask& task : one->tasks.front()) {
      const auto ended = ended_at_.find({jobs_framework(), task.task});
      // If the leader had known of the end, that would stand before the stop in the log.
      const bool has_ended_unseen = task.state == JobTask::State::launched &&
                                    ended != ended_at_.end() && ended->second >= since;
      left += is_wanted(task) && !is_doomed(task) && (serves(task) || has_ended_unseen) ? 1 : 0;
    }
  }
  std::erase_if(service.losses, [since](Time at) { return at < since; });
  const std::uint32_t least =
      service.changed < since ? service.least : std::min(service.least, service.least_before);
  if (left + service.losses.size() >= least) return;
  cluster_.checker().violated("service " + name + " was left with " + std::to_string(left) +
                              " instances, and " + std::to_string(least) + " must be ready");
}

bool ServiceUsers::has_good_version(const ClusterState& state, const ServiceRecord& service) const {
  const ServiceVersion* version = find_version(service, service.current);
  const JobRecord* job = version == nullptr ? nullptr : state.find(JobId(version->job));
  return job != nullptr && !behaviour_.contains(job->spec.id) &&
         job->spec.stages.front().resources.cpus() < too_many_cpus;
}

std::string ServiceUsers::check() {
  SimMaster* master = cluster_.leader();
  if (master == nullptr) return "nobody leads";
  for (const char* name : names) {
    std::string problem = check(master->registry->state(), name);
    if (!problem.empty()) return problem;
  }
  return "";
}

std::string ServiceUsers::check(const ClusterState& state, const std::string& name) {
  const auto known = documents::services.find(state, name);
  if (is_removing_) return known ? "service " + name + " is still there" : "";
  if (!known) return "there is no service " + name;
  const ServiceRecord& service = *known;
  if (is_deploying(service)) {
    return "the deployment of service " + name + " has not ended: " + to_json(service);
  }
  if (!has_good_version(state, service)) {
    return "service " + name + " has no version that works";
  }
  const ScalingSettings* scaling = scaling_of(service);
  // Operators may stop a service that scales itself.
  if (scaling != nullptr && service.instances > 0 &&
      (service.instances < scaling->instances_min || service.instances > scaling->instances_max)) {
    return "service " + name + " has not been scaled: " + to_json(service);
  }
  std::uint32_t running = 0;
  std::map<std::string, int> zones;
  for (const SimAgent& agent : cluster_.agents()) zones.emplace(agent.zone, 0);
  for (const SimAgent& agent : cluster_.agents()) {
    for (const auto& [key, run] : agent.machine->runs()) {
      const TaskRecord* task = run.is_running ? state.find(key) : nullptr;
      const JobRecord* job = task == nullptr || !task->job ? nullptr : state.find(task->job->job);
      if (job == nullptr || job->spec.service != name) continue;
      if (job->spec.version != service.current) return "service " + name + " has old instances";
      ++running;
      ++zones[agent.zone];
    }
  }
  if (running != service.instances) {
    return "service " + name + " has " + std::to_string(running) + " instances instead of " +
           std::to_string(service.instances);
  }
  const auto [least, most] = std::ranges::minmax(zones | std::views::values);
  const JobRecord& job = *state.find(JobId(find_version(service, service.current)->job));
  // Instances with volumes of their own stay with them.
  const bool is_spread = is_spread_over_zones(job.spec.stages.front()) && !runs_alone(job);
  if (most - least <= 1 || !is_spread) return "";
  return "service " + name + " has " + std::to_string(most) + " instances in one zone and " +
         std::to_string(least) + " in another";
}

}  // namespace cluster::sim
