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
  }
}

void VolumeChecker::on_spec(const TaskKey& key, const TaskSpec& spec) {
  tasks_[key].volumes = spec.settings.volumes;
}

bool VolumeChecker::uses(const TaskKey& key, const std::string& volume) const {
  const auto task = tasks_.find(key);
  return task != tasks_.end() &&
         std::ranges::count(task->second.volumes, volume, &VolumeMount::source) > 0;
}

void VolumeChecker::on_entry(const std::vector<ClusterEvent>& events, const ClusterState& state) {
  for (const ClusterEvent& event : events) {
    if (event.document == document_of_volumes(service_)) on_volumes(state);
    if (event.kind != ClusterEvent::Kind::task_launched) continue;
    Task& task = tasks_[event.task];
    task.instance = state.find(event.task)->job->index;
    task.life = lives_[task.instance];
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
    if (after != nullptr && after->agent == before.agent) continue;
    const VolumeMove* move = find_move(known_, before.instance);
    if (move != nullptr && move->step == MoveStep::arriving && after != nullptr &&
        after->agent == move->to) {
      coverage_.count("a volume has moved");
      continue;
    }
    const AgentRecord* agent = state.find(AgentId(before.agent));
    const bool is_gone = agent != nullptr && agent->state == AgentRecord::State::gone;
    if (!is_gone && (after != nullptr || !may_lose_volumes_)) {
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
    if (other.runs_on != &agent && other.life != task.life) continue;
    cluster_.checker().violated("volume " + volume.source + " has two writers: " +
                                other_key.task.value() + " and " + key.task.value());
  }
  const auto last = written_.find({volume.source, task.life});
  if (is_external || last == written_.end()) return;
  coverage_.count("an instance returned to its data");
  const VolumeStamp found = disks_.volume(agent, volume.source);
  if (found == last->second) return;
  cluster_.checker().violated("task " + key.task.value() + " on " + agent.name + " finds write " +
                              std::to_string(found) + " in " + volume.source +
                              " instead of write " + std::to_string(last->second));
}

}  // namespace cluster::sim
