#include "job_result.hpp"

#include <cerrno>
#include <cstdio>
#include <cstring>

#include "job_files/job_text.hpp"
#include "text.hpp"

namespace cluster::app {

JobResult result_of(CliClient& client, const JobRecord& job) {
  JobResult result{.code = exit_code_of(job)};
  const auto task = failed_task_of(job);
  if (!task) return result;
  auto rows = client.ask<wire::TaskRows>(wire::GetTasks{.job = job.spec.id, .limit = 100'000});
  if (!rows) return result;
  for (const wire::TaskRow& row : rows->rows) {
    if (row.key.task != task->task) continue;
    result.reason = row.status.reason;
    result.message = row.status.message;
  }
  if (result.reason == "launch_failed" && !task->exit) {
    // The same codes as in shells.
    result.code = result.message.ends_with(std::strerror(ENOENT)) ? 127 : 126;
  }
  return result;
}

int follow_job(CliClient& client, const JobId& id) {
  std::uint64_t revision = 0;
  std::string said;
  while (true) {
    auto answer = client.ask<wire::JobAnswer>(
        wire::GetJob{.job = id, .after = revision, .wait = std::chrono::seconds(5)});
    if (!answer && answer.error().code == Errc::no_leader) {
      complain(answer.error().context + "; still trying");
      continue;
    }
    if (!answer) return fail(answer.error());
    const JobRecord& job = answer->job;
    revision = job.revision;
    std::string progress = progress_text(job);
    if (progress != said) std::fprintf(stderr, "%s: %s\n", id.value().c_str(), progress.c_str());
    said = progress;
    if (is_terminal(job.state)) {
      std::fprintf(stderr, "%s: %s%s%s\n", id.value().c_str(),
                   std::string(to_string(job.state)).c_str(), job.message.empty() ? "" : ": ",
                   for_terminal(job.message).c_str());
      return result_of(client, job).code;
    }
    JobCount count = count_tasks(job);
    if (job.spec.kind == JobKind::service && count.launched == count.total) return 0;
  }
}

}  // namespace cluster::app
