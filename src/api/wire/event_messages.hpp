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
  bool show_values = false;
  CLUSTER_FIELDS(service, from, to, show_values)
  friend bool operator==(const GetVersionDiff&, const GetVersionDiff&) = default;
};

inline RequestDescriptor descriptor_of(const GetEventHistory&) {
  constexpr const char* event_filters = "since until service job agent kind severity limit after";
  static constexpr MethodRoute routes[] = {
      {.http = "GET events/history",
       .call = "event_history",
       .summary = "List past deployments, failures and elections",
       .options = event_filters,
       .takes_project = true},
      {.http = "GET events/watch",
       .call = "watch_event_history",
       .summary = "Follow the event history",
       .options = event_filters,
       .takes_project = true}};
  return {.effect = only_reads(),
          .is_json = true,
          .permission = for_some(Right::view, "list events"),
          .routes = {"Monitoring", routes}};
}

inline RequestDescriptor descriptor_of(const GetVersionDiff&) {
  static constexpr MethodRoute routes[] = {{.http = "GET services/{name}/diff",
                                            .call = "diff_versions",
                                            .summary = "Compare two versions of a service",
                                            .options = "from to show_values"}};
  return {.effect = only_reads(),
          .is_json = true,
          .permission = for_some(Right::view, "see services"),
          .routes = {"Services", routes}};
}

// These messages, and the union members of `AdminMessage` that encode them.
using EventRequests =
    NamedTypes<Named<"getEventHistory", GetEventHistory>, Named<"getVersionDiff", GetVersionDiff>>;
using EventAnswers =
    NamedTypes<JsonAnswer<"eventHistory", EventHistory>, JsonAnswer<"versionDiff", VersionDiff>>;
template <In<EventRequests, EventAnswers> T>
inline constexpr bool is_admin_body<T> = true;

}  // namespace cluster::wire
