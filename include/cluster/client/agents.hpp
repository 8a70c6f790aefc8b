// Agents and frameworks, as `Client` (cluster/client.hpp) describes them.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/client/agent_parts.hpp"
#include "cluster/client/certificate_expiry.hpp"
#include "cluster/fields.hpp"
#include "cluster/resources.hpp"
#include "cluster/types.hpp"

namespace cluster {

enum class AgentPresence : std::uint8_t {
  registered = 0,
  unreachable = 1,  // It was silent for too long. It may come back.
  gone = 2,         // It was removed permanently.
};
template <>
struct Words<AgentPresence> {
  static constexpr std::array<std::string_view, 3> all{"registered", "unreachable", "gone"};
};

// Operators choose the mode, whether the agent is connected or not.
enum class AgentMode : std::uint8_t {
  active = 0,
  deactivated = 1,  // It gets no new tasks; running tasks continue.
  draining = 2,     // It gets no new tasks; running tasks are being killed.
  drained = 3,      // Its last task has ended.
};
template <>
struct Words<AgentMode> {
  static constexpr std::array<std::string_view, 4> all{"active", "deactivated", "draining",
                                                       "drained"};
};

struct AgentInfo {
  AgentId id{};
  std::string hostname{};
  Endpoint endpoint{};
  AgentPresence state = AgentPresence::registered;
  WallTime since{};           // When it entered this state.
  bool is_connected = false;  // It has a connection to the leader now.
  AgentMode mode = AgentMode::active;
  std::optional<MaintenanceWindow> maintenance{};
  Resources total{};
  Resources used{};         // Tasks have reserved this.
  std::uint32_t tasks = 0;  // Tasks that have not ended.
  std::string isolation{};  // The mechanism that limits tasks, or why nothing does.
  std::map<std::string, std::string> attributes{};
  std::vector<Reservation> reservations{};
  std::vector<AgentProblem> problems{};
  std::vector<AgentFeature> features{};
  std::string version{};  // That of its program. Empty: it has not told this leader.
  std::optional<CertificateExpiry> certificate{};  // None: unknown, or it uses no TLS.
  std::uint64_t revision = 0;  // For `ChangeOptions`. Only equality has a meaning.
  std::string subnet{};        // Its part of the task network: "10.112.7.0/24". Empty: it has none.
  // Operators set these. Placement rules treat them as attributes that override the agent's.
  std::map<std::string, std::string> labels{};
  std::optional<WallTime> drain_deadline{};  // Its drain stops tasks of batches at this time.
  ResourceUtilization utilization{};
  // Without a leader for so long, it stops the tasks that write to volumes. 0: they keep running.
  Duration fence_after{};
  // With `fence_after`: if it stays away, they have certainly stopped after this time. 0: they
  // have.
  Duration fence_wait{};
  std::int64_t clock_offset_seconds = 0;  // Its clock minus the leader's. 0: under 2 s, or unknown.
  CLUSTER_FIELDS(id, hostname, endpoint, state, since, is_connected, mode, maintenance, total, used,
                 tasks, isolation, attributes, reservations, problems, features, version,
                 certificate, revision, subnet, labels, drain_deadline, utilization, fence_after,
                 fence_wait, clock_offset_seconds)
  friend bool operator==(const AgentInfo&, const AgentInfo&) = default;
};

// Says what still depends on an agent, as far as the caller may see it.
struct DrainStatus {
  AgentInfo agent{};
  std::string moving_service{};  // A service whose volumes have yet to leave the agent.
  // Outputs that later tasks have yet to copy: "stage load of job sales-1f0c9a3b and 2 more".
  std::string needed_outputs{};
  bool is_complete = false;  // The machine may be shut down.
  // After `drain_matching`, it says which other volumes have yet to leave the agent, and why.
  std::string moving_volumes{};
  // The volumes whose newest backup the agent has. The drain waits for those that can get another.
  std::vector<std::string> needed_backups{};
  // The outputs and failure logs that would be lost with the agent: "the outputs of job train". A
  // drain moves them, and is incomplete until then, unless `drain_matching` has forced it.
  std::string job_files{};
  std::string job_files_problem{};  // Why they cannot move at present.
  CLUSTER_FIELDS(agent, moving_service, needed_outputs, is_complete, moving_volumes, needed_backups,
                 job_files, job_files_problem)
  friend bool operator==(const DrainStatus&, const DrainStatus&) = default;
};

struct StopAgentOptions {
  bool kill_tasks = false;  // Default: they continue, and the restarted agent recovers them.
  CLUSTER_FIELDS(kill_tasks)
};

struct FrameworkInfo {
  FrameworkId id{};
  std::string name{};
  std::string role{};
  bool is_connected = false;
  bool is_removed = false;
  WallTime since{};  // When it last registered, disconnected or was removed.
  // After being away for this long, it is removed with its tasks. None: never.
  std::optional<Duration> failover_timeout{};
  std::uint32_t tasks = 0;  // Tasks that have not ended.
  Resources used{};
  CLUSTER_FIELDS(id, name, role, is_connected, is_removed, since, failover_timeout, tasks, used)
  friend bool operator==(const FrameworkInfo&, const FrameworkInfo&) = default;
};

}  // namespace cluster
