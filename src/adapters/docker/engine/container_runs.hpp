// Starts and stops the jobs of containers. Each call can be repeated after an interruption.
#pragma once

#include <chrono>
#include <functional>
#include <optional>
#include <string>

#include "adapters/docker/engine/container_store.hpp"

namespace cluster::docker {

inline constexpr std::chrono::seconds placement_time_max{45};  // docker-py gives up after a minute.

// Waits until the job's task runs or has ended. Only the wait for an agent has a time limit, and
// not the pull. `on_progress` gets each new reason for the wait. A failed download is not
// tried again after `retry_time`.
Result<TaskInfo> await_launch(const Scope&, const std::string& job,
                              const std::function<void(const std::string&)>& on_progress = {},
                              Duration retry_time = placement_time_max);
void abandon_job(const Scope&, const std::string& job);  // It works after the client has left.
// `JobApi::wait` takes ids as the masters return them, which include the project.
JobHandle handle_of_job(const Scope&, const std::string& job);

Result<Container> set_container_paused(Request&, const Container&, bool pauses);

Result<JobSpec> stored_job_of(const Scope&, const Container&);  // Converts its stored request.
// Adds the container's names, networks and layer to its converted job.
Result<void> complete_job(const Scope&, const Container&, JobSpec&);

Result<void> start_container(const Scope&, Container);
// Sends `signal`, and SIGKILL after `timeout`, and waits for the end. The container has defaults.
Result<void> stop_container(const Scope&, const Container&, std::optional<int> signal,
                            std::optional<Duration> timeout);
// Responds without waiting for the end. A signal that asks the command to end also resumes a paused
// container, and suspends its restart policy until the next start.
Result<Reply> signal_container(Request&, const Container&, int signal);

// Calls `use` with a task that has the container's files, which is started if none runs.
Result<Reply> with_container_files(
    const Scope&, Container, const std::function<Result<Reply>(const std::string& task)>& use);

}  // namespace cluster::docker
