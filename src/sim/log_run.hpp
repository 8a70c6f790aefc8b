// One simulated history of a log, generated from a seed: a cluster of one, three or five members
// under load with a plan of faults, and then a quiet period in which everything must recover. What
// the clients saw must be linearizable.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/logger.hpp"
#include "sim/coverage.hpp"

namespace cluster::sim {

// The users of the members' log.
enum class WorkloadKind : std::uint8_t {
  log,   // Registers implemented directly on a log, with truncations or snapshots.
  keys,  // The registry with all its features.
  // A whole cluster: masters, agents and frameworks with their tasks. Its results count ends of
  // tasks as appends.
  tasks,
  services,      // Masters and agents with services that operators change.
  schedules,     // Masters and agents with schedules, for some days.
  volumes,       // Masters and agents with an ordered service, whose volumes move.
  applications,  // Services with restart policies and image volumes.
  proposals,     // Members and clients that propose commands, with states in memory or on disk.
  combined,      // Services, batches, evacuations, a pool and the CA in one cluster.
};

// Histories from this seed on may have more kinds of faults: wall clocks that are wrong and jump,
// snapshots during which the disk fails, members that return with a directory that another one has
// replaced, upgrades, and agents that are unreachable while their frameworks fail over. So the
// stored seeds keep their histories.
inline constexpr std::uint64_t harder_seeds = 2'000'000'000;

struct LogRunOptions {
  std::uint64_t seed = 1;
  WorkloadKind workload = WorkloadKind::log;
  LogSink* log_sink = nullptr;  // Receives the log lines of every member; nullptr: none.
  LogLevel log_level = LogLevel::info;
  // Faults of the members' disks that violate the contract; they test that the checker notices.
  bool forget_promises = false;  // Promises are lost at a restart.
  bool lose_last_group = false;  // A crash also loses the last group that was reported as durable.
};

struct LogRunResult {
  std::uint64_t seed = 0;
  std::string violation;  // Empty if every invariant held.
  std::uint64_t steps = 0;
  std::uint64_t messages = 0;
  std::uint64_t acknowledged = 0;
  std::uint64_t chosen = 0;
  std::uint64_t crashes = 0;
  std::uint64_t terms = 0;
  std::uint64_t operations = 0;    // Operations in the clients' histories.
  std::uint64_t milliseconds = 0;  // Simulated time.
  // A hash of the whole history; the same seed gives the same value.
  std::uint64_t fingerprint = 0;
  Coverage coverage;
};

LogRunResult run_log(const LogRunOptions&);

inline constexpr WorkloadKind all_workloads[] = {
    WorkloadKind::log,          WorkloadKind::keys,      WorkloadKind::tasks,
    WorkloadKind::services,     WorkloadKind::schedules, WorkloadKind::volumes,
    WorkloadKind::applications, WorkloadKind::proposals, WorkloadKind::combined};

// Returns "log", "keys", "tasks", "services" and so on, and the workload with such a name.
std::string_view to_string(WorkloadKind);
std::optional<WorkloadKind> parse_workload(std::string_view name);

// The sum of many runs. Totals of several processes can be added.
struct LogRunTotals {
  Coverage numbers;  // "seeds", "failed", "steps" ...
  Coverage paths;

  void add(const LogRunResult&);
  void add(const LogRunTotals&);
  std::uint64_t failed() const { return numbers.of("failed"); }
  // Returns a readable summary: a line of numbers, then a line for each path that was taken, and
  // for each that the workload should take and did not.
  std::vector<std::string> lines(WorkloadKind) const;
};

// Returns what failed and the command that repeats it.
std::string failure_text(std::uint64_t seed, WorkloadKind, const std::string& violation);

// Runs the seeds first, first + step ... up to `last`. Prints a line with the command that replays
// it for each seed that fails, and a line every thousand seeds.
LogRunTotals run_log_seeds(std::uint64_t first, std::uint64_t last, std::uint64_t step,
                           const LogRunOptions&, void (*print)(const std::string& line));

}  // namespace cluster::sim
