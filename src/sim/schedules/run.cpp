#include "sim/schedules/run.hpp"

#include <algorithm>

#include "sim/fault_times.hpp"
#include "sim/process_logs.hpp"
#include "sim/schedules/checker.hpp"
#include "sim/schedules/users.hpp"
#include "sim/tasks/faults.hpp"
#include "sim/tasks/history.hpp"

namespace cluster::sim {
namespace {

using std::chrono::hours;
using std::chrono::milliseconds;
using std::chrono::minutes;
using std::chrono::seconds;

// A master that stops is noticed after half a minute, and a silent one after some minutes.
constexpr std::int64_t schedule_pace = 200;
constexpr Duration recovery_time = hours(1);
// After the schedules are removed, all runs must have ended by then.
constexpr Duration runs_max = hours(48);
constexpr std::uint64_t any_schedule_run = 0x5c4ed;

struct ScheduleRunPlan {
  std::uint64_t masters = 3;
  WallTime begins{};  // Right clocks show this at the beginning.
  Duration fault_time{};
  Duration calm_time{};
  NetworkFaults network;
  TaskFaultPlan faults;
  std::uint64_t rarity = 1;  // See `ScheduleUsers`.
  // The mean time between events of a kind; zero: never.
  Duration crash_when_due{};  // The leader dies when a run is due.
  Duration clock{};           // The wall clock of a master jumps.
  Duration night{};           // All masters are off for hours.
};

ScheduleRunPlan plan_of_schedules(std::uint64_t seed) {
  Random random(seed ^ any_schedule_run);
  ScheduleRunPlan plan;
  plan.masters = one_of(random, {1, 3, 3, 3});
  // Most begin before a night in which clocks are changed in Berlin or New York.
  using std::chrono::sys_days;
  constexpr std::chrono::year year(2026);
  const sys_days days[] = {year / 3 / 28,  year / 10 / 24, year / 3 / 7,
                           year / 10 / 31, year / 2 / 27,  year / 12 / 30};
  plan.begins = days[random.below(std::size(days))] + hours(one_of(random, {6, 12, 18}));
  plan.fault_time = hours(one_of(random, {8, 16, 36}));
  plan.calm_time = hours(one_of(random, {3, 9}));
  plan.rarity = one_of(random, {2, 10, 100});
  plan.network.loss_permille = one_of(random, {0, 0, 20});
  plan.network.break_permille = one_of(random, {0, 0, 2});
  plan.crash_when_due = minutes(one_of(random, {0, 60, 240}));
  plan.clock = minutes(one_of(random, {0, 0, 60, 240}));
  plan.night = minutes(one_of(random, {0, 0, 600}));
  TaskFaultPlan& faults = plan.faults;
  faults.pace = schedule_pace;
  faults.master_crash = minutes(one_of(random, {0, 0, 60, 300}));
  faults.agent_crash = minutes(one_of(random, {0, 0, 60, 300}));
  faults.machine = minutes(one_of(random, {0, 0, 120, 600}));
  faults.cut = minutes(one_of(random, {0, 0, 60, 300}));
  faults.pause = minutes(one_of(random, {0, 0, 60, 300}));
  faults.home = faults.pause;
  faults.depose = minutes(one_of(random, {0, 0, 120}));
  faults.disk_error = minutes(one_of(random, {0, 0, 0, 300}));
  faults.gone = minutes(one_of(random, {0, 0, 0, 600}));
  faults.drain = minutes(one_of(random, {0, 0, 0, 600}));
  return plan;
}

// Most runs end before the next one is due, some fail, and some go on for hours.
TaskPlan any_run(std::uint64_t seed, const TaskKey& key) {
  Random random(seed ^ std::hash<std::string>{}(key.task.value()));
  TaskPlan plan;
  plan.prepares = seconds(random.below(20));
  plan.runs = minutes(1 + random.below(random.chance(1, 5) ? 150 : 15));
  if (random.chance(1, 6)) plan.exit.code = random.chance(1, 2) ? 1 : 2;
  if (random.chance(1, 8)) plan.stops_after = Duration::max();
  if (random.chance(2, 3)) plan.result = "yes\n";
  return plan;
}

class ScheduleRun {
 public:
  explicit ScheduleRun(const LogRunOptions& options)
      : options_(options),
        plan_(plan_of_schedules(options.seed)),
        world_(options.seed),
        logs_(world_, options.log_sink, options.log_level),
        cluster_(world_, network_, cluster_options()),
        checker_(world_, cluster_.checker(), coverage_),
        users_(world_, cluster_, checker_, coverage_, plan_.rarity),
        faults_(world_, network_, cluster_, nullptr, {}, coverage_, plan_.faults) {
    network_.faults = plan_.network;
    for (SimAgent& agent : cluster_.agents()) set_clock(agent, {});
    for (SimMaster& master : cluster_.masters()) {
      set_clock(master, plan_.clock == Duration{} ? Duration{} : any_clock_error());
    }
  }
  ~ScheduleRun() {
    cluster_.crash_all();
    world_.end();
  }

  LogRunResult run() {
    cluster_.start_all();
    begin_faults();
    history_.run_for(plan_.fault_time);
    times_.end();
    faults_.end();
    for (SimMaster& master : cluster_.masters()) set_clock(master, {});
    users_.stop();
    history_.run_for(recovery_time);
    checker_.begin_calm(right_time());
    std::string violation;
    for (const Time end = world_.now() + plan_.calm_time;
         violation.empty() && !cluster_.checker().violation() && world_.now() < end;) {
      history_.run_for(minutes(20));
      violation = cluster_.leader() == nullptr ? "nobody leads" : checker_.check(right_time());
    }
    users_.remove();
    if (violation.empty()) violation = end_of_runs();
    return history_.result(options_.seed, violation, users_.operations(), coverage_);
  }

 private:
  TaskClusterOptions cluster_options() {
    TaskClusterOptions options;
    options.masters = plan_.masters;
    options.resources = Resources::parse("cpus:64;mem:64000").value();
    options.pace = schedule_pace;
    options.logger = logs_.loggers();
    options.plan = [seed = options_.seed](const TaskKey& key, const Bytes&, std::uint32_t) {
      return any_run(seed, key);
    };
    options.on_entry = [this](Position at, const std::vector<ClusterEvent>& events,
                              const ClusterState& state) {
      checker_.on_entry(at, events, state, right_time());
    };
    return options;
  }

  WallTime right_time() const {
    return plan_.begins + std::chrono::floor<WallTime::duration>(world_.now().time_since_epoch());
  }
  template <class Machine>
  void set_clock(Machine& machine, Duration error) {
    machine.process.wall_offset = plan_.begins.time_since_epoch() - machine.process.offset + error;
    if (machine.is_up) machine.host->set_wall_offset(machine.process.wall_offset);
  }
  Duration any_clock_error() {
    constexpr Duration errors[] = {Duration{}, seconds(30), minutes(50), hours(24)};
    const Duration most = errors[world_.random().below(std::size(errors))];
    return between(world_.random(), -most, most);
  }

  void begin_faults() {
    faults_.begin();
    times_.begin();
    times_.repeat(plan_.crash_when_due, [this] { crash_when_due(); });
    times_.repeat(plan_.clock, [this] {
      coverage_.count("a wall clock jumped");
      set_clock(cluster_.masters()[world_.random().below(plan_.masters)], any_clock_error());
    });
    times_.repeat(minutes(45), [this] { network_.heal(); });
    times_.repeat(plan_.night, [this] {
      faults_.switch_masters_off(between(world_.random(), hours(2), hours(10)));
    });
  }

  // Kills the leader shortly before or while the next run is committed.
  void crash_when_due() {
    const SimMaster* leader = cluster_.leader();
    if (leader == nullptr) return;
    const WallTime now = leader->host->wall_now();
    const auto due = users_.next_due(leader->registry->state(), now);
    if (!due) return;
    world_.after(*due - now + between(world_.random(), Duration{}, milliseconds(6)), [this] {
      if (!times_.is_on()) return;
      coverage_.count("a leader died when a run was due");
      faults_.crash_leader();
    });
  }

  // Returns what still goes on a long time after the schedules were removed.
  std::string end_of_runs() {
    for (const Time limit = world_.now() + runs_max;;) {
      const std::string problem = open_job();
      if (problem.empty() || cluster_.checker().violation()) return "";
      if (world_.now() >= limit) return problem + ", although the schedules were removed long ago";
      history_.run_for(minutes(10));
    }
  }
  std::string open_job() {
    const SimMaster* leader = cluster_.leader();
    if (leader == nullptr) return "nobody leads";
    for (const auto& [id, job] : leader->registry->state().jobs()) {
      if (!is_terminal(job.state)) return "run " + id.value() + " goes on";
    }
    return cluster_.unsettled();
  }

  const LogRunOptions options_;
  const ScheduleRunPlan plan_;
  World world_;
  Network network_{world_};
  ProcessLogs logs_;
  Coverage coverage_;
  TaskCluster cluster_;
  ScheduleChecker checker_;
  ScheduleUsers users_;
  TaskFaults faults_;
  FaultTimes times_{world_};
  ClusterHistory history_{world_, network_, cluster_, faults_};
};

}  // namespace

LogRunResult run_schedules(const LogRunOptions& options) { return ScheduleRun(options).run(); }

}  // namespace cluster::sim
