#include "master/controllers/volume_backups/policies.hpp"

#include <algorithm>
#include <functional>
#include <map>
#include <utility>

#include "api/model/project.hpp"
#include "base/task/backup_policy.hpp"
#include "cluster/project_names.hpp"
#include "cluster/text.hpp"
#include "master/controllers/volume_backups/histories.hpp"
#include "master/jobs/colocations.hpp"
#include "master/jobs/evacuations.hpp"
#include "master/state/host_policy.hpp"
#include "master/state/task_volumes.hpp"
#include "master/volume_generations.hpp"

namespace cluster::protection {
namespace {

// A container's writable layer needs a policy of its own.
bool may_be_backed_up(const VolumeMount& mount) {
  return jobs::is_on_agent_disk(mount) || has_backup_setting(mount.backup);
}

// The terms are the sources of mounts, ",SERVICE" for those of ordered instances, "/PROJECT" and
// "".
IndexTerms mount_terms(const JobRecord& job) {
  IndexTerms terms;
  for (const StageSpec& stage : job.spec.stages) {
    for (const VolumeMount& mount : stage.settings.volumes) {
      if (!may_be_backed_up(mount)) continue;
      const bool is_own = stage.settings.ordered && is_lone(mount);
      terms.insert(terms.end(), {is_own ? "," + job.spec.service : mount.source,
                                 "/" + stage.settings.project, ""});
    }
  }
  return terms;
}
constexpr TableIndex<JobRecord> jobs_by_mount{"jobs by mounted volume", mount_terms};

// Returns the terms of the mounts that could give this name, each with the number of its instance.
std::map<std::string, std::uint32_t> origins_of(const std::string& volume) {
  std::map<std::string, std::uint32_t> origins{{volume, 0}};
  const auto add = [&](const std::string& term, const std::string& digits) {
    if (const auto number = parse_whole_number(digits, 0, UINT32_MAX))
      origins[term] = static_cast<std::uint32_t>(*number);
  };
  if (const auto service = owner_of_volume(volume))
    add("," + *service, volume.substr(0, volume.rfind('.')).substr(service->size() + 1));
  if (const std::size_t dash = volume.rfind('-'); dash != std::string::npos && dash > 0)
    add(volume.substr(0, dash), volume.substr(dash + 1));
  return origins;
}

void add_uses(const ClusterState& state, VolumeUse use, const std::string& volume,
              std::vector<VolumeUse>& uses) {
  const JobSpec& job = use.job->spec;
  const TaskSettings& settings = job.stages[use.stage].settings;
  TaskSpec task;
  task.job = JobRef{.job = job.id};
  task.settings.volumes = mounts_of(settings, job.service, use.instance);
  if (!registry::foreign_volume(state, task).empty()) return;
  for (std::size_t i = 0; i < settings.volumes.size(); ++i) {
    use.mount = &settings.volumes[i];
    if (may_be_backed_up(*use.mount) && task.settings.volumes[i].source == volume)
      uses.push_back(use);
  }
}

VolumeBackupPolicy policy_of_project(const ClusterState& state, std::string_view project) {
  return documents::projects.find(state, project.empty() ? default_project : project)
      .or_empty()
      .backup;
}

// Returns false if the masters do not take this copy for the data of its instance.
bool find_instance(const ClusterState& state, LiveVolume& volume) {
  std::size_t absent_uses = 0;  // These wait for their volume on another agent.
  for (const VolumeUse& use : volume.uses) {
    const std::string& service = use.job->spec.service;
    if (volume.service.empty()) volume.service = service;
    const std::vector<VolumeHome>& homes = registry::find_service_volumes(state, service).homes;
    if (is_lone(*use.mount) && std::ranges::count(homes, volume.name, &VolumeHome::volume) > 0)
      ++absent_uses;
    for (const VolumeHome& home : homes) {
      if (home.volume != volume.name || home.agent != volume.agent.value()) continue;
      volume.service = service;
      volume.instance = home.instance;
      if (is_disputed(home) || !home.problem.empty()) return false;
      return home.origin != VolumeOrigin::empty &&
             (home.id.empty() || home.id == volume.identity.id);
    }
  }
  return volume.uses.empty() ||
         (absent_uses < volume.uses.size() && !registry::find_owned_volume(state, volume.name));
}

// Without `ordered`, no instance owns a name, so only the history says whose copy this was.
bool is_left_by_instance(const ClusterState& state, const VolumeBackupHistory& history,
                         const LiveVolume& copy) {
  const VolumeHome* home = home_of(state, history);
  const std::string& id = copy.identity.id;
  if (copy.instance || home == nullptr || generation_of(copy.identity, id) >= home->generation)
    return false;
  return home->id.empty() ? home->origin == VolumeOrigin::chosen
                          : home->id == id && home->origin != VolumeOrigin::empty;
}

}  // namespace

bool is_intended(const ClusterState& state, const JobRecord& job) {
  if (job.spec.service.empty()) return true;
  const auto service = documents::services.find(state, job.spec.service);
  const ServiceVersion* version =
      service ? find_version(*service, intended_version(*service)) : nullptr;
  return version != nullptr && version->job == job.spec.id.value();
}

std::vector<VolumeUse> uses_of(const ClusterState& state, const std::string& volume,
                               const std::string& role) {
  std::vector<VolumeUse> uses;
  for (const auto& [term, instance] : origins_of(volume)) {
    for (const JobRecord* job : state.jobs().lookup(jobs_by_mount, term)) {
      if (!is_intended(state, *job)) continue;
      for (std::size_t stage = 0; stage < job->spec.stages.size(); ++stage) {
        if (may_use_volume(role_of(job->spec.stages[stage]), role))
          add_uses(state, {job, stage, instance}, volume, uses);
      }
    }
  }
  std::ranges::stable_sort(uses, std::greater(),
                           [](const VolumeUse& use) { return use.job->submitted_at; });
  // A later run of a batch replaces the settings of those that have ended.
  std::map<std::string, const JobRecord*> newest;
  for (const VolumeUse& use : uses) newest.try_emplace(use.job->spec.name, use.job);
  std::erase_if(uses, [&](const VolumeUse& use) {
    return is_terminal(use.job->state) && newest[use.job->spec.name] != use.job;
  });
  return uses;
}

std::set<std::string> scheduled_volumes_of(const ClusterState& state, const JobSpec& job,
                                           std::size_t stage, std::uint32_t instance) {
  const TaskSettings& settings = job.stages[stage].settings;
  std::set<std::string> names;
  for (std::size_t i = 0; i < settings.volumes.size(); ++i) {
    const VolumeMount& mount = settings.volumes[i];
    if (takes_backups(mount.backup) ||
        (may_be_backed_up(mount) && takes_backups(policy_of_project(state, settings.project))))
      names.insert(mounts_of(settings, job.service, instance)[i].source);
  }
  return names;
}

std::set<std::string> scheduled_volumes_in(const ClusterState& state,
                                           const std::optional<std::string>& project) {
  const std::string term = !project ? "" : *project == default_project ? "/" : "/" + *project;
  std::set<std::string> names;
  for (const JobRecord* job : state.jobs().lookup(jobs_by_mount, term)) {
    for (std::size_t stage = 0; stage < job->spec.stages.size(); ++stage)
      names.merge(scheduled_volumes_of(state, job->spec, stage, 0));
    for (const VolumeHome& home : registry::find_service_volumes(state, job->spec.service).homes)
      names.merge(scheduled_volumes_of(state, job->spec, 0, home.instance));
  }
  return names;
}

AppliedPolicy policy_of(const ClusterState& state, const std::vector<VolumeUse>& uses) {
  if (uses.empty()) return {};
  // One job's `disabled` does not end the backups that another asks for.
  for (const auto counts : {takes_backups, has_backup_setting}) {
    for (const VolumeUse& use : uses) {
      if (counts(use.mount->backup))
        return {use.mount->backup, use.job->spec.stages[use.stage].settings.confined};
    }
  }
  return {policy_of_project(state, project_of_name(uses.front().mount->source)),
          registry::is_shared_cluster(state)};
}

std::vector<LiveVolume> live_volumes(const ClusterState& state,
                                     const master::VolumeReports& reports,
                                     const std::string& name) {
  std::map<std::string, LiveVolume> by_id;
  for (const auto& [agent, copy] : reports.copies_of(name)) {
    const VolumeIdentity& identity = copy->identity;
    if (!copy->exists || !copy->problem.empty() || !copy->csi.driver.empty() ||
        identity.id.empty() || identity.superseded_by != 0 || state.find(agent) == nullptr)
      continue;
    LiveVolume volume{.name = name,
                      .agent = agent,
                      .identity = identity,
                      .uses = uses_of(state, name, identity.role)};
    const auto history = documents::volume_backups.find(state, volume.key());
    if (identity.generation < history.or_empty().restored || !find_instance(state, volume))
      continue;
    if (master::is_outdated_copy(state, reports, name, identity) ||
        master::is_arriving_copy(state, name, agent) ||
        is_left_by_instance(state, history.or_empty(), volume))
      continue;
    volume.policy = policy_of(state, volume.uses);
    LiveVolume& known = by_id[identity.id];
    if (identity.generation >= known.identity.generation) known = std::move(volume);
  }
  std::vector<LiveVolume> volumes;
  volumes.reserve(by_id.size());
  for (auto& [id, volume] : by_id) volumes.push_back(std::move(volume));
  return volumes;
}

std::vector<LiveVolume> with_companions(const ClusterState& state,
                                        const master::VolumeReports& reports,
                                        const LiveVolume& first) {
  std::vector<LiveVolume> all{first};
  std::set<std::string> seen{first.name};
  for (std::size_t next = 0; next < all.size(); ++next) {
    const LiveVolume volume = all[next];
    for (const VolumeUse& use : volume.uses) {
      const JobSpec& job = use.job->spec;
      const std::uint32_t instance =
          job.service == volume.service ? volume.instance.value_or(use.instance) : use.instance;
      for (const std::string& name : jobs::ties_of(job, use.stage, instance).volumes) {
        if (!seen.insert(name).second) continue;
        for (LiveVolume& other : live_volumes(state, reports, name)) {
          if (other.agent == first.agent && other.policy == first.policy)
            all.push_back(std::move(other));
        }
      }
    }
  }
  std::ranges::sort(all, {}, &LiveVolume::name);
  return all;
}

}  // namespace cluster::protection
