// Disks that are slow, hang or fail for a long time, and what must follow from that: `doctor` names
// each that hangs or fails and no other, and tasks do not wait for it.
#include <algorithm>
#include <string>

#include "client/advice/diagnosis.hpp"
#include "sim/tasks/faults.hpp"

namespace cluster::sim {

using std::chrono::milliseconds;
using std::chrono::seconds;

namespace {

constexpr Duration disk_look_interval = milliseconds(100);
// This is the time for a verdict, and for the leader to notice that it has not got one.
constexpr int neglected_looks_max = 40;

bool doctor_names_disk(const calls::Evidence& seen, const std::string& owner) {
  return std::ranges::any_of(calls::diagnose(seen), [&](const Finding& finding) {
    return finding.severity <= FindingSeverity::broken &&
           finding.what.find(owner) != std::string::npos &&
           finding.what.find("disk") != std::string::npos;
  });
}

bool can_start_elsewhere(const ClusterState& state, const TaskRecord& task) {
  const JobRecord* job = task.job ? state.find(task.job->job) : nullptr;
  if (job == nullptr || !task.details->volumes.empty()) return false;
  const TaskSettings& settings = job->spec.stages[task.job->stage].settings;
  return settings.volumes.empty() && settings.unreachable_max == Duration::zero();
}

// These two say what is wrong at present, given that the disk does not work.
std::string neglect_of(TaskCluster& cluster, const SimAgent& agent) {
  SimMaster* leader = cluster.leader();
  const AgentId& id = agent.disk.identity.agent;
  // An absent agent has findings and timeouts of its own.
  if (leader == nullptr || leader->host->is_paused() || !leader->core->is_connected(id)) return {};
  calls::Evidence seen;
  seen.leader = leader->peer.id;
  const master::LiveView view =
      leader->core->view({.now = leader->host->now(), .wall = leader->host->wall_now()});
  if (const auto found = view.problems.find(id); found != view.problems.end()) {
    for (const AgentProblem& problem : found->second)
      seen.agent_problems.push_back({id.value(), problem});
  }
  if (!doctor_names_disk(seen, "Agent " + id.value()))
    return "doctor does not name the disk of " + agent.name;
  const ClusterState& state = leader->registry->state();
  for (const auto& [key, task] : state.tasks()) {
    if (task.agent == id && leader->core->status_of(task).state == TaskState::staging &&
        can_start_elsewhere(state, task))
      return name_of(key) + " waits for the disk of " + agent.name;
  }
  return {};
}

std::string neglect_of(TaskCluster&, const SimMaster& master) {
  calls::Evidence seen;
  seen.leader = master.peer.id;
  seen.members.push_back({.id = master.peer.id, .endpoint = master.peer.endpoint, .is_up = true});
  if (const auto& fault = master.disk_health->fault())
    seen.members[0].disk_problem = fault->message;
  if (doctor_names_disk(seen, "Member " + std::to_string(master.peer.id.value()))) return {};
  return "doctor does not name the disk of " + master.name;
}

bool& fails_of(SimAgent& agent) { return agent.disk.fails; }
bool& fails_of(SimMaster& master) { return master.disks.fails; }

bool is_called_stalled(const SimAgent& agent) {
  const auto& fault = agent.driver->disk_fault();
  return fault && !fault->has_failed;
}
bool is_called_stalled(const SimMaster& master) {
  const auto& fault = master.disk_health->fault();
  return fault && !fault->has_failed;
}

}  // namespace

void TaskFaults::wear_disk() {
  if (world_.now() < next_disk_fault_) return;
  world_.random().chance(1, 4) ? wear_disk(any_master()) : wear_disk(any_agent());
}

template <class Machine>
void TaskFaults::wear_disk(Machine& machine) {
  if (!machine.is_up || is_called_stalled(machine)) return;
  Random& random = world_.random();
  const Duration time = (random.chance(1, 2) ? between(random, milliseconds(50), seconds(2))
                                             : between(random, seconds(5), seconds(6))) *
                        plan_.pace;
  const Time until = world_.now() + time;
  next_disk_fault_ = until + seconds(1) * plan_.pace;
  Process* host = machine.host;
  switch (random.below(4)) {
    case 0:
      coverage_.count("a disk was slow");
      host->set_disk_max(milliseconds(150) * plan_.pace);
      return world_.at(until, [this, &machine, host] {
        host->set_disk_max(machine.process.disk_max);
        if (host->is_alive() && is_called_stalled(machine))
          cluster_.checker().violated("the slow disk of " + machine.name + " counts as stalled");
      });
    case 1:
      coverage_.count("a disk failed for a long time");
      fails_of(machine) = true;
      world_.at(until, [&machine] { fails_of(machine) = false; });
      return follow_disk(
          machine, *host, [&machine] { return fails_of(machine); }, 0);
    default:
      coverage_.count("a disk hung");
      host->stall_disk(until);
      return follow_disk(
          machine, *host, [this, until] { return world_.now() < until; }, 0);
  }
}

template <class Machine>
void TaskFaults::follow_disk(Machine& machine, const Process& host, std::function<bool()> lasts,
                             int neglected_looks) {
  if (!host.is_alive() || !lasts()) return;
  const std::string neglect = host.is_paused() ? "" : neglect_of(cluster_, machine);
  const int looks = neglect.empty() ? 0 : neglected_looks + 1;
  if (looks > neglected_looks_max) return cluster_.checker().violated(neglect);
  world_.after(disk_look_interval * plan_.pace,
               [this, &machine, &host, lasts = std::move(lasts), looks] {
                 follow_disk(machine, host, lasts, looks);
               });
}

}  // namespace cluster::sim
