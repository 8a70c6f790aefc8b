// Requests of operators' tools about schedules (api/model/schedule.hpp), on the admin lane. They
// are encoded as JSON, like those of services. DeployRequest creates a schedule.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "api/model/schedule.hpp"
#include "api/wire/admin_body.hpp"
#include "cluster/fields.hpp"

namespace cluster::wire {

// The response is ScheduleRows.
struct GetSchedules {
  std::string name{};  // Empty: all schedules, without their jobs and notes.
  CLUSTER_FIELDS(name)
  friend bool operator==(const GetSchedules&, const GetSchedules&) = default;
};

enum class ScheduleAction : std::uint8_t {
  pause = 0,
  resume = 1,  // Times that have passed meanwhile get no run.
  run = 2,     // Now, whatever else runs.
  remove = 3,  // Runs that have begun go on.
};
// The response is Done.
struct ChangeScheduleRequest {
  std::string name{};
  ScheduleAction action = ScheduleAction::pause;
  // For `run`, the response is ScheduleRows with only that run.
  bool wants_run = false;
  CLUSTER_FIELDS(name, action, wants_run)
  friend bool operator==(const ChangeScheduleRequest&, const ChangeScheduleRequest&) = default;
};

struct ScheduleRow {
  ScheduleRecord record{};
  WallTime next{};           // The next nominal time; 0: there is none.
  std::string last_state{};  // That of the latest run: "running". Empty: it is not known any more.
  std::vector<WallTime> coming{};  // `next` and those after it, as many as an answer has room for.
  std::uint64_t revision = 0;
  std::string active_run{};  // See `ScheduleInfo` for these two.
  std::string problem{};
  CLUSTER_FIELDS(record | named("schedule"), next, last_state, coming, revision, active_run,
                 problem)
  friend bool operator==(const ScheduleRow&, const ScheduleRow&) = default;
};
struct ScheduleRows {
  std::vector<ScheduleRow> rows{};
  CLUSTER_FIELDS(rows)
  friend bool operator==(const ScheduleRows&, const ScheduleRows&) = default;
};

inline RequestDescriptor descriptor_of(const GetSchedules&) {
  static constexpr MethodRoute routes[] = {
      {.http = "GET schedules/{name}", .call = "schedule", .summary = "Describe a schedule"}};
  return {.effect = only_reads(),
          .is_json = true,
          .permission = for_some(Right::view, "list schedules"),
          .routes = {"Schedules", routes}};
}

inline RequestDescriptor descriptor_of(const ChangeScheduleRequest& request) {
  const auto kind =
      request.action == ScheduleAction::remove ? ProjectEffect::removal : ProjectEffect::update;
  return {.effect = changes_object(request.name, kind),
          .is_json = true,
          .permission = for_object(Right::run),
          .row = {RowTable::documents, document_of_schedule(request.name)}};
}

// These messages, and the union members of `AdminMessage` that encode them.
using ScheduleRequests =
    NamedTypes<Named<"getSchedules", GetSchedules>, Named<"changeSchedule", ChangeScheduleRequest>>;
using ScheduleAnswers = NamedTypes<JsonAnswer<"schedules", ScheduleRows>>;
template <In<ScheduleRequests, ScheduleAnswers> T>
inline constexpr bool is_admin_body<T> = true;

}  // namespace cluster::wire

template <>
struct cluster::Words<cluster::wire::ScheduleAction> {
  static constexpr std::array<std::string_view, 4> all{"pause", "resume", "run", "remove"};
};
