#include "master/controllers/pools/workload.hpp"

#include <algorithm>
#include <cstddef>
#include <utility>

#include "api/model/evacuation.hpp"
#include "api/model/migration.hpp"
#include "api/model/pool.hpp"
#include "api/model/schedule.hpp"
#include "api/wire/spec_codec.hpp"
#include "base/task/task_needs.hpp"
#include "base/text/base64.hpp"
#include "master/controllers/pools/arrivals.hpp"
#include "master/job_file_places.hpp"
#include "master/jobs/bookings/bookings.hpp"
#include "master/jobs/colocations.hpp"
#include "master/jobs/fit/filters.hpp"
#include "master/jobs/task.hpp"
#include "master/state/backup_holders.hpp"
#include "master/state/file_holders.hpp"
#include "master/volume_generations.hpp"

namespace cluster::pools {
namespace {

constexpr Duration failure_logs_kept = std::chrono::hours(1);  // Without `keep_outputs`.

bool has_built_image(const JobSpec& job) {
  return std::ranges::any_of(job.stages, [](const StageSpec& stage) {
    return std::ranges::count(needs_of(stage.settings), need_of_built_images) > 0;
  });
}

// A copy that a move has brought gets its identity only when its instance starts on it.
VolumeIdentity identity_after_start(const ClusterState& state, const AgentId& agent,
                                    const std::string& name, const VolumeCopy& copy) {
  const auto volumes = documents::volumes.find(state, owner_of_volume(name).value_or(""));
  for (const VolumeHome& home : volumes.or_empty().homes) {
    if (home.volume == name && home.agent == agent.value() && home.origin == VolumeOrigin::chosen &&
        home.problem.empty() && copy.identity.generation == 0)
      return {.id = home.id, .generation = home.generation};
  }
  return copy.identity;
}

// True if a connected agent has the generation that has replaced this copy, with all its writes.
bool is_replaced(const ClusterState& state, const master::LiveView& live, const std::string& name,
                 const VolumeCopy& copy) {
  const VolumeIdentity& stale = copy.identity;
  if (stale.superseded_by == 0 || master::is_forked_copy(state, name, stale)) return false;
  // Its move was cancelled, or followed by another, so it has no writes and no id of its instance.
  const bool is_unused = stale.generation == 0 && owner_of_volume(name);
  return std::ranges::any_of(live.volumes, [&](const auto& report) {
    const auto other = report.second->copies.find(name);
    if (other == report.second->copies.end() || &other->second == &copy || !other->second.exists ||
        !other->second.problem.empty())
      return false;
    const VolumeIdentity newer = identity_after_start(state, report.first, name, other->second);
    return (is_unused || newer.id == stale.id) && newer.generation >= stale.superseded_by;
  });
}

bool keeps_apart(const StageSpec& stage) {
  return std::ranges::count(stage.settings.placement, PlacementOperator::apart,
                            &PlacementRule::rule) > 0;
}

bool is_writable_host_path(const VolumeMount& mount) {
  return mount.kind == VolumeKind::host && !mount.read_only;
}

WallTime end_of_job(const JobRecord& job) {
  return is_terminal(job.state) ? job.ended_at : WallTime::max();
}

}  // namespace

Workload::Workload(const ClusterState& state, const master::LiveView& live,
                   const TaskHistory& history)
    : state_(state), live_(live) {
  read_documents();
  for (const auto& [id, job] : state.jobs()) read_job(job);
  read_evacuations();
  read_host_paths(history);
  uses_built_images_ |= needs_.contains(need_of_built_images);
  for (const ServiceVolumes& volumes : volumes_) {
    for (const VolumeHome& home : volumes.homes) {
      if (!can_move(volumes.service, home) && !home.csi.driver.empty()) continue;
      homes_[AgentId(home.agent)].insert(home.volume);
      if (const VolumeMove* move = move_under_way(volumes, home.instance))
        homes_[AgentId(move->to)].insert(home.volume);
    }
  }
  for (const auto& [key, task] : live.tasks) {
    if (!task.committed) launching_.insert(task.agent);
  }
  const jobs::Ledger bookings = jobs::ledger_of_bookings(state);
  for (const auto& [id, agent] : state.agents()) {
    if (bookings.has_on(id, jobs::HoldKind::booking)) booked_.insert(id);
  }
}

void Workload::expect(const JobSpec& job) {
  for (std::size_t i = 0; i < job.stages.size(); ++i) {
    for (std::string& need : jobs::needs_of_stage(job, i)) needs_.insert(std::move(need));
    uses_task_network_ |= job.stages[i].settings.network.mode == NetworkMode::cluster;
  }
}

void Workload::read_documents() {
  for (const auto& service : documents::services.all(state_)) services_[service.key()] = *service;
  for (const auto& volumes : documents::volumes.all(state_)) volumes_.push_back(*volumes);
  for (const auto& migration : documents::migrations.all(state_)) {
    // Agents do not report a copy before it is complete.
    if (migration->info.state != MigrationState::receiving) continue;
    for (const MigratedVolume& volume : migration->volumes) receiving_.insert(AgentId(volume.to));
  }
  for (const auto& schedule : documents::schedules.all(state_)) {
    const auto encoded = uses_built_images_ ? std::nullopt : from_base64(schedule->job);
    if (!encoded) continue;
    const auto job = wire::decode_job_spec(ByteView(*encoded));
    uses_built_images_ = job && has_built_image(*job);
  }
}

void Workload::read_evacuations() {
  for (const auto& [agent, record] : evacuations_.all()) {
    for (const VolumeSet& set : record.sets) {
      homes_[agent].insert(set.volumes.begin(), set.volumes.end());
      if (set.to.empty()) continue;
      set_targets_.emplace(set.to);
      if (set.is_committed())
        homes_[AgentId(set.to)].insert(set.volumes.begin(), set.volumes.end());
    }
  }
  std::vector<jobs::SetDemand> sets = jobs::demand_of_sets(state_);
  for (jobs::SetDemand& set : demand_of_arriving_volumes(state_)) sets.push_back(std::move(set));
  for (const jobs::SetDemand& set : sets) {
    needs_.insert(set.needs.begin(), set.needs.end());
    moving_sets_.emplace(set.job.id, set);
  }
}

// A short task may begin and end between two steps, so the history counts too.
void Workload::read_host_paths(const TaskHistory& history) {
  const auto writes = [](const StageSpec& stage) {
    return std::ranges::any_of(stage.settings.volumes, is_writable_host_path);
  };
  std::map<JobId, const JobSpec*> writers;
  for (const auto& [id, job] : state_.jobs()) {
    // A removed service no longer says whether it ran on every agent.
    const bool is_former = is_terminal(job.state) && job.spec.kind == JobKind::service;
    if (std::ranges::any_of(job.spec.stages, writes) && !is_former && !runs_everywhere(job.spec))
      writers[id] = &job.spec;
  }
  if (writers.empty()) return;
  const auto add = [&](const TaskRecord& task) {
    const auto job = task.job ? writers.find(task.job->job) : writers.end();
    if (job == writers.end() || task.job->stage >= job->second->stages.size()) return;
    for (const VolumeMount& mount : job->second->stages[task.job->stage].settings.volumes) {
      if (is_writable_host_path(mount)) host_paths_[task.agent].insert(mount.source);
    }
  };
  for (const auto& [key, task] : state_.tasks()) add(task);
  for (const TaskRecord& task : history) add(task);
}

void Workload::read_job(const JobRecord& job) {
  if (!is_terminal(job.state) && std::ranges::any_of(job.spec.stages, keeps_apart))
    apart_.push_back(&job.spec);
  if (job.state == JobState::active) expect(job.spec);
  for (std::size_t i = 0; i < job.tasks.size(); ++i) {
    const TaskSettings& settings = job.spec.stages[i].settings;
    if (job.state == JobState::active) {
      for (const VolumeMount& mount : settings.volumes) {
        if (mount.kind == VolumeKind::persistent)
          stays_.try_emplace(mount.source, true).first->second &= runs_everywhere(job.spec);
      }
    }
  }
  const auto note = [&](const JobRecord*& known) {
    if (known == nullptr || end_of_job(*known) < end_of_job(job)) known = &job;
  };
  for (const AgentId& agent : registry::holders_of_outputs(job)) note(outputs_[agent]);
  for (std::size_t i = 0; i < job.stages.size(); ++i) {
    const bool has_copy = is_terminal(job.state) && job.stages[i].is_downloaded;
    if (has_copy || job.spec.stages[i].settings.outputs.empty()) continue;
    job.tasks[i].for_each_run([&](std::size_t, std::size_t, const JobTask& task) {
      if (task.output->agent) note(only_outputs_[task.output->agent]);
    });
  }
  for (const FailedAttempt& failure : job.failures) note(failure_logs_[failure.agent]);
}

bool Workload::is_connected(const AgentRecord* agent) const {
  return agent != nullptr && agent->state == AgentRecord::State::registered &&
         std::ranges::binary_search(live_.agents, agent->id);
}

const std::vector<AgentFeature>& Workload::features_of(const AgentId& agent) const {
  static const std::vector<AgentFeature> none;
  const auto found = live_.features.find(agent);
  return found == live_.features.end() ? none : found->second.get();
}

std::string Workload::blocking_problem(const AgentId& agent) const {
  const auto problems = live_.problems.find(agent);
  if (problems == live_.problems.end()) return {};
  const auto found = std::ranges::find_if(problems->second, &AgentProblem::blocks_launches);
  return found == problems->second.end() ? "" : found->message;
}

AgentLoad Workload::load_of(const AgentRecord& agent, const PoolSpec& pool) const {
  AgentLoad load;
  add_volumes(agent, load);
  if (host_paths_.contains(agent.id)) load.host_paths = host_paths_.at(agent.id);
  add_job_files(agent, pool, load);
  const auto is_dynamic = [](const Reservation& one) { return !one.holders.back().is_static; };
  if (booked_.contains(agent.id) || std::ranges::any_of(agent.reservations, is_dynamic))
    load.pinned = "it is reserved for a role";
  if (const std::string volume = registry::needed_backup_on(state_, agent.id); !volume.empty())
    load.pinned = "it has the newest backup of volume " + volume;
  if (receiving_.contains(agent.id)) load.pinned = "it receives a volume of a migration";
  if (set_targets_.contains(agent.id)) load.pinned = "volumes or a group are moving to it";
  if (launching_.contains(agent.id)) load.finishing = "it is starting a task";
  if (const TasksOfAgent* its = state_.tasks_of(agent.id)) {
    for (const TaskKey& key : its->keys) add_task(*state_.find(key), pool, load);
  }
  return load;
}

void Workload::add_volumes(const AgentRecord& agent, AgentLoad& load) const {
  const auto homes = homes_.find(agent.id);
  auto volumes = homes == homes_.end() ? std::set<std::string>() : homes->second;
  if (const auto report = live_.volumes.find(agent.id); report != live_.volumes.end()) {
    for (const auto& [name, copy] : report->second->copies) {
      if (copy.csi.driver.empty() && !is_replaced(state_, live_, name, copy)) volumes.insert(name);
    }
  } else if (is_connected(&agent)) {
    load.data = "its agent has not reported its volumes";
  }
  for (const std::string& name : volumes) {
    load.data = only_copy_status + name;
    if (stays_.contains(name) && stays_.at(name)) load.immovable = load.data;
  }
  for (const Volume& volume : agent.volumes)
    load.immovable = load.data = only_copy_status + volume.id.value();
}

void Workload::add_job_files(const AgentRecord& agent, const PoolSpec& pool,
                             AgentLoad& load) const {
  const bool can_send = is_connected(&agent) && master::may_move_job_files(live_, agent.id);
  // An agent outside of pools counts even while it is down or drained, because it will return.
  const auto is_place = [&](const auto& entry) {
    const AgentRecord& other = entry.second;
    const bool stays = other.state != AgentRecord::State::gone && !is_evacuated(other) &&
                       !registry::is_pool_agent(other);
    return other.id != agent.id && (stays || registry::takes_job_files(other)) &&
           master::may_move_job_files(live_, other.id);
  };
  const bool has_files = outputs_.contains(agent.id) || failure_logs_.contains(agent.id);
  const bool have_place = has_files && can_send && std::ranges::any_of(state_.agents(), is_place);
  const auto add = [&](const std::map<AgentId, const JobRecord*>& held, const std::string& kind,
                       Duration default_time) {
    if (!held.contains(agent.id)) return;
    const JobRecord& job = *held.at(agent.id);
    const std::string text = "it has " + kind + " of job " + job.spec.id.value();
    if (have_place) {
      load.moving_files = text + ", which have yet to move";
    } else if (!is_terminal(job.state) ||
               live_.at - job.ended_at < pool.keep_outputs.value_or(default_time)) {
      const bool awaits_download = !pool.keep_outputs && &held == &only_outputs_;
      load.outputs = text + (awaits_download ? ", which nobody has downloaded" : " (keep_outputs)");
    }
  };
  if (can_send) add(failure_logs_, "failure logs", failure_logs_kept);
  add(have_place ? outputs_ : only_outputs_, "outputs", Duration::max());
}

void Workload::add_task(const TaskRecord& task, const PoolSpec& pool, AgentLoad& load) const {
  if (is_terminal(task.status.state)) return;
  const JobRecord* job = task.job ? state_.find(task.job->job) : nullptr;
  if (job != nullptr && runs_everywhere(job->spec)) return;
  load.tasks.push_back(&task);
  if (job == nullptr) {
    load.pinned = "it runs a task of framework " + task.key.framework.value();
    return;
  }
  const TaskSettings& settings = job->spec.stages[task.job->stage].settings;
  const ServiceRecord* service = find_service(job->spec.service);
  const std::string runs = "it runs " + (service == nullptr ? job->spec.id.value() : service->name);
  load.mounts_volumes |= std::ranges::any_of(settings.volumes, jobs::is_on_agent_disk);
  const bool stops_first = service == nullptr || settings.ordered || settings.gang ||
                           std::ranges::any_of(settings.volumes, is_lone);
  if (!settings.colocate.empty()) {
    load.pinned = runs + ", which stays with its co-location group";
  } else if (job->spec.kind == JobKind::batch || task.kill_requested ||
             !is_wanted(job->tasks[task.job->stage][task.job->index])) {
    load.finishing = runs;
  } else if (pool.keep_host_paths && std::ranges::any_of(settings.volumes, is_writable_host_path)) {
    load.pinned = runs + ", which may write to a host path";
  } else if (stops_first) {
    load.pinned = runs + ", which would have to stop before it is replaced";
  } else if (is_deploying(*service)) {
    load.pinned = runs + ", which is being deployed";
  }
}

const ServiceRecord* Workload::find_service(const std::string& name) const {
  const auto found = services_.find(name);
  return found == services_.end() ? nullptr : &found->second;
}

const JobSpec* Workload::find_job(const JobId& id) const {
  if (const JobRecord* job = state_.find(id)) return &job->spec;
  const auto set = moving_sets_.find(id);
  return set == moving_sets_.end() ? nullptr : &set->second.job;
}

bool Workload::can_move(const std::string& name, const VolumeHome& home) const {
  const ServiceRecord* service = find_service(name);
  return service != nullptr && home.instance < service->instances &&
         owner_of_volume(home.volume) == name;
}

bool Workload::runs_everywhere(const JobSpec& job) const {
  const ServiceRecord* service = find_service(job.service);
  const ServiceVersion* version =
      service == nullptr ? nullptr : find_version(*service, job.version);
  return version != nullptr && version->settings.every_agent;
}

Resources Workload::overhead_on(const AgentRecord& agent) const {
  Resources sum;
  for (const auto& [name, service] : services_) {
    const ServiceVersion* version = find_version(service, intended_version(service));
    if (version == nullptr || !version->settings.every_agent) continue;
    const JobRecord* job = state_.find(JobId(version->job));
    if (job != nullptr && jobs::Filters(job->spec, 0).judge({agent}, jobs::of_standing).fits())
      sum += job->spec.stages.front().resources;
  }
  return sum;
}

}  // namespace cluster::pools
