// The rules by which stages follow stages, and jobs follow jobs (docs/applications/conditions.md).
#pragma once

#include <cstdint>
#include <vector>

#include "api/model/records.hpp"

namespace cluster {

// An interruption of a batch ends the stages of one kind, and those of the kinds before it.
enum class StageKind : std::uint8_t {
  work,     // A failure or the job's time limit ends it.
  handler,  // It has `when = "failed"`, or follows a handler that was not skipped. A stop ends it.
  cleanup,  // It has `when = "ended"`.
};

StageKind kind_by_condition(const StageSpec&);  // Disregards the stages that it follows.
// Returns one for each of `JobRecord::stages`.
std::vector<StageKind> stage_kinds(const JobRecord&);

// True for the stage of `on_failure`, which handles the failure of the whole job.
bool is_failure_hook(const StageSpec&);

// True if the stage has failed by itself, or has ended because of a failure or a time limit.
bool fails_its_job(const StageRecord&);

// Neither the report of a failure nor the clean-up after a stop may depend on a failed machine.
inline bool starts_without_lost_inputs(const JobRecord& job, std::uint32_t stage) {
  return job.is_stopped || job.spec.stages[stage].settings.when == StageCondition::failed;
}

// Returns a clean-up or handler of an ended batch that may have removed what a retry relies on, or
// null. Nothing is at risk if no work has succeeded, or if the rest was to follow that stage.
const StageSpec* cleanup_before_retry(const JobRecord&);

// True if the end of this job lets another one begin that comes after it with this condition.
bool meets_condition(const JobRecord& ended, StageCondition);

}  // namespace cluster
