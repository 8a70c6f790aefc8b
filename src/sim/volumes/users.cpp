#include "sim/volumes/users.hpp"

#include <algorithm>
#include <utility>

#include "api/model/format.hpp"
#include "api/wire/spec_codec.hpp"
#include "base/task/task_needs.hpp"
#include "master/controllers/services/move_requests.hpp"

namespace cluster::sim {
namespace {

constexpr const char* database_name = "db";

VolumeMount volume_named(const std::string& name, bool is_external) {
  return {.kind = VolumeKind::persistent,
          .source = name,
          .target = "/" + name,
          .csi = {.driver = is_external ? "disks.example.org" : ""}};
}

wire::DeployRequest any_database(Random& random) {
  using std::chrono::milliseconds;
  StageSpec stage{.name = "main", .instances = 3};
  stage.resources =
      Resources::parse(random.chance(1, 2) ? "cpus:1;mem:50" : "cpus:3;mem:50").value();
  stage.kill_grace = milliseconds(300);
  TaskSettings& tasks = stage.settings;
  tasks.ordered = true;
  const bool is_external = random.chance(1, 4);
  tasks.volumes = {volume_named("data", is_external)};
  if (random.chance(1, 3)) tasks.volumes.push_back(volume_named("log", false));
  if (random.chance(1, 3)) tasks.unreachable_max = milliseconds(500 + random.below(4000));
  ServiceSettings settings;
  settings.deployment.healthy_min = random.chance(1, 2) ? 100 : 0;
  settings.deployment.deadline = std::chrono::seconds(4);
  settings.volume_moves = random.chance(2, 3);
  if (!is_external && random.chance(1, 4)) settings.volume_lost = "500ms";
  return {.job = {.name = database_name, .kind = JobKind::service, .stages = {stage}},
          .settings = std::move(settings)};
}

}  // namespace

VolumeUsers::VolumeUsers(World& world, TaskCluster& cluster, Coverage& coverage)
    : world_(world),
      cluster_(cluster),
      service_(any_database(world.random())),
      disks_(world, cluster, coverage, std::bind_front(&VolumeUsers::is_used, this)),
      checker_(cluster, disks_, coverage, database_name,
               patience_for_volumes(service_.settings).has_value()) {
  act();
}

std::vector<AgentFeature> VolumeUsers::features() {
  TaskSettings all{
      .volumes = {volume_named("data", true)}, .unreachable_max = Duration(1), .ordered = true};
  std::vector<AgentFeature> features;
  for (std::string& need : needs_of(all)) features.push_back({std::move(need)});
  return features;
}

TaskPlan VolumeUsers::plan(const TaskKey& key, const Bytes& spec) {
  checker_.on_spec(key, wire::decode_task_spec(spec.view()).value());
  Random& random = world_.random();
  const auto up_to = [&](int most) {
    return between(random, Duration(1), std::chrono::milliseconds(most));
  };
  TaskPlan plan{.prepares = up_to(100), .stops_after = up_to(400)};
  // A task that has just failed is launched again while others decide about its move.
  if (!is_stopped_ && random.chance(1, 3)) plan.runs = up_to(1000);
  return plan;
}

bool VolumeUsers::is_used(const SimAgent& agent, const std::string& volume) const {
  return std::ranges::any_of(agent.driver->core().tasks().open_rows(),
                             [&](const auto* row) { return checker_.uses(row->key, volume); });
}

void VolumeUsers::on_entry(Position at, const std::vector<ClusterEvent>& events,
                           const ClusterState& state) {
  if (at <= newest_) return;
  newest_ = at;
  checker_.on_entry(events, state);
}

void VolumeUsers::on_restore() {
  is_restored_ = true;
  newest_ = cluster_.checker().newest();
  checker_.on_restore();
}

void VolumeUsers::stop() {
  is_stopped_ = true;
  disks_.end_faults();
}

void VolumeUsers::act() {
  SimMaster* master = cluster_.leader();
  if (master != nullptr && master->registry->state().format() == registry::format_newest()) {
    act_on(master->registry->state(), master->host->wall_now());
  }
  world_.after(std::chrono::milliseconds(50 + world_.random().below(300)), [this] { act(); });
}

void VolumeUsers::act_on(const ClusterState& state, WallTime now) {
  using Action = wire::ServiceAction;
  Random& random = world_.random();
  const auto known = documents::services.find(state, database_name);
  if (is_removing_) {
    if (known && !known->is_stopping) change(state, {.action = Action::remove}, now);
    return;
  }
  if (!known) return deploy(state, now);
  if (is_stopped_) {
    if (is_restored_ && (choose_copy(state, now) || declare_gone_again(state, now))) return;
    if (known->deployment->state == DeploymentState::failed) deploy(state, now);
    return make_room(state, known->instances, now);
  }
  const auto any = [&](std::size_t count) {
    return static_cast<std::uint32_t>(random.below(count));
  };
  VolumeHome moved{.instance = any(3)};
  const std::uint32_t choice = any(20);
  if (choice == 0) return deploy(state, now);
  if (choice == 1)
    return change(state, {.action = Action::scale, .number = 1 + any(3), .is_forced = true}, now);
  if (choice < 5) return change(state, {.action = Action::cancel_move, .volume = moved}, now);
  if (choice < 9)
    moved.agent = cluster_.agents()[any(cluster_.agents().size())].disk.identity.agent.value();
  if (choice < 13) change(state, {.action = Action::move_volumes, .volume = moved}, now);
}

// Restored masters wait for agents that were declared gone after the backup.
bool VolumeUsers::declare_gone_again(const ClusterState& state, WallTime now) {
  std::set<AgentId> existing;
  for (const SimAgent& agent : cluster_.agents()) existing.insert(agent.disk.identity.agent);
  for (const auto& [id, agent] : state.agents()) {
    if (agent.state != AgentRecord::State::unreachable || existing.contains(id)) continue;
    cluster_.propose(DeclareGone{.agent = id, .reason = "the operator said so", .at = now});
    return true;
  }
  return false;
}

// Gives an instance that waits for an operator the newest copy that is left. Returns false if none
// waits.
bool VolumeUsers::choose_copy(const ClusterState& state, WallTime now) {
  const ServiceVolumes volumes = jobs::Homes(state).of(database_name).volumes;
  for (const VolumeHome& home : volumes.homes) {
    if (home.problem.empty()) continue;
    VolumeHome choice{.instance = home.instance, .volume = home.volume};
    std::uint64_t newest = 0;
    for (const SimAgent& agent : cluster_.agents()) {
      const std::uint64_t generation =
          disks_.report_of(agent).copies[home.volume].identity.generation;
      if (generation <= newest) continue;
      newest = generation;
      choice.agent = agent.disk.identity.agent.value();
    }
    checker_.on_choice(home.instance);
    change(state, {.action = wire::ServiceAction::use_volume, .volume = choice}, now);
    return true;
  }
  return false;
}

// An instance may have begun on an agent whose own instance was not running, and only one fits
// there.
void VolumeUsers::make_room(const ClusterState& state, std::uint32_t instances, WallTime now) {
  const Resources& each = service_.job.stages.front().resources;
  const ServiceVolumes volumes = jobs::Homes(state).of(database_name).volumes;
  for (std::uint32_t i = 0; i < instances; ++i) {
    const AgentRecord* agent = state.find(services::home_agent(volumes, i));
    const TasksOfAgent* its = agent == nullptr ? nullptr : state.tasks_of(agent->id);
    if (its == nullptr || agent->total.contains(each + each)) continue;
    const auto is_of_other = [&](const TaskKey& key) {
      const TaskRecord& task = *state.find(key);
      return task.job->index != i && !is_terminal(task.status.state);
    };
    if (std::ranges::none_of(its->keys, is_of_other)) continue;
    // Other moves wait for this instance, and may have the only other room.
    for (const VolumeMove& move : volumes.moves) {
      if (move.instance == i || move.step != MoveStep::copying) continue;
      return change(
          state,
          {.action = wire::ServiceAction::cancel_move, .volume = {.instance = move.instance}}, now);
    }
    return change(state, {.action = wire::ServiceAction::move_volumes, .volume = {.instance = i}},
                  now);
  }
}

void VolumeUsers::deploy(const ClusterState& state, WallTime now) {
  wire::DeployRequest request = service_;
  request.job.stages.front().command.argv = {"run", std::to_string(++proposals_)};
  const auto known = documents::services.find(state, database_name);
  auto changed = services::deploy(state, known.get(), request, {"an operator", now});
  if (!changed && !known) cluster_.checker().violated(changed.error().context);
  if (!changed) return;
  save(state, document_of_service(database_name), to_json(changed->record),
       std::move(changed->jobs), now);
}

void VolumeUsers::change(const ClusterState& state, wire::ChangeServiceRequest request,
                         WallTime now) {
  request.name = database_name;
  if (services::changes_volumes(request.action)) {
    const auto volumes = services::change_volumes(state, request);
    if (volumes) save(state, document_of_volumes(database_name), to_json(*volumes), {}, now);
    return;
  }
  const auto changed = services::change(state, *documents::services.find(state, database_name),
                                        request, {"an operator", now});
  if (changed) save(state, document_of_service(database_name), to_json(changed->record), {}, now);
}

void VolumeUsers::save(const ClusterState& state, std::string name, std::string value,
                       std::vector<JobSpec> jobs, WallTime now) {
  const DocumentRecord* document = state.documents().get(name);
  proposals_ +=
      cluster_.propose(SetDocument{.name = std::move(name),
                                   .value = Bytes(std::move(value)),
                                   .replaces = document == nullptr ? 0 : document->revision,
                                   .jobs = std::move(jobs),
                                   .at = now})
          ? 1
          : 0;
}

std::string VolumeUsers::check() {
  const SimMaster* master = cluster_.leader();
  if (master == nullptr) return "nobody leads";
  const ClusterState& state = master->registry->state();
  const auto known = documents::services.find(state, database_name);
  if (is_removing_) return known ? "the service is still there" : "";
  if (!known) return "there is no service";
  if (is_deploying(*known)) return "the deployment has not ended: " + to_json(*known);
  const ServiceVolumes volumes = jobs::Homes(state).of(database_name).volumes;
  for (const VolumeMove& move : volumes.moves) {
    if (is_under_way(move)) return "a move has not ended: " + to_json(volumes);
  }
  std::uint32_t running = 0;
  for (const SimAgent& agent : cluster_.agents()) {
    for (const auto& [key, run] : agent.machine->runs()) running += run.is_running ? 1 : 0;
  }
  if (running == known->instances) return checker_.find_outdated_task();
  return std::to_string(running) + " of " + std::to_string(known->instances) +
         " instances run: " + to_json(volumes);
}

}  // namespace cluster::sim
