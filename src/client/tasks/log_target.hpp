// Finds out what a name in `TaskApi::logs` stands for, and asks the masters for its tasks.
#pragma once

#include <cstdint>
#include <set>
#include <string>

#include "client/call.hpp"
#include "client/tasks/log_reader.hpp"

namespace cluster::calls {

// It must outlive its operations.
class LogTarget {
 public:
  LogTarget(std::string name, std::string stage)
      : name_(std::move(name)), stage_(std::move(stage)) {}

  Op<void> resolve(Call);
  // Returns the resolved job, service or schedule; empty for a task.
  std::string job_name() const {
    // The name of a removed service or schedule resolves to the latest of its jobs.
    const bool is_one_job = kind_ == Kind::job && !job_.value().starts_with(name_ + ".");
    return kind_ == Kind::task ? "" : is_one_job ? job_.value() : name_;
  }
  // Yields the present tasks. From the second call on, it first waits a while for changes.
  Op<LogTasks> next_tasks(Call);

 private:
  enum class Kind : std::uint8_t { task, job, service, schedule };

  Op<void> resolve_job_name(Call);
  Op<LogTasks> tasks_of_job(Call);
  Op<LogTasks> tasks_of_service(Call);

  const std::string name_;
  const std::string stage_;
  Kind kind_ = Kind::task;  // A schedule becomes a job with its first run.
  TaskKey task_;
  JobId job_;
  std::uint64_t revision_ = 0;       // That of the job or service.
  std::set<std::string> idle_jobs_;  // Earlier versions of the service that have no tasks left.
  Duration pause_{};                 // Before the next request.
};

}  // namespace cluster::calls
