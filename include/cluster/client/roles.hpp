// Roles with their weights, quotas and reserved agents (docs/operations/quotas-and-priorities.md),
// for `Client`.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/fields.hpp"
#include "cluster/resources.hpp"
#include "cluster/result.hpp"
#include "cluster/task_settings.hpp"
#include "cluster/types.hpp"

namespace cluster {

// The agents have measured this much data of a role and the roles within it.
struct StoredData {
  std::uint64_t volume_bytes = 0;  // This includes snapshots.
  std::uint64_t image_bytes = 0;
  std::uint64_t sandbox_bytes = 0;  // This includes logs and writable layers.
  bool is_enforced = false;         // False: an earlier version set the limit, so it stops no task.
  std::uint64_t backup_bytes = 0;   // Scheduled backups on agents. They stop no task.
  // The part of `volume_bytes` that restores and moves have left behind for safety.
  std::uint64_t set_aside_bytes = 0;
  CLUSTER_FIELDS(volume_bytes, image_bytes, sandbox_bytes, is_enforced, backup_bytes,
                 set_aside_bytes)
  friend bool operator==(const StoredData&, const StoredData&) = default;
};

struct RoleInfo {
  std::string name{};
  Scalar weight = Scalar::whole(1);  // Determines its share relative to other roles.
  std::map<std::string, Scalar> guarantee{};
  std::map<std::string, Scalar> limit{};      // 0 is a limit; a resource that is missing has none.
  TaskClass class_max = TaskClass::standard;  // The highest class of its jobs. `standard`: any.
  std::optional<std::uint32_t> priority_max{};  // The highest priority of its jobs. None: any.
  std::uint32_t frameworks = 0;
  std::uint32_t tasks = 0;  // Like `used` and `share`, this includes the roles within it.
  Resources used{};
  std::optional<double> share{};       // Its dominant share, from 0 to 1. None: unknown.
  std::uint64_t revision = 0;          // For `ChangeOptions`. Only equality has a meaning.
  std::optional<StoredData> stored{};  // Only a role with a limit for `disk` has it.
  CLUSTER_FIELDS(name, weight, guarantee, limit, class_max, priority_max, frameworks, tasks, used,
                 share, revision, stored)
  friend bool operator==(const RoleInfo&, const RoleInfo&) = default;
};

struct RoleListOptions {
  std::string role{};  // Only this role and those within it. Default: all.
  CLUSTER_FIELDS(role)
};

// A member without a value leaves that part of the quota as it is.
struct QuotaChange {
  std::optional<std::map<std::string, Scalar>> guarantee{};  // An empty map removes it.
  std::optional<std::map<std::string, Scalar>> limit{};      // An empty map removes it.
  std::optional<TaskClass> class_max{};                      // `standard` allows any class.
  std::optional<std::uint32_t> priority_max{};               // At most 1,000,000.
  bool remove_priority_max = false;
  // True: resources that a non-empty map does not name keep their amounts. False: they lose them.
  bool keep_others = false;
  std::vector<std::string> unlimited{};  // These resources lose their limit. Needs `keep_others`.
  CLUSTER_FIELDS(guarantee, limit, class_max, priority_max, remove_priority_max, keep_others,
                 unlimited)
};

// Asks for whole agents. Either `count` or `resources` is required.
struct AgentReservationSpec {
  std::string role{};
  std::uint32_t count = 0;
  Resources resources{};                            // The agents must have this much in total.
  std::map<std::string, std::string> attributes{};  // Only agents with these are chosen.
  std::optional<WallTime> begins{};                 // Default: now.
  std::optional<WallTime> ends{};                   // Default: when it is removed.
  std::string name{};                               // Default: derived from the role.
  CLUSTER_FIELDS(role, count, resources, attributes, begins, ends, name)
  friend bool operator==(const AgentReservationSpec&, const AgentReservationSpec&) = default;
};

// Parses "2026-01-31 20:00", or returns the first "20:00" or "fri 20:00" that follows `after`. An
// empty time zone means UTC.
Result<WallTime> parse_future_time(const std::string& text, const std::string& time_zone,
                                   WallTime after);

enum class AgentReservationState : std::uint8_t {
  planned = 0,  // Only tasks start on its agents that end in time or can be preempted.
  active = 1,   // The agents run only tasks of the role.
  ended = 2,    // It has no effect, and is listed for a day.
};
template <>
struct Words<AgentReservationState> {
  static constexpr std::array<std::string_view, 3> all{"planned", "active", "ended"};
};

// Whole agents that a role has for itself for a time.
struct AgentReservation {
  std::string name{};
  std::string role{};
  AgentReservationState state = AgentReservationState::planned;
  WallTime begins{};
  std::optional<WallTime> ends{};
  std::uint32_t count = 0;  // The requested number of agents. 0: as many as have `resources`.
  Resources resources{};
  std::map<std::string, std::string> attributes{};
  std::vector<std::string> agents{};  // The ids of the chosen agents, sorted.
  std::string message{};              // Why it has fewer agents than it should.
  WallTime created_at{};
  std::string created_by{};
  CLUSTER_FIELDS(name, role, state, begins, ends, count, resources, attributes, agents, message,
                 created_at, created_by)
  friend bool operator==(const AgentReservation&, const AgentReservation&) = default;
};

}  // namespace cluster
