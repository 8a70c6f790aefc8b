// Takes over the outputs and logs of a drained agent. Each source has a thread of its own.
#include <fcntl.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <filesystem>
#include <future>
#include <utility>

#include "agentlib/access/stage_outputs.hpp"
#include "agentlib/history/job_owner.hpp"
#include "agentlib/process/process_launcher.hpp"
#include "agentlib/process/task_directory.hpp"
#include "agentlib/retention/job_file_arrival.hpp"
#include "api/admin/awaited_response.hpp"
#include "api/model/job.hpp"
#include "base/files/owned_file.hpp"
#include "base/files/worker.hpp"

namespace cluster::agentlib {

Result<wire::FetchedJobFiles> ProcessLauncher::fetch_job_files(const wire::FetchJobFiles& request) {
  constexpr std::size_t fetches_max = 8;
  constexpr std::chrono::seconds result_age_max{30};
  const auto is_valid = [](const wire::TaskWithFiles& one) {
    return is_safe(TaskKey{jobs_framework(), TaskId(one.task)});
  };
  if (request.tasks.empty() || request.tasks.size() > wire::fetched_tasks_max ||
      !std::ranges::all_of(request.tasks, is_valid))
    return Error{Errc::invalid_argument, "name the ids of 1 to 256 tasks of jobs"};
  const auto has_ended = [](const Fetch& one) {
    return one.result.wait_for(Duration()) == std::future_status::ready;
  };
  // The files of an old result may have been removed since.
  std::erase_if(fetches_, [&](const auto& entry) {
    return has_ended(entry.second) && entry.second.asked_at + result_age_max < host_.now();
  });
  if (const auto known = fetches_.find(request.from); known != fetches_.end()) {
    Fetch& earlier = known->second;
    const bool is_same = earlier.request == request;
    earlier.asked_at = host_.now();
    if (!is_same) earlier.thread.request_stop();
    if (!has_ended(earlier)) return wire::FetchedJobFiles();
    wire::FetchedJobFiles result = earlier.result.get();
    fetches_.erase(known);
    if (is_same) return result;
  }
  if (fetches_.size() >= fetches_max) return wire::FetchedJobFiles();
  std::packaged_task<wire::FetchedJobFiles(std::stop_token)> work(
      [this, request](const std::stop_token& cancel) { return run_fetch(request, cancel); });
  Fetch& fetch = fetches_[request.from];
  fetch.request = request;
  fetch.asked_at = host_.now();
  fetch.result = work.get_future();
  fetch.thread = start_worker(std::move(work));
  return wire::FetchedJobFiles();
}

wire::FetchedJobFiles ProcessLauncher::run_fetch(const wire::FetchJobFiles& request,
                                                 const std::stop_token& cancel) {
  const auto adopt = [&](const std::string& staging, const wire::FetchedJobFiles& fetched) {
    AwaitedResponse adopted;
    loop_.give([this, staging, fetched, request, done = adopted.receiver()] {
      done(wire::AdminBody(adopt_job_files(staging, request, fetched)));
    });
    // The caller removes `staging` next, so only the end of the launcher's thread ends this wait.
    const auto result = adopted.wait<wire::FetchedJobFiles>(thread_end_.get_token());
    return result ? *result : wire::FetchedJobFiles{.is_done = true};
  };
  return copy_job_files(options_.directory, options_.files.stage_copies.ask, request, adopt,
                        cancel);
}

wire::FetchedJobFiles ProcessLauncher::adopt_job_files(const std::string& staging,
                                                       const wire::FetchJobFiles& request,
                                                       wire::FetchedJobFiles fetched) {
  for (std::uint32_t i = 0; i < fetched.tasks; ++i) {
    const TaskKey key{jobs_framework(), TaskId(request.tasks[i].task)};
    const std::string from = staging + "/" + std::to_string(i);
    const std::filesystem::path to = task_directory(options_.directory, key);
    std::error_code error;
    if (!std::filesystem::exists(from, error) && !error) continue;
    if (runs_.contains(key))
      return {.is_done = true, .tasks = i, .problem = "it has an open task with this id"};
    // The source may have lost outputs that this agent still has.
    if (!request.tasks[i].has_failed && !read_stage_outputs(to.string()).empty() &&
        read_stage_outputs(from).empty() &&
        stored_job_role(options_.directory, key) == request.tasks[i].role)
      continue;
    std::filesystem::create_directories(to.parent_path(), error);
    // An existing directory may be an earlier copy that is being read, or that of an earlier job.
    if (::renameat2(AT_FDCWD, from.c_str(), AT_FDCWD, to.c_str(), RENAME_EXCHANGE) != 0) {
      if (errno == EINVAL) removed_.remove(to.string());  // The file system cannot exchange them.
      std::filesystem::rename(from, to, error);
    }
    if (error) {
      return {.is_done = true,
              .tasks = i,
              .problem = system_error("create " + to.string(), error.value()).context};
    }
    keeper_.drop(key);
    keeper_.add(key, SandboxKeeper::Clock::now(), request.tasks[i].has_failed);
  }
  return fetched;
}

}  // namespace cluster::agentlib
