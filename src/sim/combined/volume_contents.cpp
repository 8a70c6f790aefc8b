#include "sim/combined/volume_contents.hpp"

#include <algorithm>

#include "api/model/migration.hpp"
#include "api/model/volume_set.hpp"
#include "cluster/project_names.hpp"
#include "master/volume_generations.hpp"

namespace cluster::sim {
namespace {

constexpr const char* lost_volume = "a volume was lost with its agent";

// A copy that has just arrived still has the stale mark of the one that it replaced.
bool is_expected_on(const ClusterState& state, const std::string& agent,
                    const std::string& volume) {
  for (const auto& record : documents::volumes.all(state)) {
    for (const VolumeHome& home : record->homes) {
      const VolumeMove* move = move_under_way(*record, home.instance);
      const bool has_arrived = home.agent == agent && home.origin != VolumeOrigin::current;
      if (home.volume == volume && (has_arrived || (move != nullptr && move->to == agent)))
        return true;
    }
  }
  return std::ranges::any_of(documents::evacuations.all(state), [&](const auto& record) {
    return std::ranges::count(record->sets, agent, &VolumeSet::to) > 0;
  });
}

}  // namespace

VolumeContents::VolumeContents(Scene& scene)
    : scene_(scene),
      disks_(scene.world, scene.cluster, scene.coverage,
             std::bind_front(&VolumeContents::is_used, this)) {
  for (SimAgent& agent : scene.cluster.agents()) add_machine(agent);
}

void VolumeContents::add_machine(SimAgent& agent) {
  disks_.add_machine(agent);
  agent.machine->refusal_of_start = [this, &agent](const TaskKey& key) {
    return disks_.claim_all(agent, claims_[key]);
  };
  agent.machine->on_process = [this, &agent](const TaskKey& key, bool is_running) {
    for (const auto& [volume, claim] : claims_[key].volumes) write(agent, key, volume, is_running);
  };
}

void VolumeContents::on_spec(const TaskKey& key, const TaskSpec& spec) {
  const auto label = spec.labels.find(volume_claims_label);
  if (label != spec.labels.end()) claims_[key] = parse_volume_claims(label->second).value();
  for (const VolumeMount& mount : spec.settings.volumes) {
    if (mount.shared) shared_.insert(mount.source);
  }
}

bool VolumeContents::is_used(const SimAgent& agent, const std::string& volume) {
  return std::ranges::any_of(agent.driver->core().tasks().open_rows(), [&](const auto* row) {
    return claims_[row->key].volumes.contains(volume);
  });
}

void VolumeContents::write(const SimAgent& agent, const TaskKey& key, const std::string& volume,
                           bool is_start) {
  const AgentId& id = agent.disk.identity.agent;
  // Whoever declares an agent gone says that its machine writes no more.
  if (gone_.contains(id)) return;
  VolumeStamp& contents = disks_.volume(agent, volume);
  if (const auto known = written_.find(volume); is_start && known != written_.end()) {
    const LastWrite& last = known->second;
    const std::string task = "task " + key.task.value() + " on " + id.value();
    if (last.has_writer && (last.agent != id || !shared_.contains(volume)))
      scene_.violated(task + " is the second writer of " + volume);
    if (contents != last.stamp)
      scene_.violated(task + " lacks the last write to " + volume + ", made on " +
                      last.agent.value());
    if (last.agent != id) {
      scene_.coverage.count(owner_of_volume(volume) ? "an ordered instance moved with its data"
                                                    : "a group moved with its data");
    }
  }
  contents = ++last_stamp_;
  written_[volume] = {.stamp = contents, .agent = id, .has_writer = is_start};
}

void VolumeContents::on_event(const ClusterEvent& event, const ClusterState& state) {
  if (event.kind != ClusterEvent::Kind::agent_lost) return;
  if (state.find(event.agent)->state != AgentRecord::State::gone) return;
  if (!gone_.insert(event.agent).second) return;
  if (is_released_by_pool(state, event.agent)) {
    if (const std::string volume = find_last_copy(event.agent); !volume.empty())
      scene_.violated("the pool deletes " + event.agent.value() + " with the last copy of " +
                      volume);
    return;
  }
  const std::size_t lost = std::erase_if(written_, [&](const auto& one) {
    return disks_.holders_of(one.first, one.second.stamp).contains(event.agent);
  });
  scene_.coverage.count(lost_volume, lost);
}

std::string VolumeContents::find_last_copy(const AgentId& agent) const {
  for (const auto& [volume, last] : written_) {
    std::set<AgentId> holders = disks_.holders_of(volume, last.stamp);
    if (holders.erase(agent) > 0 && std::ranges::includes(gone_, holders)) return volume;
  }
  return {};
}

bool VolumeContents::lacks_last_write(const AgentId& agent, const std::string& volume) const {
  const auto last = written_.find(volume);
  return last != written_.end() && !disks_.holders_of(volume, last->second.stamp).contains(agent);
}

void VolumeContents::remove_leftovers(const ClusterState& state, SimAgent& agent) {
  for (const auto& [volume, copy] : disks_.report_of(agent).copies) {
    // An ordered instance's copy needs no operator, unless it is all that is left of lost data,
    // or of a project's earlier stay: a volume that migrates back gets a new id. A conflict
    // needs one too.
    const bool needs_operator = !owner_of_volume(volume) ||
                                master::is_forked_copy(state, volume, copy.identity) ||
                                scene_.coverage.of(lost_volume) > 0 ||
                                documents::migrations.find(state, project_of_name(volume)).exists();
    if (copy.identity.superseded_by != 0 && needs_operator &&
        !is_expected_on(state, agent.disk.identity.agent.value(), volume))
      disks_.remove(agent, volume);
  }
}

}  // namespace cluster::sim
