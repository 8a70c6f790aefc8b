// Queries about the past, on the admin lane: events, and the differences between versions of a
// service. They are encoded as JSON, like those of service_messages.hpp.
#pragma once

#include <cstdint>
#include <string>

#include "api/wire/admin_body.hpp"
#include "cluster/client/event_history.hpp"
#include "cluster/client/plans.hpp"
#include "cluster/fields.hpp"

namespace cluster::wire {

// The response is EventHistory.
struct GetEventHistory {
  EventHistoryOptions filter{};
  std::string project{};  // Empty: all projects, and the events of agents and masters.
  CLUSTER_FIELDS(filter, project)
  friend bool operator==(const GetEventHistory&, const GetEventHistory&) = default;
};

// The response is VersionDiff.
struct GetVersionDiff {
  std::string service{};
  std::uint32_t from = 0;
  std::uint32_t to = 0;
  CLUSTER_FIELDS(service, from, to)
  friend bool operator==(const GetVersionDiff&, const GetVersionDiff&) = default;
};

// These messages, and the union members of `AdminMessage` that encode them.
using EventRequests = NamedTypes<ReadOnly<"getEventHistory", GetEventHistory>,
                                 ReadOnly<"getVersionDiff", GetVersionDiff>>;
using EventAnswers =
    NamedTypes<Named<"eventHistory", EventHistory>, Named<"versionDiff", VersionDiff>>;
template <In<EventRequests, EventAnswers> T>
inline constexpr bool is_admin_body<T> = true;

}  // namespace cluster::wire
