// The rows of the event history (docs/applications/events.md). They exist since format 10 of the
// state.
#pragma once

#include <cstdint>
#include <string>

#include "cluster/fields.hpp"
#include "cluster/types.hpp"

namespace cluster {

// One occurrence of an event. `RecordedEvent` describes most of the fields.
struct EventFacts {
  WallTime at{};
  std::string kind{};
  std::string reason{};
  std::string message{};
  std::string actor{};
  std::string role{};  // Decides who may see the event, also after its job was removed.
  std::string service{};
  std::uint32_t version = 0;
  std::string job{};
  std::string job_name{};
  std::string framework{};
  std::string task{};
  std::string agent{};
  std::string hostname{};

  CLUSTER_FIELDS(at, kind, reason, message, actor, role, service, version, job, job_name, framework,
                 task, agent, hostname)
  friend bool operator==(const EventFacts&, const EventFacts&) = default;
};

struct EventRecord {
  std::string key{};  // See `registry::event_key`.
  EventFacts first{};
  std::uint64_t position = 0;  // The log entry of the first occurrence.
  std::uint32_t index = 0;     // Orders the events of one entry.
  std::uint64_t count = 1;
  WallTime last_at{};
  std::string last_task{};
  std::uint64_t revision = 0;  // The log entry of the latest occurrence.

  CLUSTER_FIELDS(key, first, position, index, count, last_at, last_task, revision)
  friend bool operator==(const EventRecord&, const EventRecord&) = default;
};

// Says why a task is being killed.
struct StopCause {
  std::string reason{};   // "replaced"
  std::string message{};  // "replaced by version 3"
  std::string actor{};
  bool is_event = false;  // False if another event explains it, such as a deployment.

  CLUSTER_FIELDS(reason, message, actor, is_event)
  friend bool operator==(const StopCause&, const StopCause&) = default;
};

}  // namespace cluster
