// Starts and stops the jobs of containers. Each call can be repeated after an interruption.
#pragma once

#include <functional>
#include <optional>
#include <string>

#include "adapters/docker/engine/container_store.hpp"

namespace cluster::docker {

// Waits until the job's task runs or has ended. Only the wait for an agent has a time limit, and
// not the pull. `on_progress` gets each new reason for the wait.
Result<TaskInfo> await_launch(const Scope&, const std::string& job,
                              const std::function<void(const std::string&)>& on_progress = {});
void abandon_job(const Scope&, const std::string& job);  // It works after the client has left.
// `Client::wait` takes ids as the masters return them, which include the project.
JobHandle handle_of_job(const Scope&, const std::string& job);

Result<Container> set_container_paused(Request&, const Container&, bool pauses);

Result<JobSpec> stored_job_of(const Scope&, const Container&);  // Converts its stored request.
// Adds the container's names, networks and layer to its converted job.
Result<void> complete_job(const Scope&, const Container&, JobSpec&);

Result<void> start_container(const Scope&, Container);
// Sends `signal`, and SIGKILL after `timeout`, and waits for the end. The container has defaults.
Result<void> stop_container(const Scope&, const Container&, std::optional<int> signal,
                            std::optional<Duration> timeout);

// Calls `use` with a task that has the container's files, which is started if none runs.
Result<Reply> with_container_files(
    const Scope&, Container, const std::function<Result<Reply>(const std::string& task)>& use);

}  // namespace cluster::docker
