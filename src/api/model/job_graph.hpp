// The rules by which stages follow stages, and jobs follow jobs (docs/applications/conditions.md).
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "api/model/batch_changes.hpp"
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

// True if the job pins the images with which its first tasks start. The versions of deployed
// services have their digests in the service's document instead.
inline bool pins_first_images(const JobRecord& job) {
  return !job.stages.empty() || (job.has_safe_defaults && job.spec.service.empty());
}

// Splits the `stage` of a retry, which has names with commas between them.
std::vector<std::string> stages_in_list(std::string_view list);

// A retry would keep work that a clean-up or handler may have undone.
struct RetryRisk {
  const StageSpec* cleanup = nullptr;
  std::vector<std::string> stages{};  // A retry that names these repeats all such work.
};
// There is no risk if the retry names a clean-up that has run: that is how its user says that the
// kept work is intact. Neither is there one if the repeated work was to follow the clean-up.
std::optional<RetryRisk> risk_of_retry(const JobRecord&, const std::vector<std::string>& named,
                                       const std::vector<ChosenTasks>&);

// True if the end of this job lets another one begin that comes after it with this condition.
bool meets_condition(const JobRecord& ended, StageCondition);

}  // namespace cluster
