// The commands that change a batch after its submission, since format 12 of the state.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "cluster/fields.hpp"
#include "cluster/job_spec.hpp"
#include "cluster/types.hpp"

namespace cluster {

struct ChosenTasks {
  std::uint32_t stage = 0;
  std::uint32_t first = 0;
  std::uint32_t count = 0;
  CLUSTER_FIELDS(stage, first, count)
  friend bool operator==(const ChosenTasks&, const ChosenTasks&) = default;
};

// Like `RetryJob`, with a choice of tasks and a corrected spec.
struct RerunJob {
  JobId job;
  std::string stage{};  // Its chosen tasks run again even if they have succeeded.
  // Only these tasks and the stages after them run. They are sorted and disjoint. Empty: all.
  std::vector<ChosenTasks> chosen{};
  std::optional<JobSpec> spec{};  // It has the same stages, roles and numbers of tasks.
  WallTime at{};
  CLUSTER_FIELDS(job, stage, chosen, spec, at)
};

// Changes which tasks of an active batch may start. Running tasks continue.
struct PaceJob {
  enum class Action : std::uint8_t { hold = 0, resume = 1, throttle = 2 };

  JobId job;
  Action action = Action::hold;
  std::string stage{};  // The stage to throttle. Empty: all but gangs.
  std::uint32_t running_max = 0;
  CLUSTER_FIELDS(job, action, stage, running_max)
  friend bool operator==(const PaceJob&, const PaceJob&) = default;
};
constexpr PaceJob::Action last_value(PaceJob::Action) { return PaceJob::Action::throttle; }

// A running task has these digests for the names of its images. The first report pins them for its
// batch, and a task with other ones starts again. Since format 13.
struct ReportImages {
  TaskId task;
  std::map<std::string, std::string> images{};
  CLUSTER_FIELDS(task, images)
};

struct DownloadedStage {
  std::uint32_t stage = 0;
  WallTime ended_at{};  // Tells which run of the stage has made the outputs.
  CLUSTER_FIELDS(stage, ended_at)
  friend bool operator==(const DownloadedStage&, const DownloadedStage&) = default;
};

// A user has a complete copy of the outputs of these stages, so that they need not keep the machine
// of a pool. Since format 13.
struct NoteDownload {
  JobId job;
  std::vector<DownloadedStage> stages{};
  CLUSTER_FIELDS(job, stages)
  friend bool operator==(const NoteDownload&, const NoteDownload&) = default;
};

}  // namespace cluster
