// Runs a job once for all callers that want its result at the same time, for example one download
// for many tasks. The job is cancelled when none of them waits any more.
#pragma once

#include <condition_variable>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "base/files/worker.hpp"
#include "cluster/agent_extensions.hpp"
#include "cluster/result.hpp"

namespace cluster::agentlib {

template <class Value>
class SharedJobs {
 public:
  using Job = std::function<Result<Value>(const PrepareCall&)>;

  SharedJobs() = default;
  SharedJobs(const SharedJobs&) = delete;
  SharedJobs& operator=(const SharedJobs&) = delete;
  // Cancels all jobs and waits for them. Nobody may be waiting in `run`.
  ~SharedJobs() {
    std::vector<std::shared_ptr<Run>> all;
    {
      std::lock_guard lock(mutex_);
      for (auto& [key, run] : runs_) all.push_back(run);
      all.insert(all.end(), ended_.begin(), ended_.end());
    }
    for (const auto& run : all) run->thread.request_stop();
    for (const auto& run : all) run->thread.join();
  }

  // Waits for the job with this key, and starts `job` if there is none. Fails with `cancelled` at
  // once when `call` is cancelled; others still get the result.
  Result<Value> run(const std::string& key, const PrepareCall& call, const Job& job) {
    for (;;) {
      join_ended();
      auto result = wait(key, call, job);
      // A job can end because something that it shared with another caller was cancelled.
      const bool is_over =
          result || result.error().code != Errc::cancelled || call.cancel.stop_requested();
      if (is_over) return result;
    }
  }

 private:
  struct Run {
    bool is_done = false;
    std::optional<Result<Value>> result;  // Kept only while somebody waits for it.
    std::string progress;
    std::uint64_t reports = 0;
    int waiting = 0;
    std::jthread thread;
  };

  Result<Value> wait(const std::string& key, const PrepareCall& call, const Job& job) {
    std::unique_lock lock(mutex_);
    auto& place = runs_[key];
    if (!place) place = start(key, job);
    const std::shared_ptr<Run> run = place;
    run->waiting += 1;
    for (std::uint64_t seen = 0; !run->is_done;) {
      const bool has_news =
          changed_.wait(lock, call.cancel, [&] { return run->is_done || run->reports != seen; });
      if (!has_news) break;
      if (run->reports == seen) continue;
      seen = run->reports;
      const std::string progress = run->progress;
      lock.unlock();
      call.on_progress(progress);
      lock.lock();
    }
    run->waiting -= 1;
    if (run->is_done) {
      Result<Value> result = *run->result;
      if (run->waiting == 0) run->result.reset();
      return result;
    }
    const bool is_abandoned = run->waiting == 0;
    if (is_abandoned) retire(key, run);
    lock.unlock();
    if (is_abandoned) run->thread.request_stop();
    return Error{Errc::cancelled, "it was cancelled"};
  }

  std::shared_ptr<Run> start(const std::string& key, const Job& job) {
    auto run = std::make_shared<Run>();
    // The run outlives its thread: it is kept in `runs_` or `ended_` until the thread was joined.
    run->thread = start_worker([this, key, job, self = run.get()](const std::stop_token& cancel) {
      const PrepareCall call{.cancel = cancel,
                             .on_progress = [this, self](const std::string& text) {
                               std::lock_guard lock(mutex_);
                               self->progress = text;
                               self->reports += 1;
                               changed_.notify_all();
                             }};
      Result<Value> result = job(call);
      std::lock_guard lock(mutex_);
      if (self->waiting > 0) self->result = std::move(result);
      self->is_done = true;
      if (auto found = runs_.find(key); found != runs_.end() && found->second.get() == self) {
        retire(key, std::shared_ptr<Run>(found->second));
      }
      changed_.notify_all();
    });
    return run;
  }

  // Later callers start a new job.
  void retire(const std::string& key, const std::shared_ptr<Run>& run) {
    ended_.push_back(run);
    runs_.erase(key);
  }

  void join_ended() {
    std::vector<std::shared_ptr<Run>> done;
    {
      std::lock_guard lock(mutex_);
      std::erase_if(ended_, [&](const std::shared_ptr<Run>& run) {
        if (run->is_done) done.push_back(run);
        return run->is_done;
      });
    }
    for (const auto& run : done) run->thread.join();
  }

  std::mutex mutex_;  // Guards everything below.
  std::condition_variable_any changed_;
  std::map<std::string, std::shared_ptr<Run>> runs_;
  std::vector<std::shared_ptr<Run>> ended_;  // Threads to be joined.
};

}  // namespace cluster::agentlib
