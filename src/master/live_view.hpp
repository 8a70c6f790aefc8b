// The leader's knowledge beyond the replicated state. Queries read a view of it on another thread.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "api/model/records.hpp"
#include "api/wire/agent_problem.hpp"
#include "api/wire/load_report.hpp"
#include "base/task/task_needs.hpp"
#include "cluster/client/certificate_expiry.hpp"
#include "cluster/client/roles.hpp"
#include "master/state/table.hpp"
#include "master/volume_reports.hpp"

namespace cluster::jobs {
struct HeldRooms;
}  // namespace cluster::jobs

namespace cluster::master {

// A task from the proposal of its launch to its committed end. A living task of the state that is
// not listed has no reports in this term.
struct LivingTask {
  TaskKey key;
  AgentId agent;
  bool committed = false;
  Shared<Resources> resources;  // Set until the launch is committed.
  bool kill_wanted = false;     // A kill was requested during the launch.
  bool kill_proposed = false;
  bool end_proposed = false;
  std::uint64_t end_sequence = 0;    // Acknowledged to the agent once the end is committed.
  std::optional<TaskStatus> latest;  // The agent's latest report.
  std::vector<TaskDetails::Step> steps;
};

struct KeyOfLivingTask {
  const TaskKey& operator()(const LivingTask& task) const { return task.key; }
};
using LivingTasks = Table<LivingTask, KeyOfLivingTask>;

// An agent last reported this about its own process.
struct AgentProcess {
  std::string version{};
  std::optional<CertificateExpiry> certificate{};
  std::int64_t clock_offset_seconds = 0;
};

struct AgentUtilization {
  Shared<wire::LoadReport> report{};
  Resources reclaimed{};  // See `Allocator::reclaimed`.

  ResourceUtilization shown() const { return {report->measured, report->idle, reclaimed}; }
};

struct LiveView {
  WallTime at{};                        // When the view was taken.
  std::vector<AgentId> agents;          // Those that are connected, sorted.
  std::vector<FrameworkId> frameworks;  // Those that are subscribed, sorted.
  std::map<AgentId, std::vector<wire::AgentProblem>> problems;    // Only agents that have some.
  std::map<AgentId, Shared<std::vector<AgentFeature>>> features;  // Has only connected agents.
  LivingTasks::View tasks;
  VolumeReports::ByAgent volumes{};
  std::map<AgentId, AgentProcess> processes{};
  std::map<std::string, StoredData> stored{};         // It has the roles with a limit for disk.
  std::map<AgentId, AgentUtilization> utilization{};  // Has only agents that have reported it.
  std::map<AgentId, Duration> fence_waits{};      // `AgentFence::wait` of the agents with fencing.
  std::shared_ptr<const jobs::HeldRooms> held{};  // The job scheduler's ledger; may be null.
};

}  // namespace cluster::master
