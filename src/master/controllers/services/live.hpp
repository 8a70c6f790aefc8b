// The engine's knowledge of a service beyond its record.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "api/admin/moves/move_machine.hpp"
#include "master/controllers/services/balance.hpp"
#include "master/service_rules/changes.hpp"
#include "master/service_rules/instances.hpp"

namespace cluster::services {

// How far the present step of a move is. Another leader repeats the step.
struct LiveMove {
  std::uint64_t number = 0;
  MoveStep step = MoveStep::copying;
  bool has_target = false;  // The other agent was found to suit the instance.
  admin::MoveMachine machine{};
};

// Another leader's engine can do without.
struct LiveService {
  std::string key;      // In the queue, where it is held during a proposal.
  Time interval_end{};  // Reports of tasks cause no examination before, except the last awaited.
  // How many instances had not followed the last command at the last examination, and have not
  // reported since.
  std::uint32_t awaited = 0;
  // The record as of the last examination. Empty: this version cannot manage it.
  TypedDocument<ServiceRecord> stored;
  std::uint64_t revision = 0;  // The revision of the document that was read last.
  std::size_t size = 0;        // The size of that document.

  // Since when the instances of each version are ready, by index.
  struct Readiness {
    std::uint32_t attempt = 0;
    Time since = time_never;
    // The instance as it was examined last; none if it had to leave, or if anything has happened to
    // its task or agent since.
    std::optional<Instance> unchanged{};
    Time proven_at = time_never;  // A doubtful instance becomes ready then.
    bool is_silent = false;       // Its agent is not connected.
  };
  std::map<std::uint32_t, std::vector<Readiness>> readiness;
  // As of the last examination.
  std::vector<wire::VersionCount> counts;
  // A version, and the `image_volumes_text` with which an agent has refused one of its tasks.
  std::pair<std::uint32_t, std::string> missing_volumes;
  std::uint32_t desired = 0;    // For metrics: without the extra instances of a deployment.
  std::uint32_t instances = 0;  // Includes those that are being stopped.
  bool is_healthy = false;      // Enough of them were ready.
  bool follows_agents = false;
  bool moves_with_set = false;  // An instance has yet to leave an agent with a `VolumeSet`.
  Time supersede_at{};          // Stale copies are not told again before.

  // The progress of the current step of a deployment.
  struct Progress {
    WallTime step{};  // `state_since` of the deployment.
    std::uint32_t ready = 0;
    Time at{};  // When the last instance became ready.
  };
  std::optional<Progress> progress;

  struct Approval {
    std::uint32_t version = 0;
    std::uint32_t batch = 0;
    Time ask_again{};
    std::optional<int> status;  // The response's status.
    std::string problem;
  };
  std::optional<Approval> approval;

  // When to look for better places; never: nothing has changed since the last time.
  Time balance_at = time_never;
  Duration balance_pause{};                // After moves that did not help.
  std::map<std::uint32_t, AgentId> moves;  // Instances that leave these agents.
  Time moves_end{};
  std::optional<Unevenness> unevenness;  // Before the last moves; none: there were none.

  // The agents with volumes of wanted instances that are away, and since when.
  std::map<AgentId, Time> away;

  std::map<std::uint32_t, LiveMove> volume_moves;  // By instance.
  Time drain_move_at{};                            // A drain begins no move before.
  Duration drain_pause{};                          // After the last move that has failed.
  std::set<AgentId> failed_targets;                // A drain tries all other agents first.
};

}  // namespace cluster::services
