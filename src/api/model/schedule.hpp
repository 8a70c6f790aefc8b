// A schedule runs a batch again and again. Each run is a job whose id is the schedule's name and
// the run's nominal time: "report.20260131T020000Z".
//
// The state stores a schedule as a document (`DocumentRecord`) that only
// src/master/controllers/schedules understands.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "api/model/document_kind.hpp"
#include "cluster/fields.hpp"
#include "cluster/job_spec.hpp"
#include "cluster/result.hpp"
#include "cluster/types.hpp"

namespace cluster {

// Says which runs of another schedule are dealt with by one that follows it. All times are nominal.
struct FollowedSchedule {
  std::string name{};
  // The latest runs that have succeeded, the earliest first. Each counts once.
  std::vector<WallTime> seen{};
  // The latest run that has succeeded since the follower was due; 0: there is none yet.
  WallTime ready{};
  CLUSTER_FIELDS(name, seen, ready)
  friend bool operator==(const FollowedSchedule&, const FollowedSchedule&) = default;
};

struct ScheduleRecord {
  std::string name{};
  ScheduleSettings settings{};
  // The batch that each run is a copy of, as Base64 of its encoded spec (api/wire/spec_codec.hpp).
  std::string job{};
  WallTime changed_at{};  // By an operator.
  std::string changed_by{};
  bool is_paused = false;
  // All nominal times up to this one are dealt with: they had a run, wait for it, or get none.
  WallTime last{};
  std::vector<WallTime> waiting{};  // Nominal times whose runs are still to begin.
  // The ids of the jobs that may still go on, and of the latest one.
  std::vector<std::string> runs{};
  std::string message{};  // The latest time that got no run, and why.
  // The schedules that this one follows, if it has no times of its own.
  std::vector<FollowedSchedule> followed{};
  // Texts that the cluster only stores, such as the form in which another API defined the batch.
  std::map<std::string, std::string> notes{};
  // These three are set from format 12 on. Read them through `schedules::health_of`, which also
  // considers the runs that have ended since.
  std::uint64_t skipped = 0;  // Times in a row that got no run.
  WallTime skipped_at{};
  WallTime succeeded_at{};
  // Fields that only newer versions know. Masters of this version run no such schedule.
  std::map<std::string, std::string> newer{};
  // `newer` is missing on purpose: its entries stand beside the others.
  CLUSTER_FIELDS(name, settings, job, changed_at, changed_by, is_paused | named("paused"), last,
                 waiting, runs, message, followed, notes, skipped, skipped_at, succeeded_at)
  friend bool operator==(const ScheduleRecord&, const ScheduleRecord&) = default;
};

// The keys of `ScheduleSettings`, sorted.
const std::vector<std::string>& schedule_setting_names();

// Conversions to and from JSON. Errors begin with the place: "missed: ...".
std::string to_json(const ScheduleSettings&);
Result<ScheduleSettings> parse_schedule_settings(std::string_view json);
// For documents. What this version does not understand is kept in `newer`.
std::string to_json(const ScheduleRecord&);
Result<ScheduleRecord> parse_schedule_record(std::string_view json);

// The name of the document that stores a schedule.
std::string document_of_schedule(std::string_view schedule);
// Returns the schedule that a document stores; none if it stores something else.
std::optional<std::string> schedule_of_document(std::string_view document);

namespace documents {
inline constexpr DocumentKind<ScheduleRecord> schedules{
    .prefix = "schedule/", .decode = parse_schedule_record, .encode = to_json};
}  // namespace documents

}  // namespace cluster
