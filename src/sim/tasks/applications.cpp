#include "sim/tasks/applications.hpp"

#include <algorithm>

#include "api/model/format.hpp"
#include "api/model/image_volumes.hpp"
#include "api/model/service_volumes.hpp"
#include "api/wire/spec_codec.hpp"

namespace cluster::sim {
namespace {

constexpr const char* application_services[] = {"db", "web", "seed", "once", "flaky"};

StageSpec application_stage(std::uint32_t instances) {
  StageSpec stage{.name = "main", .instances = instances};
  stage.command.argv = {"run"};
  stage.resources = Resources::parse("cpus:0.1;mem:10").value();
  stage.kill_grace = std::chrono::milliseconds(100);
  return stage;
}

wire::DeployRequest application_service(const std::string& name, std::size_t tag) {
  StageSpec stage = application_stage(name == "db" || name == "web" ? 2 : 1);
  TaskSettings& tasks = stage.settings;
  tasks.image = name + "-" + std::to_string(tag);
  tasks.image_volumes = tasks.keep_files = true;
  tasks.restart_when = name == "once" ? RestartCondition::never : RestartCondition::on_failure;
  tasks.restart_limit = name == "flaky" ? 2 : 0;
  ServiceSettings settings;
  settings.pin_images = false;
  settings.deployment.failures_max = 100;
  return {.job = {.name = name, .kind = JobKind::service, .stages = {stage}},
          .settings = std::move(settings),
          .image_volumes = "unknown"};
}

}  // namespace

ApplicationUsers::ApplicationUsers(World& world, TaskCluster& cluster, Coverage& coverage)
    : world_(world), cluster_(cluster), coverage_(coverage), disks_(world, cluster, coverage, {}) {
  for (SimAgent& agent : cluster.agents()) {
    agent.machine->refusal_of_start = [this, &agent](const TaskKey& key) {
      return mount_volumes(agent, key);
    };
  }
  act();
}

std::vector<AgentFeature> ApplicationUsers::features() {
  return {{"image"}, {"image_volumes"}, {"keep_files"}, {"unreachable_max"}, {"volumes"}};
}

TaskPlan ApplicationUsers::plan(const TaskKey& key, const Bytes& spec) {
  specs_[key] = wire::decode_task_spec(spec.view()).value();
  const std::string& id = key.task.value();
  Random& random = world_.random();
  const auto up_to = [&](int most) {
    return between(random, Duration(1), std::chrono::milliseconds(most));
  };
  TaskPlan plan{.prepares = up_to(500), .stops_after = up_to(200)};
  const bool is_server = id.starts_with("db.") || id.starts_with("web.");
  const bool fails = id.starts_with("flaky.") || (!is_stopped_ && random.chance(1, 4));
  if (fails || !is_server) plan.runs = up_to(1500);
  plan.exit.code = fails ? 1 : 0;
  return plan;
}

// Does what an agent does. Each image of the database declares a volume of its own.
std::string ApplicationUsers::mount_volumes(SimAgent& agent, const TaskKey& key) {
  const TaskSpec& spec = specs_.at(key);
  const auto missing = unmounted_volumes({"/store", spec.settings.image}, spec.settings);
  if (spec.settings.image.starts_with("db-") && !missing.empty()) {
    coverage_.count("a task lacked the volumes of its image");
    return image_volumes_text(missing);
  }
  if (spec.settings.volumes.empty()) return {};
  const VolumeClaims claims = parse_volume_claims(spec.labels.at(volume_claims_label)).value();
  for (const auto& [volume, claim] : claims.volumes) {
    if (std::string refusal = disks_.claim(agent, volume, claim); !refusal.empty()) return refusal;
  }
  return {};
}

void ApplicationUsers::act() {
  SimMaster* master = cluster_.leader();
  if (master != nullptr && master->registry->state().format() == registry::format_newest()) {
    const WallTime now = master->host->wall_now();
    for (const char* name : application_services) act_on(master->registry->state(), name, now);
    if (!is_stopped_ && !unread_.empty() && world_.random().chance(1, 2)) submit_reader(now);
  }
  world_.after(std::chrono::milliseconds(50 + world_.random().below(400)), [this] { act(); });
}

void ApplicationUsers::act_on(const ClusterState& state, const std::string& name, WallTime now) {
  using Action = wire::ServiceAction;
  const auto known = documents::services.find(state, name);
  if (is_removing_ ? !known : known && (is_stopped_ || !world_.random().chance(1, 15))) return;
  const services::ChangeOrigin origin{"an operator", now};
  const Action action = is_removing_ ? Action::remove : Action::restart;
  auto changed =
      known && (is_removing_ || name != "db")
          ? services::change(state, *known, {.name = name, .action = action}, origin)
          : services::deploy(state, known.get(), application_service(name, proposals_), origin);
  if (!changed && !known) cluster_.checker().violated(changed.error().context);
  if (!changed || changed->is_same) return;
  ++proposals_;
  cluster_.propose(SetDocument{.name = document_of_service(name),
                               .value = Bytes(to_json(changed->record)),
                               .replaces = known.revision(),
                               .jobs = std::move(changed->jobs),
                               .at = now});
}

void ApplicationUsers::submit_reader(WallTime now) {
  const std::string name = "reader" + std::to_string(++proposals_);
  StageSpec stage = application_stage(1);
  stage.settings.colocate = name;
  stage.settings.volumes = {{.kind = VolumeKind::persistent,
                             .source = unread_.extract(unread_.begin()).value(),
                             .target = "/data",
                             .read_only = true}};
  cluster_.propose(
      SubmitJob{.job = {.id = JobId(name), .name = name, .kind = JobKind::batch, .stages = {stage}},
                .at = now});
}

void ApplicationUsers::on_entry(Position at, const std::vector<ClusterEvent>& events,
                                const ClusterState& state) {
  if (at <= newest_) return;
  newest_ = at;
  for (const ClusterEvent& event : events) {
    const TaskRecord* task = state.find(event.task);
    const JobRecord* job = task == nullptr ? nullptr : state.find(task->job->job);
    if (job == nullptr) continue;
    if (event.kind == ClusterEvent::Kind::task_launched) on_launch(state, *task, job->spec);
    if (event.kind == ClusterEvent::Kind::task_ended) on_end(*task, *job);
  }
}

void ApplicationUsers::on_launch(const ClusterState& state, const TaskRecord& task,
                                 const JobSpec& job) {
  const auto violated = [&](const std::string& what) {
    cluster_.checker().violated("task " + task.key.task.value() + " is launched " + what);
  };
  const std::uint32_t index = task.job->index;
  if (exits_[{job.id, index}].must_rest) violated("against its restart policy");
  for (const VolumeMount& mount : mounts_of(job.stages.front().settings, job.service, index)) {
    const auto [location, is_new] = locations_.emplace(mount.source, task.agent);
    if (is_new) unread_.insert(mount.source);
    if (location->second != task.agent) violated("with an empty twin of " + mount.source);
    if (job.service.empty()) coverage_.count("a new group found a volume");
  }
  const JobRecord* old = state.find(JobId("web." + std::to_string(job.version - 1)));
  if (job.service != "web" || old == nullptr || index >= old->tasks.front().size()) return;
  coverage_.count("a restart replaced an instance");
  if (old->tasks.front()[index].state == JobTask::State::launched)
    violated("while another has its files");
}

void ApplicationUsers::on_end(const TaskRecord& task, const JobRecord& record) {
  const JobSpec& job = record.spec;
  const TaskSettings& policy = job.stages.front().settings;
  const bool is_success = task.status.state == TaskState::finished;
  const bool is_failure = task.status.state == TaskState::failed && task.status.exit;
  Exits& exits = exits_[{job.id, task.job->index}];
  exits.failures += is_failure && is_wanted(record.tasks.front()[task.job->index]) ? 1 : 0;
  const bool is_last = policy.restart_when == RestartCondition::never ||
                       (policy.restart_limit > 0 && exits.failures > policy.restart_limit);
  exits.must_rest = is_success || (is_failure && is_last);
  // Kills count towards the limit too.
  exits.may_rest = exits.must_rest || (is_failure && policy.restart_limit > 0);
  if (job.service.empty()) return;
  if (exits.must_rest)
    coverage_.count(is_success ? "an instance completed" : "an instance failed for good");
  if (!is_success && !is_failure && policy.restart_when == RestartCondition::never)
    coverage_.count("a one-time command was interrupted");
}

std::string ApplicationUsers::check() {
  SimMaster* master = cluster_.leader();
  if (master == nullptr) return "nobody leads";
  const ClusterState& state = master->registry->state();
  std::map<std::string, std::uint32_t> settled;
  for (const auto& [id, job] : state.jobs()) {
    if (is_terminal(job.state)) continue;
    if (job.spec.service.empty()) return "job " + id.value() + " has not ended";
    const bool is_server = job.spec.service == "db" || job.spec.service == "web";
    for (std::uint32_t i = 0; i < job.tasks.front().size(); ++i) {
      const JobTask& task = job.tasks.front()[i];
      const bool is_right = is_server ? cluster_.checker().is_running({jobs_framework(), task.task})
                                      : exits_[{id, i}].may_rest;
      settled[job.spec.service] += is_wanted(task) && is_right ? 1 : 0;
    }
  }
  for (const std::string name : application_services) {
    const auto known = documents::services.find(state, name);
    if (!known && is_removing_) continue;
    if (!known) return "there is no service " + name;
    if (is_removing_ || is_deploying(*known) || settled[name] != known->instances)
      return "service " + name + " has not settled: " + to_json(*known);
  }
  return "";
}

}  // namespace cluster::sim
