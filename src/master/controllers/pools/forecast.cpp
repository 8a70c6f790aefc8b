#include "master/controllers/pools/forecast.hpp"

#include <algorithm>
#include <chrono>
#include <string_view>

#include "api/model/evacuation.hpp"
#include "api/model/pool.hpp"
#include "api/model/restart_policy.hpp"
#include "base/task/spec_rules.hpp"
#include "cluster/text.hpp"
#include "master/controllers/pools/arrivals.hpp"
#include "master/jobs/gangs.hpp"
#include "master/jobs/homes.hpp"
#include "master/jobs/instances.hpp"
#include "master/state/disk_quota.hpp"

namespace cluster::pools {
namespace {

// These outlast the scheduler's pause before a restart, and its wait for a better agent.
constexpr Duration restart_pause = std::chrono::seconds(12);
constexpr Duration spread_pause = std::chrono::milliseconds(1100);
constexpr std::size_t single_steps_max = 12;
constexpr std::size_t jobs_for_each_machine = 40;
// Many jobs fill the gaps of a larger group of machines as well.
constexpr std::size_t many_jobs = 1'000;
constexpr std::size_t parts_for_many_jobs = 3;

// True if another machine may let a task start on one where it could not before.
bool depends_on_other_agents(const StageSpec& stage) {
  return stage.settings.gang || std::ranges::any_of(stage.settings.placement, [](const auto& one) {
           return one.rule == PlacementOperator::spread || one.rule == PlacementOperator::near;
         });
}

std::uint32_t count_unlaunched(const JobSpec& job, const JobTasks& tasks) {
  std::size_t sum = 0;
  tasks.for_each_run([&](std::size_t, std::size_t count, const JobTask& task) {
    if (awaits_launch(job, task)) sum += count;
  });
  return static_cast<std::uint32_t>(sum);
}

bool has_waiting_task(const JobRecord& job) {
  return job.state == JobState::active &&
         std::ranges::any_of(job.tasks, [&](const JobTasks& tasks) {
           return count_unlaunched(job.spec, tasks) > 0;
         });
}

// Counts the tasks of a stage that may start on any agent.
std::uint32_t count_homeless(const JobRecord& job, std::size_t stage,
                             const jobs::StageProgress& progress, const jobs::Homes& homes) {
  if (!volumes_of(job.spec, 0).empty()) {
    return static_cast<std::uint32_t>(std::ranges::count_if(
        progress.ready, [&](std::uint32_t i) { return !homes.home_of(job.spec, i, stage); }));
  }
  if (homes.home_of(job.spec, 0, stage)) return 0;
  // The scheduler's `ready` has only the next tasks of a large array.
  const std::uint32_t waiting = count_unlaunched(job.spec, job.tasks[stage]);
  const std::uint32_t ready = waiting - std::min(waiting, progress.resting);
  return progress.running_max == 0 ? ready
                                   : std::min(ready, progress.running_max - progress.running);
}

}  // namespace

Forecast::Forecast(const Workload& workload)
    : workload_(workload), simulation_(workload.state(), workload.live(), workload.live().at) {
  start_arriving_projects(workload.state(), simulation_);
  for (const auto& [id, set] : workload.moving_sets()) submit(set);
}

// The job lacks the settings of the set's tasks, so a label keeps it from agents that cannot run
// them.
void Forecast::submit(const jobs::SetDemand& set) {
  JobSpec job = set.job;
  const std::string label = "unfit-" + std::to_string(state().jobs().size());
  job.stages.front().settings.placement.push_back(
      {.attribute = label, .rule = PlacementOperator::unlike, .value = "true"});
  for (const AgentId& agent : workload_.live().agents) {
    if (!unmet_need(set.needs, workload_.features_of(agent)).empty())
      simulation_.apply(LabelAgent{agent, {.labels = {{label, "true"}}}});
  }
  simulation_.apply(SubmitJob{std::move(job), simulation_.now()});
}

void Forecast::run(Duration time) {
  simulation_.run_for(time, false);
  for (const planner::Happening& one : simulation_.take_happenings()) {
    if (one.kind != planner::Happening::Kind::start || !one.job) continue;
    const JobSpec* job = workload_.find_job(one.job->job);
    if (job == nullptr || workload_.runs_everywhere(*job)) continue;
    ++started_[one.agent][one.job->job];
    if (added_.contains(one.agent)) on_added_.insert(one.job->job);
  }
}

void Forecast::vacate(const std::set<AgentId>& agents) {
  const ClusterState& real = workload_.state();
  release_homes(agents);
  const jobs::Homes homes(state());
  for (const AgentId& agent : agents) {
    close(agent);
    const TasksOfAgent* its = real.tasks_of(agent);
    if (its == nullptr) continue;
    for (const TaskKey& key : its->keys) {
      const TaskRecord& task = *real.find(key);
      if (!task.job || is_terminal(task.status.state)) continue;
      const JobSpec& job = real.find(task.job->job)->spec;
      const ServiceRecord* service = workload_.find_service(job.service);
      if (service == nullptr || homes.home_of(job, task.job->index)) continue;
      retire_if_replaced(*task.job, *service);
      simulation_.end(key, TaskState::lost);
    }
  }
  run(restart_pause);
}

// An instance that is to move with its volumes needs room like one that has none. A move that is
// under way has reserved its room.
void Forecast::release_homes(const std::set<AgentId>& agents) {
  for (ServiceVolumes volumes : workload_.volumes()) {
    const auto leaves = [&](const VolumeHome& home) {
      if (!agents.contains(AgentId(home.agent)) || !workload_.can_move(volumes.service, home) ||
          move_under_way(volumes, home.instance) != nullptr ||
          workload_.evacuations().keeps(AgentId(home.agent), home.volume))
        return false;
      const ServiceRecord& service = *workload_.find_service(volumes.service);
      const ServiceVersion* version = find_version(service, intended_version(service));
      return is_evacuated(*state().find(AgentId(home.agent))) ||
             (version != nullptr && version->settings.volume_moves);
    };
    if (std::erase_if(volumes.homes, leaves) == 0) continue;
    const std::string name = document_of_volumes(volumes.service);
    simulation_.apply(SetDocument{.name = name,
                                  .value = Bytes(to_json(volumes)),
                                  .replaces = state().documents().at(name).revision,
                                  .jobs = {},
                                  .at = simulation_.now()});
  }
}

// A service that has begun to replace an instance must not get a place for both.
void Forecast::retire_if_replaced(const JobRef& instance, const ServiceRecord& service) {
  if (std::ranges::count_if(state().find(instance.job)->tasks.front(), is_wanted) <=
      service.instances)
    return;
  simulation_.apply(SetInstances{.job = instance.job,
                                 .ranges = {{.first = instance.index, .is_wanted = false}},
                                 .at = simulation_.now()});
}

std::vector<AgentId> Forecast::add(const std::vector<const Offer*>& machines) {
  if (machines.empty()) return {};
  std::size_t waiting = 0;
  Duration pause{};
  bool is_independent = true;
  for (const auto& [id, job] : state().jobs()) {
    if (!has_waiting_task(job)) continue;
    ++waiting;
    if (job.spec.kind == JobKind::service) pause = spread_pause;
    is_independent &= std::ranges::none_of(job.spec.stages, depends_on_other_agents);
  }
  // Each round of the scheduler reads all waiting jobs, and all agents that have anything free.
  // Full agents are therefore hidden, and a large purchase joins in groups.
  const bool hides = is_independent && machines.size() > single_steps_max;
  const std::size_t group_max = hides ? 1 + waiting / jobs_for_each_machine : machines.size();
  const std::size_t parts = waiting > many_jobs ? parts_for_many_jobs : single_steps_max;
  for (const auto& [id, agent] : state().agents()) simulation_.set_hidden(id, hides);
  std::vector<AgentId> agents;
  while (agents.size() < machines.size()) {
    const std::size_t first = agents.size();
    const std::size_t end = first + std::min(group_max, 1 + (machines.size() - first) / parts);
    for (std::size_t i = first; i < end; ++i) {
      AgentRecord agent = machines[i]->agent;
      agent.hostname = "~new-" + std::to_string(added_.size());
      agent.attributes[pool_machine_attribute] = agent.hostname;
      agent.id = AgentId(agent.hostname);
      simulation_.add_agent(agent, machines[i]->features);
      added_.insert(agents.emplace_back(agent.id));
    }
    run(pause);
    for (std::size_t i = first; i < end; ++i) simulation_.set_hidden(agents[i], hides);
  }
  for (const auto& [id, agent] : state().agents()) simulation_.set_hidden(id, false);
  return agents;
}

void Forecast::open(const AgentId& agent) {
  simulation_.apply(SetService{agent, AgentRecord::Service::active, simulation_.now()});
  run(spread_pause);
}

void Forecast::close(const AgentId& agent) {
  simulation_.apply(SetService{agent, AgentRecord::Service::deactivated, simulation_.now()});
}

jobs::GroupDemands Forecast::incomplete_groups() const {
  return simulation_.scheduler().groups().incomplete_groups(simulation_.now());
}

std::vector<Need> Forecast::needs() {
  const jobs::JobInstances& instances = simulation_.scheduler().instances();
  const jobs::Homes homes(state());
  groups_ = incomplete_groups();
  std::set<jobs::GroupKey> counted;
  std::map<std::string, Resources> used;
  for (const RoleUse& use : simulation_.allocator().role_uses()) used[use.role] = use.used;
  std::vector<Need> all;
  for (const auto& [order, progress] : instances.jobs()) {
    for (std::size_t i = 0; i < progress.stages.size(); ++i) {
      if (jobs::JobInstances::launchable(progress, progress.stages[i]) == 0) continue;
      const JobSpec* job = workload_.find_job(order.job);
      if (job == nullptr || workload_.runs_everywhere(*job)) continue;
      const StageSpec& stage = job->stages[i];
      if (!stage.settings.executor.empty() ||
          !registry::launch_obstacle(state(), instances.record(order), stage).empty())
        continue;
      std::uint32_t count = count_homeless(instances.record(order), i, progress.stages[i], homes);
      if (count == 0) continue;
      const auto group = groups_.find({stage.settings.project, stage.settings.colocate});
      const auto set = workload_.moving_sets().find(order.job);
      if (set != workload_.moving_sets().end()) {
        all.push_back({job, i, count, set->second.needs});
      } else if (group == groups_.end()) {
        count = within_quota(stage, count, used);
        if (count > 0) all.push_back({job, i, missing_for_gang(stage, count)});
      } else if (counted.insert(group->first).second &&
                 within_quota(group->second.task(), 1, used) > 0) {
        all.push_back({&group->second.whole, 0, 1, group->second.needs});
      }
    }
  }
  return all;
}

// Returns how many of the tasks the limits of their roles allow, and adds these to `used`.
std::uint32_t Forecast::within_quota(const StageSpec& stage, std::uint32_t tasks,
                                     std::map<std::string, Resources>& used) const {
  std::vector<std::string> limited;
  std::int64_t allowed = tasks;
  for (std::string_view name = role_of(stage); !name.empty(); name = rules::role_around(name)) {
    const RoleRecord* role = state().roles().get(std::string(name));
    if (role == nullptr) continue;
    limited.push_back(role->name);
    for (const auto& [resource, limit] : role->limit) {
      const std::int64_t each = stage.resources.scalar(resource).in_thousandths();
      const std::int64_t left = (limit - used[role->name].scalar(resource)).in_thousandths();
      if (each > 0) allowed = std::clamp<std::int64_t>(left / each, 0, allowed);
    }
  }
  if (stage.settings.gang && allowed < tasks) return 0;
  for (const std::string& role : limited)
    used[role] += jobs::gang_resources(stage, static_cast<std::size_t>(allowed));
  return static_cast<std::uint32_t>(allowed);
}

// A gang also uses the room that is free already.
std::uint32_t Forecast::missing_for_gang(const StageSpec& stage, std::uint32_t members) const {
  if (!stage.settings.gang || !stage.settings.placement.empty()) return members;
  const std::vector<std::string> features = needs_of(without_job_settings(stage.settings));
  std::uint64_t room = 0;
  for (const auto& [id, agent] : state().agents()) {
    const bool suits = workload_.is_connected(&agent) && workload_.blocking_problem(id).empty() &&
                       !workload_.is_reserved(id) &&
                       unmet_need(features, workload_.features_of(id)).empty();
    if (agent.service != AgentRecord::Service::active || !(suits || added_.contains(id))) continue;
    const auto lent =
        is_best_effort(stage) ? simulation_.allocator().best_effort_room(id) : std::nullopt;
    const Resources free = lent ? lent->free : free_on(id);
    if (jobs::has_room_for(stage, free)) room += jobs::capacity_for(stage, free);
  }
  return room < members ? members - static_cast<std::uint32_t>(room) : members;
}

bool Forecast::has_waiting(const JobId& id) const {
  const JobRecord* job = state().find(id);
  return job != nullptr && has_waiting_task(*job);
}

bool Forecast::has_started(const AgentId& agent, const JobId& job) const {
  const auto found = started_.find(agent);
  return found != started_.end() && found->second.contains(job);
}

std::string Forecast::started_on(const AgentId& agent) const {
  const auto found = started_.find(agent);
  if (found == started_.end()) return {};
  std::size_t tasks = 0;
  for (const auto& [job, count] : found->second) tasks += count;
  const JobSpec& first = *workload_.find_job(found->second.begin()->first);
  const std::size_t others = found->second.size() - 1;
  return count_of(tasks, "task") + " of " +
         (first.service.empty() ? first.id.value() : first.service) +
         (others == 0 ? "" : " and " + count_of(others, "other job"));
}

}  // namespace cluster::pools
