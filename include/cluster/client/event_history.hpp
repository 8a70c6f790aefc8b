// The history of deployments, failures, agents and elections, for `MonitoringApi::event_history`.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/fields.hpp"
#include "cluster/types.hpp"

namespace cluster {

enum class EventSeverity : std::uint8_t {
  info = 0,
  warning = 1,  // Work was interrupted, or may be soon.
  error = 2,    // Something has failed.
};
template <>
struct Words<EventSeverity> {
  static constexpr std::array<std::string_view, 3> all{"info", "warning", "error"};
};

// An event with its repeats. The texts describe the first occurrence, and are empty where they do
// not apply.
struct RecordedEvent {
  std::string id{};  // It stays the same when the event repeats.
  WallTime at{};
  WallTime last_at{};
  std::uint64_t count = 1;
  std::string kind{};  // "task_failed"; docs/applications/events.md lists them. Later versions may
                       // add kinds.
  EventSeverity severity = EventSeverity::info;
  std::string reason{};  // The cause in one word, as in `TaskInfo`: "memory_limit".
  std::string message{};
  std::string actor{};  // Names the requester, as in the audit trail. Empty: there is none.
  std::string project{};
  std::string service{};
  std::uint32_t version = 0;
  std::string job{};
  std::string framework{};
  std::string task{};
  std::string last_task{};  // The task of the latest repeat.
  std::string agent{};
  std::string hostname{};
  CLUSTER_FIELDS(id, at, last_at, count, kind, severity, reason, message, actor, project, service,
                 version, job, framework, task, last_task, agent, hostname)
  friend bool operator==(const RecordedEvent&, const RecordedEvent&) = default;
};

struct EventHistoryOptions {
  std::optional<WallTime> since{};  // Only events that occurred or repeated at this time or later.
  std::optional<WallTime> until{};  // Only events that first occurred before this time.
  std::string service{};
  std::string job{};    // The id or name of a job, or a schedule.
  std::string agent{};  // Its id, host name or HOST:PORT.
  std::string kind{};   // A kind, or the first word of several: "deployment".
  EventSeverity severity = EventSeverity::info;  // Only events that are at least this severe.
  std::uint32_t limit = 1000;                    // Only the latest events that match.
  std::uint64_t after = 0;  // Only events that are new or have repeated since this `position`.
  CLUSTER_FIELDS(since, until, service, job, agent, kind, severity, limit, after)
  friend bool operator==(const EventHistoryOptions&, const EventHistoryOptions&) = default;
};

struct EventHistory {
  std::vector<RecordedEvent> events{};  // Sorted by `at`, the oldest first.
  std::uint64_t omitted = 0;            // This many earlier events match, but exceed the limit.
  std::uint64_t position = 0;           // The position in the masters' log.
  CLUSTER_FIELDS(events, omitted, position)
  friend bool operator==(const EventHistory&, const EventHistory&) = default;
};

}  // namespace cluster
