// Faults of a simulated cluster with tasks, and the operator who repairs what does not recover by
// itself.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <vector>

#include "sim/coverage.hpp"
#include "sim/fault_times.hpp"
#include "sim/tasks/cluster.hpp"
#include "sim/tasks/frameworks.hpp"

namespace cluster::sim {

// The mean time between faults of each kind; zero: never.
struct TaskFaultPlan {
  Duration master_crash{}, agent_crash{}, framework_crash{};
  Duration takeover{};    // A second process of a framework replaces the first.
  Duration machine{};     // A machine of an agent fails with all its tasks.
  Duration cut{};         // Some processes can't reach others.
  Duration pause{};       // A process gets no processor time for a while.
  Duration depose{};      // Another master takes over although the leader works.
  Duration agent_stop{};  // An agent is stopped in order, and started again.
  Duration disk_full{};   // An agent's disk is full for a while.
  Duration disk_error{};  // A sync of a master or an agent fails.
  Duration disk_wear{};   // One disk at a time is slow, hangs or fails, for up to six seconds.
  Duration problem{};     // An agent's machine can't start tasks for a while.
  Duration gone{};        // An operator declares an agent gone.
  Duration drain{};       // An operator drains an agent.
  // Several things happen at once: an agent is cut off until it counts as unreachable or shortly
  // before, and meanwhile its framework, its disk and the leading master have problems too.
  Duration strike{};
  Duration outage{};    // A framework fails over while an agent with its tasks is unreachable.
  Duration clock{};     // A wall clock jumps.
  Duration snapshot{};  // A master's disk fails in the middle of a snapshot.
  Duration upgrade{};   // A master of the previous release is upgraded.
  Duration blackout{};  // All agents are cut off from all masters, or from the leader.
  Duration clone{};     // A second machine runs a copy of an agent's directory for a while.
  Duration restore{};   // Happens once: the masters are backed up, and later restored.
  Duration home{};      // A follower with agents has a `HomeFault`, one at a time.
  // Crashes any process between two events: once within this number of steps; 0: never.
  std::uint64_t crash_steps = 0;
  std::uint64_t crashes_max = ~std::uint64_t{0};  // The crashes end after this many.
  std::int64_t pace = 1;  // Faults last so many times longer: see `TaskClusterOptions::pace`.
};

// Adds faults that suit every workload, at random by the seed.
void add_harder_faults(TaskFaultPlan&, std::uint64_t seed);

class TaskFaults {
 public:
  // `frameworks` may be null. `others` are further processes that can be cut off.
  TaskFaults(World&, Network&, TaskCluster&, TaskFrameworks* frameworks,
             std::vector<ProcessId> others, Coverage&, TaskFaultPlan);

  void begin();
  void on_step();  // Call it after each event.
  void crash_leader();
  void switch_masters_off(Duration time);
  // Ends all faults: everybody runs and can reach everybody.
  void end();
  std::uint64_t crashes() const { return crashes_; }

 private:
  template <class F>
  void after(Duration least, Duration most, F f);
  SimMaster& any_master();
  SimAgent& any_agent();
  std::size_t any_framework();
  void crash_any();
  void crash(SimMaster&);
  void crash(SimAgent&);
  void crash_framework(std::size_t);
  void start(SimMaster&);
  Duration down_time();
  void cut();
  void pause();
  void fail_disk();
  void fill_disk(SimAgent&);
  void impede(SimAgent&);
  void take_out(SimAgent&, bool for_ever);
  void strike();
  void isolate(const SimAgent&, Duration least, Duration most);  // Cuts it off from all masters.
  SimAgent* agent_with_framework_task();
  void outage(int tries);
  template <class Machine>
  void turn_clock(Machine&);
  void limit_snapshots(SimMaster&);
  void upgrade();
  void repair();  // Repeated: what an operator or a supervisor of processes does.
  void repair(SimAgent&);
  void plan_step_crash();
  // faults_mistakes.cpp
  bool are_agents_connected();
  void blackout();
  void clone_agent();
  void back_up_and_restore();
  // faults_disks.cpp
  void wear_disk();
  template <class Machine>
  void wear_disk(Machine&);
  template <class Machine>
  void follow_disk(Machine&, const Process&, std::function<bool()> lasts, int neglected_looks);
  // faults_homes.cpp
  void disturb_home();
  void count_homes();

  World& world_;
  Network& network_;
  TaskCluster& cluster_;
  TaskFrameworks* frameworks_;
  const std::vector<ProcessId> others_;
  Coverage& coverage_;
  TaskFaultPlan plan_;
  FaultTimes times_;
  Time masters_off_until_{};
  Time next_outage_{};
  Time next_home_fault_{};
  Time next_disk_fault_{};
  struct Registration {
    const SimMaster* home = nullptr;
    std::uint64_t term = 0;
    std::uint64_t connections = 0;
  };
  std::map<ProcessId, Registration> registrations_;  // As `count_homes` saw each agent last.
  bool is_blacked_out_ = false;
  bool has_backup_ = false;
  std::uint64_t crashes_ = 0;
  std::uint64_t crash_at_step_ = ~std::uint64_t{0};
};

}  // namespace cluster::sim
