#include "master/parts/volume_claims.hpp"

#include <algorithm>
#include <utility>

#include "api/model/holdings.hpp"
#include "api/wire/spec_codec.hpp"
#include "base/task/external_volumes.hpp"
#include "master/restored_volumes.hpp"
#include "master/state/task_volumes.hpp"
#include "master/volume_generations.hpp"

namespace cluster::master {
namespace {

// The clocks of two leaders may differ by this much.
constexpr std::chrono::seconds leader_skew_max{5};

// A reserved volume belongs to the role of its reservation, also if a role within it uses it.
std::string claiming_role(const ClusterState& state, const TaskRecord& task,
                          const std::string& volume) {
  const AgentRecord* agent = state.find(task.agent);
  const Volume* reserved =
      agent == nullptr ? nullptr : registry::find_volume(*agent, VolumeId(volume));
  if (reserved != nullptr) return reserved->holders.back().role;
  if (const JobRecord* job = task.job ? state.find(task.job->job) : nullptr) {
    return role_of(job->spec.stages[task.job->stage]);
  }
  const FrameworkRecord* framework = state.find(task.key.framework);
  return framework == nullptr || framework->role.empty() ? "*" : framework->role;
}

// Finds an external volume that belongs to no instance, or is named by its id, at the agents that
// have used it.
void add_reported_handle(const VolumeReports& reports, const VolumeMount& mount,
                         VolumeClaim& claim) {
  const auto take = [&](const VolumeCopy& copy) {
    if (copy.csi.driver != mount.csi.driver || !claim.owner.empty()) return;
    claim.owner = copy.identity.role;
    claim.csi = copy.csi;
    claim.csi.node.clear();
  };
  if (mount.csi.id.empty()) {
    for (const auto& [agent, copy] : reports.copies_of(mount.source)) take(*copy);
    return;
  }
  for (const auto& [agent, report] : reports.all()) {
    for (const auto& [name, copy] : report->copies) {
      if (copy.csi.id == mount.csi.id) take(copy);
    }
  }
}

}  // namespace

Bytes spec_with_claims(const ClusterState& state, const VolumeReports& reports,
                       const TaskRecord& task) {
  // Few tasks have volumes, so a spec is decoded only if it contains the name of the setting, or an
  // escape that could hide it.
  Bytes stored = task.own_spec();
  const ByteView bytes = stored.view();
  if (bytes.find("volumes") == ByteView::npos && bytes.find("\\u") == ByteView::npos) {
    return stored;
  }
  auto spec = wire::decode_task_spec(bytes);
  if (!spec || spec->settings.volumes.empty()) return stored;
  const JobRecord* job = task.job ? state.find(task.job->job) : nullptr;
  const ServiceVolumes homes =
      job != nullptr ? registry::find_service_volumes(state, job->spec.service) : ServiceVolumes();
  VolumeClaims claims;
  for (const VolumeMount& mount : spec->settings.volumes) {
    if (mount.kind != VolumeKind::persistent) continue;
    VolumeClaim claim{.role = claiming_role(state, task, mount.source)};
    const bool has_home =
        job != nullptr &&
        std::ranges::count(volumes_of(job->spec, task.job->index), mount.source) > 0;
    const VolumeHome* home = has_home ? find_home(homes, task.job->index, mount.source) : nullptr;
    if (home != nullptr) {
      const ServiceRecord& service = registry::find_service_record(state, homes.service);
      claim = claim_of(*home, mount, claim.role, registry::roles_of_service(state, service));
      // The report of a newer copy may have arrived while the launch was being committed.
      if (home->agent != task.agent.value() ||
          find_newer_generation(state, reports, job->spec, task.job->index))
        claim.origin = VolumeOrigin::elsewhere;
    }
    // The copy's stale mark may still be on its way.
    if (claim.id.empty() && claim.origin == VolumeOrigin::current &&
        lacks_stale_mark(state, reports, mount.source, task.agent))
      claim.origin = VolumeOrigin::elsewhere;
    if (is_external(mount) && (home == nullptr || !mount.csi.id.empty())) {
      add_reported_handle(reports, mount, claim);
    }
    claim.at = task.launched_at;
    if (job != nullptr)
      claim.creator = job->spec.service.empty() ? job->spec.id.value() : job->spec.service;
    claims.volumes[mount.source] = std::move(claim);
  }
  if (claims.volumes.empty()) return stored;
  spec->labels[volume_claims_label] = to_json(claims);
  return wire::encode(*spec);
}

Duration unreachable_max_of(const ClusterState& state, const TaskSpec& task) {
  if (task.settings.unreachable_max > Duration::zero()) return task.settings.unreachable_max;
  if (!task.job || task.settings.volumes.empty()) return {};
  const JobRecord* job = state.find(task.job->job);
  return job == nullptr ? Duration::zero()
                        : cluster::unreachable_max_of(job->spec, task.job->stage);
}

std::string problem_of_volume_operation(const VolumeReports& reports,
                                        const OperationRecord& operation) {
  const Volume& volume = operation.volume;
  const VolumeCopy* copy = reports.find(operation.agent, volume.id.value());
  if (copy == nullptr) return {};
  const std::string what = "the agent's volume " + volume.id.value();
  if (!volume.holders.empty() && !may_use_volume(volume.holders.back().role, copy->identity.role)) {
    return what + " belongs to role " + copy->identity.role;
  }
  const bool is_younger = operation.kind == OperationRecord::Kind::destroy_volume &&
                          copy->identity.created_at > operation.since + leader_skew_max;
  return is_younger ? what + " was created after this request, so it is kept" : "";
}

}  // namespace cluster::master
