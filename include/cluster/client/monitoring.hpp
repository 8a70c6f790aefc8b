// The health of a whole cluster: its summary, metrics, events and diagnosis, for `Client`.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/client/agent_parts.hpp"
#include "cluster/client/masters.hpp"
#include "cluster/client/remedies.hpp"
#include "cluster/events.hpp"
#include "cluster/fields.hpp"
#include "cluster/metrics.hpp"
#include "cluster/resources.hpp"
#include "cluster/result.hpp"
#include "cluster/types.hpp"

namespace cluster {

// The counts cover what the caller may see.
struct ClusterStatus {
  MasterInfo leader{};
  std::uint32_t masters = 0;
  std::uint32_t masters_up = 0;
  // The numbers of agents that are "registered", "disconnected" and "unreachable".
  std::map<std::string, std::uint64_t> agents{};
  Resources total{};                             // Unreachable agents do not count.
  Resources used{};                              // Tasks have reserved this.
  std::map<std::string, std::uint64_t> tasks{};  // By state, or "waiting".
  std::map<std::string, std::uint64_t> jobs{};   // By state.
  ResourceUtilization utilization{};
  // Names the masters, and the first ten agents, with a disk that hangs or has failed.
  std::vector<std::string> disk_problems{};
  CLUSTER_FIELDS(leader, masters, masters_up, agents, total, used, tasks, jobs, utilization,
                 disk_problems)
  friend bool operator==(const ClusterStatus&, const ClusterStatus&) = default;
};

struct ClusterStatusOptions {
  // How long to wait for a leader. Default: `ClientOptions::timeout`.
  std::optional<Duration> leader_timeout{};
  CLUSTER_FIELDS(leader_timeout)
};

struct ProcessMetrics {
  std::string process{};  // "master-1", or "agent-" and its id.
  std::vector<Metric> metrics{};
  CLUSTER_FIELDS(process, metrics)
  friend bool operator==(const ProcessMetrics&, const ProcessMetrics&) = default;
};

struct ClusterMetrics {
  std::vector<ProcessMetrics> processes{};
  std::vector<std::string> warnings{};  // Says which processes are missing, and why.
  CLUSTER_FIELDS(processes, warnings)
  friend bool operator==(const ClusterMetrics&, const ClusterMetrics&) = default;
};

// Adds the label `process` to each metric and groups the families, for `to_prometheus`.
Metrics merge_metrics(const std::vector<ProcessMetrics>&);

struct EventOptions {
  // The `cursor` of an earlier batch, or "now" for later changes only. Default: all rows first.
  std::string cursor{};
  bool follow = true;  // False: the stream ends when it has reached the present state.
  CLUSTER_FIELDS(cursor, follow)
};

// Findings should be handled in this order.
enum class FindingSeverity : std::uint8_t {
  stopped = 0,  // The cluster cannot commit changes.
  broken = 1,   // A part of it does not work.
  soon = 2,     // It works, but needs attention.
  advice = 3,   // Nothing needs to be done.
};
template <>
struct Words<FindingSeverity> {
  static constexpr std::array<std::string_view, 4> all{"stopped", "broken", "soon", "advice"};
};

struct Finding {
  FindingSeverity severity = FindingSeverity::advice;
  std::string what{};
  std::vector<std::string> todo{};  // The steps to take, in order.
  // These are alternatives, those without a loss first. Carry out one that is possible, and
  // diagnose again. Findings about workloads and permissions may have none.
  std::vector<Remedy> remedies{};
  CLUSTER_FIELDS(severity, what, todo, remedies)
  friend bool operator==(const Finding&, const Finding&) = default;
};

struct DiagnoseOptions {
  // Also inspects these directories of nodes on this machine, running or not.
  std::vector<std::string> directories{};
  CLUSTER_FIELDS(directories)
};

// Like `MonitoringApi::diagnose`, for a program that has no client; `connect_error` may say why. It
// blocks while it reads the directories.
std::vector<Finding> diagnose_directories(const std::vector<std::string>& directories,
                                          std::optional<Error> connect_error = {});

}  // namespace cluster
