#include "jobs/progress.hpp"

#include <fmt/format.h>
#include <unistd.h>

#include <condition_variable>
#include <cstdio>
#include <mutex>
#include <set>

#include "cluster/client/json.hpp"
#include "last_lines.hpp"
#include "text.hpp"

namespace cluster::app {

WaitLimit::WaitLimit(const Client& client, Duration limit)
    : limit_(limit),
      client_(limit == Duration::zero() ? client : client.with({.cancel = expired_.get_token()})) {
  if (limit == Duration::zero()) return;
  timer_ = std::jthread([this](const std::stop_token& finished) {
    std::mutex mutex;
    std::unique_lock lock(mutex);
    std::condition_variable_any().wait_for(lock, finished, limit_, [] { return false; });
    expired_.request_stop();
  });
}

int WaitLimit::fail(const Error& error) const {
  if (!expired_.stop_requested()) return app::fail(error);
  return app::fail(
      Error{Errc::timed_out, "not finished after " + to_text(limit_) + "; the cluster continues"});
}

Result<JobInfo> follow_job(const Client& client, const JobHandle& handle) {
  const auto say = [&](const std::string& text) {
    std::fprintf(stderr, "%s: %s\n", handle.id.c_str(), for_terminal(text).c_str());
  };
  auto steps = client.job_api().watch(handle.id);
  JobInfo job;
  std::set<std::string> reasons;
  for (std::string said; !job.exit_code;) {
    const auto step = steps.next().get();
    if (!step) return step.error();
    if (!*step) return job;
    job = **step;
    const std::string progress = progress_text(job);
    if (progress != said) say(progress);
    said = progress;
    std::string reason = job.why_waiting;  // A countdown does not make it new.
    std::erase_if(reason, [](char c) { return c >= '0' && c <= '9'; });
    if (!reason.empty() && reasons.insert(reason).second) say("waiting: " + job.why_waiting);
  }
  if (job.state == JobState::failed || job.counts.failed > 0 ||
      (job.counts.failures > 0 && job.exit_code != 0))
    print_failures(client, job.id, stderr);
  if (job.exit_code == 127 && job.spec) suggest_upload(job.spec->stages.front());
  say(std::string(to_string(job.state)) + (job.message.empty() ? "" : ": " + job.message));
  return job;
}

void suggest_upload(const StageSpec& stage) {
  if (stage.command.argv.empty() || !stage.settings.uploads.empty()) return;
  const std::string& program = stage.command.argv.front();
  if (program.starts_with('/') || ::access(program.c_str(), F_OK) != 0) return;
  complain(
      fmt::format("{0} is a file of this machine; add --upload {0} to send it along", program));
}

int report_job(const Client& client, const JobHandle& handle, WaitOption wait, bool as_json) {
  std::puts((as_json ? record_to_json(handle, 2) : handle.id).c_str());
  std::fflush(stdout);
  if (!wait) return 0;
  const WaitLimit limit(client, wait.limit);
  const auto job = follow_job(limit.client(), handle);
  return job ? job->exit_code.value_or(0) : limit.fail(job.error());
}

}  // namespace cluster::app
