#include "master/needed_volumes.hpp"

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "api/model/colocation.hpp"
#include "api/model/schedule.hpp"
#include "api/wire/spec_codec.hpp"
#include "base/task/external_volumes.hpp"
#include "base/text/base64.hpp"
#include "master/state/task_volumes.hpp"

namespace cluster::master {
namespace {

// Returns the version of the service that has the volume on an agent's own disk, or null.
const JobSpec* find_local_user(const ClusterState& state, const ServiceRecord& service,
                               const VolumeHome& home) {
  if (service.is_stopping) return nullptr;
  for (const ServiceVersion& version : service.versions) {
    const JobRecord* job = state.find(JobId(version.job));
    const VolumeMount* mount = job == nullptr ? nullptr : find_mount(job->spec, home);
    if (mount != nullptr && !is_external(*mount)) return &job->spec;
  }
  return nullptr;
}

// Moves the volumes that the job mounts from `recorded` to `needed`.
void take_mounted(const JobSpec& job, const std::string& user,
                  std::map<std::string, AgentId>& recorded, std::vector<NeededVolume>& needed) {
  for (const StageSpec& stage : job.stages) {
    for (const VolumeMount& mount : stage.settings.volumes) {
      if (mount.kind != VolumeKind::persistent || is_external(mount)) continue;
      if (auto found = recorded.extract(mount.source))
        needed.push_back({mount.source, std::move(found.mapped()), user, role_of(stage)});
    }
  }
}

// An agent that has lost its identity returns with a new id, and with the same disk.
bool has_twin(const ClusterState& state, const VolumeReports& reports, const NeededVolume& volume) {
  VolumeIdentity own;
  const auto known = reports.known_copies_of(volume.name);
  if (known.contains(volume.agent)) own = known.at(volume.agent)->identity;
  for (const VolumeHome& home : registry::find_service_volumes(state, volume.user).homes) {
    if (home.volume == volume.name && home.agent == volume.agent.value() && !home.id.empty())
      own = {.id = home.id, .generation = home.generation};
  }
  return !own.id.empty() &&
         std::ranges::any_of(reports.copies_of(volume.name), [&](const auto& one) {
           const VolumeIdentity& found = one.second->identity;
           return one.first != volume.agent && one.second->exists && found.id == own.id &&
                  found.superseded_by == 0 && generation_of(found, own.id) >= own.generation;
         });
}

// Describes a task that may still write to files which its replacement would reach too.
std::string find_shared_writer(const ClusterState& state, const AgentId& agent) {
  const TasksOfAgent* its = state.tasks_of(agent);
  if (its == nullptr) return {};
  for (const TaskKey& key : its->keys) {
    const TaskRecord& task = *state.find(key);
    const JobRecord* job = task.job ? state.find(task.job->job) : nullptr;
    if (job == nullptr || is_terminal(task.status.state)) continue;
    const TaskSettings& settings = job->spec.stages[task.job->stage].settings;
    std::string files = written_host_path(settings);
    for (const VolumeMount& mount : settings.volumes) {
      if (has_one_writer(mount)) files = "the external volume " + mount.source;
    }
    if (!files.empty()) return "its task " + key.task.value() + " may still write to " + files;
  }
  return {};
}

}  // namespace

std::vector<NeededVolume> needed_volumes(const ClusterState& state, const AgentId& only) {
  const auto counts = [&](const std::string& id) {
    const AgentRecord* agent = state.find(AgentId(id));
    return (only.empty() || only.value() == id) && agent != nullptr &&
           agent->state != AgentRecord::State::gone;
  };
  std::map<std::string, AgentId> recorded;
  for (const auto& page : documents::colocations.all(state)) {
    for (const auto& [name, agent] : page->volumes) {
      if (counts(agent)) recorded[name] = AgentId(agent);
    }
    for (const auto& [name, place] : page->followed) {
      if (counts(place.agent)) recorded.emplace(name, place.agent);
    }
  }
  std::vector<NeededVolume> needed;
  for (const auto& volumes : documents::volumes.all(state)) {
    const ServiceRecord& service = registry::find_service_record(state, volumes.key());
    for (const VolumeHome& home : volumes->homes) {
      const JobSpec* job = find_local_user(state, service, home);
      if (job == nullptr) continue;
      recorded.erase(home.volume);  // The service's record decides, also if it was given up.
      if (counts(home.agent))
        needed.push_back(
            {home.volume, AgentId(home.agent), service.name, role_of(job->stages.front()), true});
    }
  }
  if (recorded.empty()) return needed;
  for (const auto& schedule : documents::schedules.all(state)) {
    const auto encoded = from_base64(schedule->job);
    if (!encoded) continue;
    if (const auto job = wire::decode_job_spec(ByteView(*encoded)))
      take_mounted(*job, schedule.key(), recorded, needed);
  }
  for (const auto& [id, job] : state.jobs()) {
    if (is_terminal(job.state)) continue;
    take_mounted(job.spec, job.spec.service.empty() ? id.value() : job.spec.service, recorded,
                 needed);
  }
  return needed;
}

std::vector<NeededVolume> recorded_volumes(const ClusterState& state, const VolumeReports& reports,
                                           const AgentId& only) {
  std::vector<NeededVolume> all;
  const auto add = [&](NeededVolume volume) {
    const AgentRecord* agent = state.find(volume.agent);
    if (agent == nullptr || agent->state == AgentRecord::State::gone || (only && only != agent->id))
      return;
    const auto copies = reports.known_copies_of(volume.name);
    const auto copy = copies.find(volume.agent);
    const bool has_data = copy == copies.end()
                              ? reports.of(volume.agent) == nullptr
                              : copy->second->exists && copy->second->identity.superseded_by == 0;
    if (has_data && !has_twin(state, reports, volume)) all.push_back(std::move(volume));
  };
  std::set<std::string> of_services;  // The service's record decides where these are.
  for (const auto& volumes : documents::volumes.all(state)) {
    const bool exists = documents::services.find(state, volumes.key()).exists();
    for (const VolumeHome& home : volumes->homes) {
      if (exists) of_services.insert(home.volume);
      if (home.csi.driver.empty())
        add({home.volume, AgentId(home.agent), volumes.key(), home.role});
    }
  }
  for (const auto& page : documents::colocations.all(state)) {
    for (const auto& [name, agent] : page->volumes) {
      if (!of_services.contains(name)) add({.name = name, .agent = AgentId(agent)});
    }
    for (const auto& [name, place] : page->followed) {
      if (!of_services.contains(name))
        add({.name = name, .agent = AgentId(place.agent), .role = place.role});
    }
  }
  return all;
}

std::string loss_of_removal(const ClusterState& state, const VolumeReports& reports,
                            const AgentId& agent) {
  std::set<std::string> lost;
  for (const NeededVolume& volume : needed_volumes(state, agent)) {
    if (!has_twin(state, reports, volume)) lost.insert(volume.name + " of " + volume.user);
  }
  // Nothing needs the others now, but the next job that names one would find it empty.
  if (lost.empty()) {
    for (const NeededVolume& volume : recorded_volumes(state, reports, agent))
      lost.insert(volume.name);
    if (const VolumeReport* report = reports.of(agent)) {
      for (const auto& [name, copy] : report->copies) {
        if (copy.exists && copy.csi.driver.empty() && copy.identity.superseded_by == 0 &&
            reports.copies_of(name).size() == 1)
          lost.insert(name);
      }
    }
  }
  if (lost.empty()) return find_shared_writer(state, agent);
  return "it has the volume " + *lost.begin() +
         (lost.size() > 1 ? " and " + std::to_string(lost.size() - 1) + " more" : "");
}

}  // namespace cluster::master
