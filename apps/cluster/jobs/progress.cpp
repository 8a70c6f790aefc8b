#include "jobs/progress.hpp"

#include <condition_variable>
#include <cstdio>
#include <mutex>

#include "cluster/client/json.hpp"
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

int report_job(const Client& client, const JobHandle& handle, WaitOption wait, bool as_json) {
  const char* id = handle.id.c_str();
  std::printf("%s\n", as_json ? record_to_json(handle, 2).c_str() : id);
  std::fflush(stdout);
  if (!wait) return 0;
  const WaitLimit limit(client, wait.limit);
  auto steps = limit.client().watch_job(handle.id);
  for (std::string said;;) {
    const auto step = steps.next().get();
    if (!step) return limit.fail(step.error());
    if (!*step) return 0;
    const JobInfo& job = **step;
    const std::string progress = progress_text(job);
    if (progress != said) std::fprintf(stderr, "%s: %s\n", id, progress.c_str());
    said = progress;
    if (!job.exit_code) continue;
    std::fprintf(stderr, "%s: %s%s%s\n", id, std::string(to_string(job.state)).c_str(),
                 job.message.empty() ? "" : ": ", for_terminal(job.message).c_str());
    return *job.exit_code;
  }
}

}  // namespace cluster::app
