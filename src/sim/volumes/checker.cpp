#include "sim/volumes/checker.hpp"

#include <algorithm>

namespace cluster::sim {

VolumeChecker::VolumeChecker(TaskCluster& cluster, VolumeDisks& disks, Coverage& coverage,
                             std::string service, bool may_lose_volumes)
    : cluster_(cluster),
      disks_(disks),
      coverage_(coverage),
      service_(std::move(service)),
      may_lose_volumes_(may_lose_volumes) {
  for (SimAgent& agent : cluster.agents()) {
    agent.machine->on_process = [this, &agent](const TaskKey& key, bool is_running) {
      on_process(agent, key, is_running);
    };
    agent.machine->refusal_of_start = [this, &agent](const TaskKey& key) {
      return claim_volumes(agent, key);
    };
  }
}

void VolumeChecker::on_spec(const TaskKey& key, const TaskSpec& spec) {
  tasks_[key].volumes = spec.settings.volumes;
  tasks_[key].instance = spec.job->index;
  tasks_[key].claims = parse_volume_claims(spec.labels.at(volume_claims_label)).value();
}

std::string VolumeChecker::claim_volumes(SimAgent& agent, const TaskKey& key) {
  const Task& task = tasks_[key];
  for (const VolumeMount& volume : task.volumes) {
    if (!volume.csi.driver.empty()) continue;
    std::string refusal = disks_.claim(agent, volume.source, task.claims.volumes.at(volume.source));
    if (!refusal.empty()) return refusal;
  }
  return {};
}

std::string VolumeChecker::find_outdated_task() {
  std::map<std::string, std::uint64_t> newest;
  for (const SimAgent& agent : cluster_.agents()) {
    for (const auto& [name, copy] : disks_.report_of(agent).copies) {
      if (copy.identity.superseded_by == 0)
        newest[name] = std::max(newest[name], copy.identity.generation);
    }
  }
  for (const SimAgent& agent : cluster_.agents()) {
    const VolumeReport report = disks_.report_of(agent);
    for (const auto& [key, run] : agent.machine->runs()) {
      for (const auto& [name, copy] : report.copies) {
        if (!run.is_running || !uses(key, name) || copy.identity.generation >= newest[name])
          continue;
        return "task " + key.task.value() + " runs on an old generation of " + name;
      }
    }
  }
  return {};
}

bool VolumeChecker::uses(const TaskKey& key, const std::string& volume) const {
  const auto task = tasks_.find(key);
  return task != tasks_.end() &&
         std::ranges::count(task->second.volumes, volume, &VolumeMount::source) > 0;
}

void VolumeChecker::on_entry(const std::vector<ClusterEvent>& events, const ClusterState& state) {
  for (const ClusterEvent& event : events) {
    if (is_restored_) {  // The entries no longer continue those that were seen.
      on_restored_event(event, state);
      continue;
    }
    if (event.document == document_of_volumes(service_)) on_volumes(state);
    if (event.kind != ClusterEvent::Kind::task_launched) continue;
    Task& task = tasks_[event.task];
    task.instance = state.find(event.task)->job->index;
    task.life = lives_[task.instance];
  }
}

void VolumeChecker::on_restored_event(const ClusterEvent& event, const ClusterState& state) {
  const auto stored = documents::volumes.find(state, service_);
  const ServiceVolumes& volumes = stored.or_empty();
  for (const VolumeHome& home : volumes.homes) {
    if (!witnesses_.know_newer(state, home)) continue;
    coverage_.count("an agent knew a newer volume than the restored masters");
    if (event.kind == ClusterEvent::Kind::task_launched)
      tasks_[event.task].outdated.insert(home.volume);
    // The moves of the backup itself are cancelled.
    const VolumeMove* move = move_under_way(volumes, home.instance);
    if (move != nullptr && move->step == MoveStep::finishing &&
        documents::volumes.has_name(event.document))
      outdated_moves_.emplace(move->to, home.volume);
  }
}

void VolumeChecker::on_volumes(const ClusterState& state) {
  const DocumentRecord* document = state.documents().get(document_of_volumes(service_));
  ServiceVolumes now = parse_service_volumes(document->value.view()).value();
  for (const VolumeMove& move : now.moves) {
    if (std::ranges::count(known_.moves, move) == 0)
      coverage_.count("a move was " + std::string(word_of(move.step)));
  }
  for (const VolumeHome& before : known_.homes) {
    const VolumeHome* after = find_home(now, before.instance, before.volume);
    if (before.agent.empty() || (after != nullptr && after->agent == before.agent)) continue;
    const VolumeMove* move = find_move(known_, before.instance);
    if (move != nullptr && move->step == MoveStep::arriving && after != nullptr &&
        after->agent == move->to) {
      coverage_.count("a volume has moved");
      continue;
    }
    const AgentRecord* agent = state.find(AgentId(before.agent));
    const bool is_gone = agent != nullptr && agent->state == AgentRecord::State::gone;
    if (!is_gone && ((after != nullptr && !after->agent.empty()) || !may_lose_volumes_)) {
      cluster_.checker().violated("volume " + before.volume + " was given up on " + before.agent);
    }
    coverage_.count(is_gone ? "an instance began anew after its agent was gone"
                            : "an instance gave up its volume");
    lives_[before.instance] += 1;
  }
  known_ = std::move(now);
}

void VolumeChecker::on_process(const SimAgent& agent, const TaskKey& key, bool is_running) {
  Task& task = tasks_[key];
  for (const VolumeMount& volume : task.volumes) {
    if (is_running) check_start(agent, key, task, volume);
    if (!volume.csi.driver.empty()) continue;
    continued_.insert(disks_.volume(agent, volume.source));
    disks_.volume(agent, volume.source) = written_[{volume.source, task.life}] = ++last_stamp_;
  }
  task.runs_on = is_running ? &agent : nullptr;
}

void VolumeChecker::check_start(const SimAgent& agent, const TaskKey& key, const Task& task,
                                const VolumeMount& volume) {
  const bool is_external = !volume.csi.driver.empty();
  for (const auto& [other_key, other] : tasks_) {
    if (other.runs_on == nullptr || !uses(other_key, volume.source)) continue;
    // Whoever declares an agent gone says that its machine writes no more.
    if (other.runs_on != &agent && (other.life != task.life || is_restored_)) continue;
    cluster_.checker().violated("volume " + volume.source + " has two writers: " +
                                other_key.task.value() + " and " + key.task.value());
  }
  if (is_external) return;
  const VolumeStamp found = disks_.volume(agent, volume.source);
  if (is_right_contents(agent, found, task, volume.source)) return;
  cluster_.checker().violated("task " + key.task.value() + " on " + agent.name + " finds write " +
                              std::to_string(found) + " in " + volume.source +
                              ", which is not the last");
}

bool VolumeChecker::is_right_contents(const SimAgent& agent, VolumeStamp found, const Task& task,
                                      const std::string& volume) {
  if (is_restored_) {
    coverage_.count("an instance started after the masters were restored");
    const bool is_known = disks_.was_superseded(agent, found) || task.outdated.contains(volume) ||
                          outdated_moves_.contains({agent.disk.identity.agent.value(), volume});
    const bool is_stale = found != 0 && is_known && continued_.contains(found);
    return !is_stale || chosen_.contains(task.instance);
  }
  if (const auto last = written_.find({volume, task.life}); last != written_.end()) {
    coverage_.count("an instance returned to its data");
    return found == last->second;
  }
  if (found == 0) return true;
  // The volume that was given up may be back before an empty one has replaced it.
  for (std::uint32_t life = task.life; life-- > 0;) {
    if (const auto last = written_.find({volume, life}); last != written_.end())
      return found == last->second;
  }
  return false;
}

}  // namespace cluster::sim
