#include "sim/tasks/faults.hpp"

#include <algorithm>

#include "api/model/evacuation.hpp"

namespace cluster::sim {

using std::chrono::milliseconds;
using std::chrono::seconds;

void add_harder_faults(TaskFaultPlan& plan, std::uint64_t seed) {
  Random random(seed ^ 0x4a2d);
  if (random.chance(1, 2)) plan.clock = milliseconds(random.chance(1, 2) ? 300 : 1500);
  if (random.chance(1, 2)) plan.snapshot = milliseconds(500);
  if (random.chance(1, 2)) plan.home = milliseconds(500);
  if (random.chance(1, 3)) plan.disk_wear = milliseconds(500);
}

TaskFaults::TaskFaults(World& world, Network& network, TaskCluster& cluster,
                       TaskFrameworks* frameworks, std::vector<ProcessId> others,
                       Coverage& coverage, TaskFaultPlan plan)
    : world_(world),
      network_(network),
      cluster_(cluster),
      frameworks_(frameworks),
      others_(std::move(others)),
      coverage_(coverage),
      plan_(plan),
      times_(world) {
  if (plan_.disk_wear != Duration{}) cluster_.watch_disks();
}

template <class F>
void TaskFaults::after(Duration least, Duration most, F f) {
  world_.after(between(world_.random(), least, most) * plan_.pace, std::move(f));
}

template <class Machine>
void TaskFaults::turn_clock(Machine& machine) {
  machine.process.wall_offset = any_wall_offset(world_.random());
  if (machine.is_up) machine.host->set_wall_offset(machine.process.wall_offset);
}

SimMaster& TaskFaults::any_master() {
  // The leader is the one on which faults do most harm.
  SimMaster* leader = world_.random().chance(1, 2) ? cluster_.leader() : nullptr;
  if (leader != nullptr) return *leader;
  return cluster_.masters()[world_.random().below(cluster_.masters().size())];
}
SimAgent& TaskFaults::any_agent() {
  return cluster_.agents()[world_.random().below(cluster_.agents().size())];
}
std::size_t TaskFaults::any_framework() { return world_.random().below(frameworks_->size()); }

void TaskFaults::begin() {
  times_.begin();
  if (plan_.clock != Duration{}) {
    for (SimMaster& master : cluster_.masters()) turn_clock(master);
    for (SimAgent& agent : cluster_.agents()) turn_clock(agent);
  }
  times_.repeat(plan_.master_crash, [this] { crash(any_master()); });
  times_.repeat(plan_.agent_crash, [this] { crash(any_agent()); });
  times_.repeat(plan_.framework_crash, [this] { crash_framework(any_framework()); });
  times_.repeat(plan_.takeover, [this] { frameworks_->take_over(any_framework()); });
  times_.repeat(plan_.machine, [this] {
    SimAgent& agent = any_agent();
    if (!agent.is_up) return;
    coverage_.count("a machine failed");
    cluster_.fail_machine(agent);
    after(milliseconds(10), seconds(3), [this, &agent] { cluster_.start(agent); });
  });
  times_.repeat(plan_.cut, [this] { cut(); });
  times_.repeat(plan_.pause, [this] { pause(); });
  times_.repeat(plan_.depose, [this] {
    SimMaster& next = any_master();
    if (!next.is_up || next.core != nullptr) return;
    coverage_.count("a master took over from a leader that works");
    static_cast<void>(next.log->start_writer());
  });
  times_.repeat(plan_.agent_stop, [this] {
    SimAgent& agent = any_agent();
    if (!agent.is_up || agent.has_ended) return;
    coverage_.count("an agent was stopped");
    agent.driver->stop(world_.random().chance(1, 2));
  });
  times_.repeat(plan_.disk_full, [this] { fill_disk(any_agent()); });
  times_.repeat(plan_.disk_error, [this] { fail_disk(); });
  times_.repeat(plan_.problem, [this] { impede(any_agent()); });
  times_.repeat(plan_.gone, [this] { take_out(any_agent(), true); });
  times_.repeat(plan_.drain, [this] { take_out(any_agent(), false); });
  times_.repeat(plan_.strike, [this] { strike(); });
  times_.repeat(plan_.outage, [this] { outage(50); });
  times_.repeat(plan_.clock, [this] {
    coverage_.count("a wall clock jumped");
    world_.random().chance(2, 3) ? turn_clock(any_master()) : turn_clock(any_agent());
  });
  times_.repeat(plan_.snapshot, [this] { limit_snapshots(any_master()); });
  times_.repeat(plan_.upgrade, [this] { upgrade(); });
  times_.repeat(plan_.blackout, [this] { blackout(); });
  times_.repeat(plan_.clone, [this] { clone_agent(); });
  times_.repeat(plan_.restore, [this] { back_up_and_restore(); });
  times_.repeat(plan_.home, [this] { disturb_home(); });
  times_.repeat(plan_.disk_wear, [this] { wear_disk(); });
  plan_step_crash();
  repair();
}

// Most events happen at nearly the same time as others. A crash at a random step hits them equally
// often, and a crash at a random time almost never.
void TaskFaults::plan_step_crash() {
  if (plan_.crash_steps == 0 || plan_.crashes_max == 0) return;
  plan_.crashes_max -= 1;
  crash_at_step_ = world_.steps() + 1 + world_.random().below(plan_.crash_steps);
}

void TaskFaults::on_step() {
  if (world_.steps() < crash_at_step_) return;
  crash_at_step_ = ~std::uint64_t{0};
  if (!times_.is_on()) return;
  crash_any();
  plan_step_crash();
}

void TaskFaults::crash_any() {
  switch (world_.random().below(frameworks_ == nullptr ? 2 : 3)) {
    case 0: return crash(any_master());
    case 1: return crash(any_agent());
    default: return crash_framework(any_framework());
  }
}

// Processes restart before their last messages have arrived, or after others have given them up.
Duration TaskFaults::down_time() {
  Random& random = world_.random();
  const Duration time = random.chance(1, 3) ? between(random, Duration(1), milliseconds(1))
                                            : between(random, milliseconds(1), milliseconds(2500));
  return time * plan_.pace;
}

void TaskFaults::start(SimMaster& master) {
  if (world_.now() >= masters_off_until_) cluster_.start(master);
}

void TaskFaults::crash_leader() {
  if (SimMaster* leader = cluster_.leader()) crash(*leader);
}

void TaskFaults::switch_masters_off(Duration time) {
  coverage_.count("all masters were off for a long time");
  masters_off_until_ = world_.now() + time;
  for (SimMaster& master : cluster_.masters()) {
    cluster_.crash(master);
    world_.after(time, [this, &master] { start(master); });
  }
}

void TaskFaults::crash(SimMaster& master) {
  if (!master.is_up) return;
  crashes_ += 1;
  coverage_.count(master.core != nullptr ? "a leading master crashed" : "a master crashed");
  cluster_.crash(master);
  world_.after(down_time(), [this, &master] { start(master); });
}

void TaskFaults::crash(SimAgent& agent) {
  if (!agent.is_up) return;
  crashes_ += 1;
  coverage_.count("an agent crashed");
  cluster_.crash(agent);
  world_.after(down_time(), [this, &agent] { cluster_.start(agent); });
}

void TaskFaults::crash_framework(std::size_t i) {
  crashes_ += 1;
  coverage_.count("a framework crashed");
  frameworks_->crash(i);
  world_.after(down_time(), [this, i] { frameworks_->start(i); });
}

void TaskFaults::cut() {
  Random& random = world_.random();
  if (random.chance(1, 3)) return network_.heal();
  std::vector<ProcessId> all;
  for (const SimMaster& master : cluster_.masters()) all.push_back(master.process.id);
  for (const SimAgent& agent : cluster_.agents()) all.push_back(agent.process.id);
  all.insert(all.end(), others_.begin(), others_.end());
  const ProcessId alone = all[random.below(all.size())];
  const std::uint64_t kind = random.below(4);
  coverage_.count(kind == 0 ? "a partial partition" : "a partition");
  for (ProcessId other : all) {
    if (other == alone || (kind == 0 && random.chance(1, 2))) continue;
    if (kind != 1) network_.cut(alone, other);
    if (kind != 2) network_.cut(other, alone);
  }
}

void TaskFaults::pause() {
  Random& random = world_.random();
  const Duration wait =
      between(random, milliseconds(5), seconds(random.chance(1, 2) ? 1 : 3)) * plan_.pace;
  coverage_.count("a process was paused");
  const std::uint64_t kind = random.below(3);
  if (kind == 0 && frameworks_ != nullptr) return frameworks_->pause(any_framework(), wait);
  SimMaster& master = any_master();
  SimAgent& agent = any_agent();
  Process* host =
      kind == 1 ? (master.is_up ? master.host : nullptr) : (agent.is_up ? agent.host : nullptr);
  if (host != nullptr) host->pause(world_.now() + wait, false);
}

void TaskFaults::fail_disk() {
  coverage_.count("a disk failed");
  if (world_.random().chance(1, 2)) {
    SimMaster& master = any_master();
    master.disks.fails = true;
    return after(milliseconds(1), milliseconds(500), [&master] { master.disks.fails = false; });
  }
  SimAgent& agent = any_agent();
  agent.disk.fails = true;
  after(milliseconds(1), milliseconds(500), [&agent] { agent.disk.fails = false; });
}

void TaskFaults::fill_disk(SimAgent& agent) {
  coverage_.count("an agent's disk was full");
  agent.disk.is_full = true;
  after(milliseconds(50), seconds(2), [&agent] { agent.disk.is_full = false; });
}

void TaskFaults::impede(SimAgent& agent) {
  if (!agent.machine->problems.empty()) return;
  coverage_.count("an agent could not start tasks");
  agent.machine->problems = {
      {.kind = "disk", .message = "its disk has too little room", .blocks_launches = true}};
  if (agent.is_up) agent.launcher->problems_changed();
  after(milliseconds(50), seconds(2), [&agent] {
    agent.machine->problems.clear();
    if (agent.is_up) agent.launcher->problems_changed();
  });
}

void TaskFaults::take_out(SimAgent& agent, bool for_ever) {
  SimMaster* master = cluster_.leader();
  if (master == nullptr) return;
  const WallTime now = master->host->wall_now();
  const AgentId& id = agent.disk.identity.agent;
  coverage_.count(for_ever ? "an agent was declared gone" : "an agent was drained");
  if (for_ever) {
    cluster_.propose(DeclareGone{.agent = id, .reason = "the operator said so", .at = now});
  } else {
    cluster_.propose(SetService{id, AgentRecord::Service::draining, now});
  }
}

void TaskFaults::isolate(const SimAgent& agent, Duration least, Duration most) {
  const ProcessId alone = agent.process.id;
  for (const SimMaster& master : cluster_.masters()) {
    network_.cut(alone, master.process.id);
    network_.cut(master.process.id, alone);
  }
  after(least, most, [this, alone] {
    for (const SimMaster& master : cluster_.masters()) {
      network_.mend(alone, master.process.id);
      network_.mend(master.process.id, alone);
    }
  });
}

SimAgent* TaskFaults::agent_with_framework_task() {
  const SimMaster* leader = cluster_.leader();
  if (leader == nullptr) return nullptr;
  const auto is_of_framework = [](const TaskKey& key) { return key.framework != jobs_framework(); };
  for (SimAgent& agent : cluster_.agents()) {
    const TasksOfAgent* tasks = leader->registry->state().tasks_of(agent.disk.identity.agent);
    if (tasks != nullptr && std::ranges::any_of(tasks->keys, is_of_framework)) return &agent;
  }
  return nullptr;
}

void TaskFaults::outage(int tries) {
  // If most agents were cut off at a time, none would become unreachable.
  if (world_.now() < next_outage_ || !times_.is_on()) return;
  // The tasks of frameworks are short, so a random moment would seldom find one.
  SimAgent* busy = agent_with_framework_task();
  if (busy == nullptr && frameworks_ != nullptr && tries > 1)
    return after(milliseconds(20), milliseconds(60), [this, tries] { outage(tries - 1); });
  next_outage_ = world_.now() + seconds(3) * plan_.pace;
  SimAgent& agent = busy != nullptr ? *busy : any_agent();
  isolate(agent, seconds(2), seconds(5));
  after(milliseconds(1800), milliseconds(2600), [this, &agent] {
    const SimMaster* leader = cluster_.leader();
    if (!times_.is_on() || leader == nullptr || frameworks_ == nullptr) return;
    const ClusterState& state = leader->registry->state();
    const AgentRecord* record = state.find(agent.disk.identity.agent);
    const TasksOfAgent* tasks = state.tasks_of(agent.disk.identity.agent);
    const bool is_unreachable =
        record != nullptr && record->state == AgentRecord::State::unreachable && tasks != nullptr;
    for (std::size_t i = 0; is_unreachable && i < frameworks_->size(); ++i) {
      const bool has_tasks = std::ranges::any_of(
          tasks->keys, [&](const TaskKey& key) { return key.framework == frameworks_->id(i); });
      if (!has_tasks) continue;
      coverage_.count("a framework failed over while its tasks were unreachable");
      return world_.random().chance(1, 2) ? crash_framework(i) : frameworks_->take_over(i);
    }
  });
}

void TaskFaults::limit_snapshots(SimMaster& master) {
  master.disks.limit_snapshots(world_.random().below(2000));
  after(milliseconds(10), seconds(1), [this, &master] {
    const std::uint64_t failures = master.disks.limit_snapshots(SnapshotDisk::no_limit);
    if (failures > 0) coverage_.count("a disk failed during a snapshot", failures);
  });
}

void TaskFaults::upgrade() {
  SimMaster& master = any_master();
  if (!master.is_old || world_.random().chance(1, 2)) return;
  coverage_.count("a master was upgraded");
  cluster_.upgrade(master);
}

void TaskFaults::strike() {
  Random& random = world_.random();
  SimAgent& agent = any_agent();
  isolate(agent, milliseconds(200), seconds(4));
  coverage_.count("several faults struck at once");
  const auto soon = [&](auto f) {
    if (!random.chance(1, 2)) return;
    after(Duration(1), seconds(random.chance(1, 2) ? 1 : 3), [this, f] {
      if (times_.is_on()) f();
    });
  };
  if (frameworks_ != nullptr) {
    soon([this, &agent] {
      const std::size_t i = any_framework();
      const SimMaster* leader = cluster_.leader();
      const AgentRecord* record =
          leader == nullptr ? nullptr : leader->registry->state().find(agent.disk.identity.agent);
      if (record != nullptr && record->state == AgentRecord::State::unreachable) {
        coverage_.count("a framework failed over while an agent was unreachable");
      }
      if (world_.random().chance(1, 2)) return crash_framework(i);
      frameworks_->take_over(i);
    });
  }
  soon([this] { crash(any_master()); });
  soon([this, &agent] { fill_disk(agent); });
  soon([this, &agent] { crash(agent); });
}

void TaskFaults::repair() {
  for (SimMaster& master : cluster_.masters()) {
    // A replica whose disk has failed stops for good.
    if (!master.is_up || !master.disks.has_failed || master.disks.fails) continue;
    cluster_.crash(master);
    cluster_.start(master);
  }
  for (SimAgent& agent : cluster_.agents()) repair(agent);
  if (plan_.upgrade != Duration{}) cluster_.raise_format();
  count_homes();
  after(milliseconds(50), milliseconds(200), [this] { repair(); });
}

void TaskFaults::repair(SimAgent& agent) {
  if (agent.is_up && agent.has_ended && !agent.disk.fails) {
    cluster_.crash(agent);
    cluster_.start(agent);
  }
  const SimMaster* master = cluster_.leader();
  if (master == nullptr || !agent.is_up) return;
  const AgentRecord* record = master->registry->state().find(agent.disk.identity.agent);
  if (record == nullptr) return;
  // A pool deletes its own machines.
  const bool is_of_pool = agent.attributes.contains(pool_machine_attribute);
  // The agent must have heard that it is gone, because it kills its tasks then.
  if (record->state == AgentRecord::State::gone && !is_of_pool && agent.machine->is_idle() &&
      agent.driver->core().tasks().open() == 0) {
    return cluster_.replace(agent);
  }
  if (record->service != AgentRecord::Service::drained || is_evacuated(*record)) return;
  cluster_.propose(SetService{record->id, AgentRecord::Service::active, master->host->wall_now()});
}

void TaskFaults::end() {
  times_.end();
  masters_off_until_ = {};
  network_.heal();
  network_.faults = NetworkFaults{};
  for (SimMaster& master : cluster_.masters()) {
    master.disks.fails = false;
    master.disks.limit_snapshots(SnapshotDisk::no_limit);
  }
  for (SimAgent& agent : cluster_.agents()) {
    agent.disk.fails = agent.disk.is_full = false;
    agent.machine->problems.clear();
    if (agent.is_up) agent.launcher->problems_changed();
  }
  cluster_.start_all();
  if (frameworks_ != nullptr) frameworks_->start_all();
}

}  // namespace cluster::sim
