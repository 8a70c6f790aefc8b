// The interface for running tasks. The agent decides, and a launcher performs: with real processes
// in production, without any in simulation.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "agentlib/model.hpp"
#include "api/wire/job_file_messages.hpp"

namespace cluster::wire {
struct ResolveImage;
}

namespace cluster::agentlib {

// Called on the node thread, never inside a call of the launcher.
class LaunchObserver {
 public:
  virtual ~LaunchObserver() = default;
  virtual void on_task_started(const TaskKey&) = 0;
  // Lists the task's extra ports (base/task/extra_ports.hpp). Called before `on_task_started`.
  virtual void on_task_ports(const TaskKey&, const std::string& /*ports*/) {}
  // Gives the check of `TaskSettings::image_check`. Called before `on_task_started`.
  virtual void on_image_check(const TaskKey&, const HealthCheck&) {}
  // Gives the encoded `TaskDigests` of a job's task with images. Called before `on_task_started`.
  virtual void on_task_images(const TaskKey&, const std::string& /*digests*/) {}
  // Says what a task that has not started waits for: "pulling alpine:3, 40 of 61 MB". Called at
  // most every few seconds for each task.
  virtual void on_task_progress(const TaskKey&, const std::string& /*message*/) {}
  // Says where the time of a launch went. Called before `on_task_started`, or before
  // `on_task_ended` of a task that could not start.
  virtual void on_task_stages(const TaskKey&, const std::vector<wire::TaskSpan>&) {}
  // The kernel has killed `count` more processes of the task for lack of memory. Called within a
  // few seconds and before `on_task_ended`, unless such a kill is the reason of that end.
  virtual void on_oom_kills(const TaskKey&, std::uint32_t /*count*/) {}
  // Called once per task, after everything that the task had started is dead.
  virtual void on_task_ended(const TaskKey&, const TaskEnd&) = 0;
  // Receives all problems that prevent or impede running tasks; called at each change.
  virtual void on_problems(const std::vector<AgentProblem>&) {}
};

// Node thread only. Calls return immediately and are performed in order for each task; unknown keys
// are ignored.
class Launcher {
 public:
  virtual ~Launcher() = default;

  // Must be called first, with the tasks that an earlier agent left. A task that has not ended is
  // found again, launched if that never happened (and no kill was requested), or reported as ended.
  // Everything that belongs to no task in the list is removed. Calling it again restarts with the
  // new list, and reports problems again. What happened before is then not reported any more: a
  // failed launch, for example, is tried once more.
  virtual void start(LaunchObserver&, const std::vector<TaskRow>& known) = 0;

  // Keeps the values of a task's secrets in memory until `forget`. Call it before `launch`. A task
  // whose values are missing ends with the reason "no_secret".
  virtual void give_secrets(const TaskKey&, const std::vector<wire::TaskSecret>&) {}

  // With `ends_with_agent` the task is destroyed once the launcher is gone, for whatever reason.
  virtual void launch(const TaskKey&, const Bytes& spec, bool ends_with_agent = false) = 0;
  // Launches a task again in the same sandbox after it has ended, for the `restarts`th time. Its
  // environment has CLUSTER_RESTARTS=<restarts>.
  virtual void restart(const TaskKey&, const Bytes& spec, bool ends_with_agent,
                       std::uint32_t restarts) = 0;
  // Asks the task to end: SIGTERM to its process group.
  virtual void terminate(const TaskKey&) = 0;
  // Kills everything that belongs to the task: SIGKILL.
  virtual void destroy(const TaskKey&) = 0;
  // Kills the processes of a task even if a disk hangs. Its end is reported when the disk works.
  virtual void destroy_without_disk(const TaskKey&) {}
  // Kills a sidecar of a task, which its supervisor then starts again.
  virtual void restart_container(const TaskKey&, const std::string& /*name*/) {}
  // Sets the limits of a running executor to its own resources and `for_tasks`: what its tasks
  // start counts for the executor.
  virtual void set_limits(const TaskKey&, const Bytes& /*spec*/, const Resources& /*for_tasks*/) {}
  // Call it once the task's end is recorded where it is needed: frees what the launcher keeps for
  // it.
  virtual void forget(const TaskKey&) = 0;
  // Stops holding the files of these tasks of jobs. A launcher that holds files then names the next
  // of them, on the node thread and never inside this call.
  using OnHeldFiles = std::function<void(const wire::JobFilesQuery&)>;
  virtual void release_files(const std::vector<TaskId>&, const OnHeldFiles&) {}

  // Calls `done` on the node thread, perhaps inside this call.
  using OnDigest = std::function<void(Result<std::string>)>;
  virtual void resolve_image(const wire::ResolveImage&, OnDigest done) {
    done(Error{Errc::unsupported, "the agent's launcher knows no digests of images"});
  }

  // Begins the copy, or says how it has ended.
  virtual Result<wire::FetchedJobFiles> fetch_job_files(const wire::FetchJobFiles&) {
    return Error{Errc::unsupported, "the agent's launcher keeps no files of jobs"};
  }

  // Returns "cgroup v1 (cpu, memory)", or "none: " and the reason.
  virtual std::string isolation() const = 0;
};

}  // namespace cluster::agentlib
